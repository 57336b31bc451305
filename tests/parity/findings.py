"""Differences between the two clusters, and the list of the intended ones."""

from __future__ import annotations

import difflib
import itertools
import json
import re
import tomllib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

ABSENT = "absent"


@dataclass(frozen=True)
class Finding:
    """One difference; the values are JSON, or "absent". As a pattern, * in each attribute matches any text."""

    scenario: str = "*"
    at: str = "*"
    kubernetes: str = "*"
    steersman: str = "*"

    def __str__(self) -> str:
        return f"at = {self.at}\n    kubernetes = {self.kubernetes}\n    steersman = {self.steersman}"

    def covers(self, other: Finding) -> bool:
        """Return whether this pattern matches a finding."""
        return all(matches(pattern, getattr(other, name)) for name, pattern in vars(self).items())


def matches(pattern: str, text: str) -> bool:
    """Return whether a text matches a pattern in which only * is special."""
    return _compiled(pattern).fullmatch(text) is not None


@cache
def _compiled(pattern: str) -> re.Pattern[str]:
    return re.compile(".*".join(map(re.escape, pattern.split("*"))), re.S)


@cache
def _entries() -> list[dict[str, Any]]:
    return tomllib.loads((Path(__file__).parent / "differences.toml").read_text())["difference"]


@cache
def intended(key: str = "findings") -> list[Finding]:
    """Return the patterns of the intended differences; with "rest", the further ones of the addon kube-api."""
    patterns = [pattern for entry in _entries() for pattern in entry.get(key, [])]
    return [Finding(**{**pattern, "at": at}) for pattern in patterns for at in _listed(pattern.get("at", "*"))]


def _listed(value: str | list[str]) -> list[str]:
    return [value] if isinstance(value, str) else value


def intended_gaps() -> list[str]:
    """Return the patterns of kubectl's commands and flags that steer lacks."""
    return [pattern for entry in _entries() for pattern in entry.get("kubectl", [])]


def is_intended(finding: Finding) -> bool:
    return any(pattern.covers(finding) for pattern in intended())


def is_intended_of_rest(finding: Finding) -> bool:
    return is_intended(finding) or any(pattern.covers(finding) for pattern in intended("rest"))


def compare_data(scenario: str, at: str, theirs: Any, ours: Any) -> Iterator[Finding]:
    """Yield the innermost differences of plain data."""
    if isinstance(theirs, dict) and isinstance(ours, dict):
        for key in sorted(theirs.keys() | ours.keys()):
            place = f"{at}.{key}" if at else key
            if key in theirs and key in ours:
                yield from compare_data(scenario, place, theirs[key], ours[key])
            else:
                yield from _one_sided(scenario, place, theirs.get(key, ours.get(key)), is_theirs=key in theirs)
    elif isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
        for index, pair in enumerate(zip(theirs, ours, strict=True)):
            yield from compare_data(scenario, f"{at}[{index}]", *pair)
    elif _shown(theirs) != _shown(ours):
        yield Finding(scenario, at, _shown(theirs), _shown(ours))


def _one_sided(scenario: str, at: str, value: Any, *, is_theirs: bool) -> Iterator[Finding]:
    """Yield a finding for each leaf, so that an intended difference cannot hide its neighbours."""
    if isinstance(value, dict) and value and "metadata" not in value:
        for key, inner in value.items():
            yield from _one_sided(scenario, f"{at}.{key}", inner, is_theirs=is_theirs)
    else:
        yield Finding(scenario, at, *((_shown(value), ABSENT) if is_theirs else (ABSENT, _shown(value))))


def compare_lines(scenario: str, at: str, theirs: Sequence[str], ours: Sequence[str]) -> Iterator[Finding]:
    """Yield the lines that differ."""
    for change, a, a_end, b, b_end in difflib.SequenceMatcher(None, theirs, ours, autojunk=False).get_opcodes():
        if change != "equal":
            for pair in itertools.zip_longest(theirs[a:a_end], ours[b:b_end], fillvalue=ABSENT):
                yield Finding(scenario, at, *pair)


def _shown(value: Any) -> str:
    return json.dumps(value, sort_keys=True, ensure_ascii=False)
