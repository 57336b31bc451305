"""Patterns of schemas that were written for Kubernetes."""

from __future__ import annotations

import pytest
from steersman.rules.crd_schema.patterns import scope_flags
from steersman.rules.crd_schema.validation import SchemaValidator


@pytest.mark.parametrize(
    ("pattern", "scoped"),
    [
        ("^a|b$", "^a|b$"),
        ("^(?i)(abort|warn)?$", "^(?i:(abort|warn)?$)"),
        ("x((?i)a|b)c", "x((?i:a)|(?i:b))c"),
        ("(?i)a(?s).|b", "(?i:a(?s:.))|(?i:(?s:b))"),
        (r"(?:a)\((?i)[(|)\]]+", r"(?:a)\((?i:[(|)\]]+)"),
        ("(?i", "(?i"),
    ],
)
def test_flags_get_groups_of_their_own(pattern: str, scoped: str) -> None:
    assert scope_flags(pattern) == scoped


def test_flags_hold_until_the_end_of_their_group() -> None:
    validator = SchemaValidator({"type": "string", "pattern": "^((?i)sun|mon)day$"})
    assert [validator.is_valid(day) for day in ("SUNday", "MONday", "monDAY", "friday")] == [True, True, False, False]
