"""The order of a list after a merge.

Elements that the writer names get the writer's order, and the others keep theirs. The two functions differ in where
they put a new element, as Kubernetes' two merges do. With `[a, x]` stored and `[a, b]` written:

    new_first  ->  [a, b, x]
    new_last   ->  [a, x, b]
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Hashable, Iterable, Sequence
from typing import TypeVar

K = TypeVar("K", bound=Hashable)


def numbered(keys: Iterable[K]) -> list[tuple[K, int]]:
    """Make keys unique: pair each with the number of equal keys before it."""
    seen: Counter[K] = Counter()
    found = []
    for key in keys:
        found.append((key, seen[key]))
        seen[key] += 1
    return found


def new_first(stored: Sequence[K], written: Sequence[K]) -> list[K]:
    """Return unique keys in the order of a strategic merge patch, and so of `kubectl apply`."""
    positions, named = {key: index for index, key in enumerate(stored)}, set(written)
    others = deque(key for key in stored if key not in named)
    merged: list[K] = []
    for key in written:
        while others and positions[others[0]] < positions.get(key, -1):
            merged.append(others.popleft())
        merged.append(key)
    return [*merged, *others]


def new_last(stored: Sequence[K], written: Sequence[K]) -> list[K]:
    """Return unique keys in the order of Kubernetes' server-side apply."""
    positions, named = {key: index for index, key in enumerate(stored)}, set(written)
    others = deque(key for key in stored if key not in named)
    # For each written element, the stored position of the next one that was stored.
    limits, limit = [], len(stored)
    for key in reversed(written):
        limit = positions.get(key, limit)
        limits.append(limit)
    merged: list[K] = []
    passed = -1
    for key, limit in zip(written, reversed(limits), strict=True):
        # An element that moves towards the end goes behind all others.
        passed = len(stored) if limit < passed else limit
        while others and positions[others[0]] < passed:
            merged.append(others.popleft())
        merged.append(key)
    return [*merged, *others]
