"""Takes an update back, and keeps what has changed since.

before   replicas: 2   image: a        The update changed the image, and a later one the replicas.
after    replicas: 2   image: b        Had the later one set another image, that field would conflict.
now      replicas: 5   image: b
result   replicas: 5   image: a
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from steer.describe.timeline import list_key

Manifest = dict[str, Any]
_ABSENT = object()
_CONTENT_METADATA = ("name", "namespace", "labels", "annotations", "ownerReferences", "finalizers")


def content(manifest: Manifest, *, has_status: bool) -> Manifest:
    """Return an object without the parts that the cluster writes."""
    metadata = {name: value for name, value in manifest["metadata"].items() if name in _CONTENT_METADATA}
    kept = {name: value for name, value in manifest.items() if name != "status" or not has_status}
    return {**kept, "metadata": metadata}


def reverse(before: Manifest, after: Manifest, now: Manifest) -> tuple[Manifest, list[str]]:
    """Return `now` without the update from `before` to `after`, and the fields in which later changes conflict."""
    conflicts: list[str] = []
    result = _reverse(before, after, now, "", conflicts)
    assert isinstance(result, dict)
    return result, conflicts


def _reverse(before: object, after: object, now: object, path: str, conflicts: list[str]) -> object:
    if before in (after, now):
        return now
    if now == after:
        return before
    present = [value for value in (before, after, now) if value is not _ABSENT]
    # An element of a list, or a part with other fields, that was removed later does not come back in part.
    is_removed = now is _ABSENT and before is not _ABSENT and after is not _ABSENT
    is_added_element = path.endswith("]") and _ABSENT in (before, after)
    if not is_removed and not is_added_element:
        if all(isinstance(value, Mapping) for value in present):
            old, new, current = (value if isinstance(value, Mapping) else {} for value in (before, after, now))
            fields = _reverse_fields(old, new, current, f"{path}.{{}}" if path else "{}", conflicts)
            return fields if fields or before is not _ABSENT else _ABSENT
        if (elements := _by_key(before, after, now)) is not None:
            old, new, current = elements
            return _in_order(_reverse_fields(old, new, current, f"{path}[{{}}]", conflicts), old, current) or _ABSENT
    conflicts.append(path)
    return now


def _reverse_fields(
    before: Mapping[str, object],
    after: Mapping[str, object],
    now: Mapping[str, object],
    form: str,
    conflicts: list[str],
) -> dict[str, object]:
    """Reverse each field. The last "{}" in `form` stands for its name in a path."""
    start, _, end = form.rpartition("{}")
    result = {}
    for name in dict.fromkeys([*now, *before, *after]):
        old, new, current = (side.get(name, _ABSENT) for side in (before, after, now))
        if (value := _reverse(old, new, current, f"{start}{name}{end}", conflicts)) is not _ABSENT:
            result[name] = value
    return result


def _by_key(*values: object) -> list[Mapping[str, object]] | None:
    """Return the elements of three lists by their names; None if they have none, or the update moved them."""
    if not all(isinstance(value, list) or value is _ABSENT for value in values):
        return None
    lists = [value if isinstance(value, list) else [] for value in values]
    key = list_key([element for each in lists for element in each])
    if not key:
        return None
    found: list[Mapping[str, object]] = [{str(element[key]): element for element in each} for each in lists]
    before, after, _ = found
    is_moved = [name for name in before if name in after] != [name for name in after if name in before]
    return None if is_moved or list(map(len, found)) != list(map(len, lists)) else found


def _in_order(elements: dict[str, object], before: Mapping[str, object], now: Mapping[str, object]) -> list[object]:
    """Return the elements in their current order. Each that comes back follows its earlier predecessor."""
    following: dict[str | None, list[str]] = {}
    previous = None
    for name in before:
        if name in now:
            previous = name
        else:
            following.setdefault(previous, []).append(name)
    names = [*following.get(None, ()), *(each for name in now for each in (name, *following.get(name, ())))]
    return [elements[name] for name in names if name in elements]
