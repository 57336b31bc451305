"""Objects in groups, such as pods by their node, kept current for pages with thousands of them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Generic, TypeVar

from steersman.controller.informer import Key

from steer.dashboard.data.live_kinds import Changes

V = TypeVar("V")


class Groups(Generic[V]):
    """A value for each object of a kind, in groups. A value is calculated when its object changes."""

    def __init__(
        self, changes: Changes | None, groups_of: Callable[[Any], Iterable[str]], value_of: Callable[[Any], V]
    ) -> None:
        """Create it.

        Args:
            changes: the objects; None: the user may not read them, so there are none.
            groups_of: returns the groups of an object.
            value_of: returns the value of an object; no lambda, see `Derived.get`.
        """
        self._changes = changes
        self._groups_of = groups_of
        self._value_of = value_of
        self._members: dict[str, dict[Key, V]] = {}
        self._groups: dict[Key, tuple[str, ...]] = {}

    def update(self) -> set[str]:
        """Take in the changes, and return the groups in which something has changed."""
        if self._changes is None:
            return set()
        changed: set[str] = set()
        for key in self._changes.take():
            before = self._groups.pop(key, ())
            for group in before:
                members = self._members[group]
                members.pop(key, None)
                if not members:
                    del self._members[group]
            changed.update(before)
            obj = self._changes.objects.get(key)
            if obj is None:
                continue
            groups = self._groups[key] = tuple(self._groups_of(obj))
            value = self._changes.derived.get(self._value_of, key, obj) if groups else None
            for group in groups:
                self._members.setdefault(group, {})[key] = value  # type: ignore[assignment]
            changed.update(groups)
        return changed

    def __getitem__(self, group: str) -> Mapping[Key, V]:
        return self._members.get(group, {})

    def __contains__(self, group: str) -> bool:
        return group in self._members


def itself(obj: Any) -> Any:
    """Return the object, for groups of objects."""
    return obj
