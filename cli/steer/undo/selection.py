"""The deletions that followed from another one."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from steersman.history.v1.history_pb2 import Change

NAMESPACES, CLAIMS = "namespaces", "persistentvolumeclaims"
DEFINITIONS = "customresourcedefinitions.apiextensions.k8s.io"
STATEFUL_SETS = "statefulsets.apps"


class ObjectKey(NamedTuple):
    """The place of an object. Objects with different UIDs can have it, one after the other."""

    resource: str
    namespace: str
    name: str

    def __str__(self) -> str:
        return f"{self.resource}/{self.name}"


def key_of(change: Change) -> ObjectKey:
    """Return the place of a changed object."""
    return ObjectKey(change.resource, change.namespace, change.name)


def dependents(named: Sequence[Change], deletions: Iterable[Change]) -> list[Change]:
    """Return the deletions of what was in a namespace, of a definition's objects, and of owned objects.

    An object that was deleted before its namespace or owner stays deleted.
    """
    by_parent: dict[str, list[Change]] = defaultdict(list)
    for change in deletions:
        for uid in (change.namespace_uid, change.definition_uid, *change.owner_uids):
            by_parent[uid].append(change)
    seen = {change.number for change in named}
    found: list[Change] = []
    parents = [change for change in named if change.is_deletion]
    while parents:
        parent = parents.pop()
        for change in by_parent[parent.uid]:
            if change.revision > parent.revision and change.number not in seen:
                seen.add(change.number)
                found.append(change)
                parents.append(change)
    return found


def claims_of(stateful_set: Change, prefixes: Sequence[str], since_s: int, deletions: Iterable[Change]) -> list[Change]:
    """Return the latest deletion of each claim of a StatefulSet, whose controller would make an empty one instead.

    Args:
        stateful_set: its deletion.
        prefixes: the names of its claims without their ordinals.
        since_s: Unix time of its creation.
        deletions: all deletions, the newest first.
    """
    latest: dict[str, Change] = {}
    for change in deletions:
        if (change.resource, change.namespace_uid) == (CLAIMS, stateful_set.namespace_uid):
            prefix, _, ordinal = change.name.rpartition("-")
            if prefix in prefixes and ordinal.isdecimal() and change.time.seconds >= since_s:
                latest.setdefault(change.name, change)
    return list(latest.values())
