"""Merge patches (RFC 7386) of plain data: apply, create, and detect conflicts."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

Path = tuple[str, ...]
_NOTHING = object()


def apply_patch(before: Any, patch: Any) -> Any:
    """Apply a merge patch: null removes a key, mappings are merged, other values are replaced."""
    if not isinstance(patch, Mapping):
        return patch
    after = dict(before) if isinstance(before, Mapping) else {}
    for name, value in patch.items():
        if value is None:
            after.pop(name, None)
        else:
            after[name] = apply_patch(after.get(name), value)
    return after


def create_patch(before: Mapping[str, Any], after: Mapping[str, Any]) -> dict[str, Any]:
    """Return the merge patch that turns `before` into `after`; empty if they are equal."""
    patch: dict[str, Any] = {name: None for name in before if name not in after}
    for name, value in after.items():
        old = before.get(name, _NOTHING)
        if isinstance(old, Mapping) and isinstance(value, Mapping):
            inner = create_patch(old, value)
            if inner:
                patch[name] = inner
        elif old != value:
            patch[name] = value
    return patch


def find_conflicts(patch: Mapping[str, Any], before: Any, now: Any, path: Path = ()) -> list[Path]:
    """Return the paths set by a patch made for `before` that also changed between `before` and `now`."""
    found: list[Path] = []
    for name, value in patch.items():
        old, current = _get(before, name), _get(now, name)
        if isinstance(value, Mapping) and isinstance(old, Mapping) and isinstance(current, Mapping):
            found += find_conflicts(value, old, current, (*path, name))
        elif old != current and current != value and not (value is None and current is _NOTHING):
            found.append((*path, name))
    return found


def _get(data: Any, name: str) -> Any:
    return data.get(name, _NOTHING) if isinstance(data, Mapping) else _NOTHING
