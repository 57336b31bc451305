"""Taking an update back beside later ones."""

from __future__ import annotations

import pytest
from steer.undo.reversal import Manifest, reverse


def containers(**images: str) -> Manifest:
    return {"containers": [{"name": name, "image": image} for name, image in images.items()]}


@pytest.mark.parametrize(
    ("before", "after", "now", "result"),
    [
        ({"a": 1, "b": 1}, {"a": 2, "b": 1}, {"a": 2, "b": 5}, {"a": 1, "b": 5}),
        ({"a": 1}, {"a": 2}, {"a": 1}, {"a": 1}),
        ({}, {"labels": {"a": "1"}}, {"labels": {"a": "1", "b": "2"}}, {"labels": {"b": "2"}}),
        ({"labels": {"a": "1"}}, {}, {"labels": {"b": "2"}}, {"labels": {"a": "1", "b": "2"}}),
        (containers(a="1", b="1"), containers(a="2", b="1"), containers(a="2", b="3"), containers(a="1", b="3")),
        (containers(a="1", b="1"), containers(b="1"), containers(b="2", c="1"), containers(a="1", b="2", c="1")),
        (containers(a="1"), containers(a="2"), containers(z="1", a="2"), containers(z="1", a="1")),
        ({"{}": {"a": 1}}, {"{}": {"a": 2}}, {"{}": {"a": 2, "b": 1}}, {"{}": {"a": 1, "b": 1}}),
    ],
)
def test_later_changes_of_other_fields_stay(before: Manifest, after: Manifest, now: Manifest, result: Manifest) -> None:
    assert reverse(before, after, now) == (result, [])


@pytest.mark.parametrize(
    ("before", "after", "now", "field"),
    [
        ({"spec": {"a": 1}}, {"spec": {"a": 2}}, {"spec": {"a": 3}}, "spec.a"),
        ({"spec": {"a": 1, "b": 1}}, {"spec": {"a": 2, "b": 1}}, {}, "spec"),
        ({"args": ["a"]}, {"args": ["a", "b"]}, {"args": ["a", "b", "c"]}, "args"),
        (containers(a="1"), containers(a="2"), containers(a="3"), "containers[a].image"),
        (containers(a="1", b="1"), containers(a="2", b="1"), containers(b="1"), "containers[a]"),
        (containers(a="1"), containers(a="1", b="1"), containers(a="1", b="2"), "containers[b]"),
        (containers(a="1", b="1"), containers(b="1", a="1"), containers(b="2", a="1"), "containers"),
    ],
)
def test_a_later_change_of_the_same_field_conflicts(
    before: Manifest, after: Manifest, now: Manifest, field: str
) -> None:
    assert reverse(before, after, now)[1] == [field]
