"""The deletions that followed from another one."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from steersman.history.v1.history_pb2 import Change

from steer.users import USER_PREFIX

NAMESPACES, CLAIMS = "namespaces", "persistentvolumeclaims"
DEFINITIONS = "customresourcedefinitions.apiextensions.k8s.io"
STATEFUL_SETS = "statefulsets.apps"
SECRETS = "secrets"
# The time after the deletion of a custom resource in which its operator and the garbage collector clean up.
CLEANUP_S = 600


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


def probable_dependents(changes: Sequence[Change], deletions: Sequence[Change]) -> list[Change]:
    """Return the deletions of data that followed that of a custom resource, and have no recorded cause.

    The history lacks most objects that a controller owns, so a chain of owners can break, and some operators delete
    claims that have no owner. A claim too many does less harm than an operator that starts with an empty one.
    """
    causes: dict[str, list[Change]] = defaultdict(list)
    for change in changes:
        if change.is_deletion and change.definition_uid:
            causes[change.namespace_uid].append(change)
    known = {change.uid for change in deletions}
    return [
        change
        for change in deletions
        if _is_cleanup(change) and known.isdisjoint(change.owner_uids)
        # A cluster-scoped resource can own objects in any namespace.
        if any(_follows(change, cause) for cause in (*causes[change.namespace_uid], *causes[""]))
    ]


def _is_cleanup(change: Change) -> bool:
    is_by_operator = change.user.startswith("system:serviceaccount:") and not change.user.startswith(USER_PREFIX)
    if change.owner_uids:
        return change.resource in (CLAIMS, SECRETS, STATEFUL_SETS) and (change.is_automatic or is_by_operator)
    return change.resource == CLAIMS and is_by_operator


def _follows(change: Change, cause: Change) -> bool:
    return change.revision > cause.revision and change.time.seconds - cause.time.seconds <= CLEANUP_S


def claim_deletions(workload: Change, since_s: int, deletions: Iterable[Change]) -> list[Change]:
    """Return, for each name, the deletion of the claim that a workload would have used at one of its changes.

    That is the first deletion after the change, since later ones are of replacements, or else the last one before it.

    Args:
        workload: its deletion or update.
        since_s: Unix time of its creation.
        deletions: the deletions of claims in its namespace, the newest first.
    """
    found: dict[str, Change] = {}
    for change in deletions:
        if change.time.seconds >= since_s and (change.name not in found or change.revision > workload.revision):
            found[change.name] = change
    return list(found.values())
