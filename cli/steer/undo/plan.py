"""Decides what an undo writes, in which order, and what conflicts."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from steersman.core.v1 import Namespace
from steersman.history.v1.history_pb2 import Change
from steersman.messages import codec
from steersman.rules.recreation.fields import (
    REPLACED_CLAIM,
    authors_of,
    had_volume,
    has_data,
    is_blank_default,
    is_same,
)
from steersman.rules.recreation.manifest import annotations_of, is_controlled
from steersman.rules.recreation.order import creation_order
from steersman.rules.tenants import RESTORED_FROM, earlier_uids
from steersman.rules.volumes.persistent_volumes import ClaimKey

from steer.undo import restoration
from steer.undo.reversal import Manifest, content, reverse
from steer.undo.selection import CLAIMS, DEFINITIONS, NAMESPACES, ObjectKey, key_of

RESTORE, REVERT, DONE, SKIP, CONFLICT = "restore", "revert", "done", "skip", "conflict"
LOST = "lost"


@dataclass(frozen=True)
class PastChange:
    """A change to undo, with its objects.

    Attributes:
        before: the object before it.
        after: the object after an update.
        is_named: whether the user named it or a workload needs it, and it did not only go with its namespace or owner.
        problem: why the objects are not known; they are empty then.
    """

    change: Change
    before: Manifest = field(default_factory=dict)
    after: Manifest = field(default_factory=dict)
    has_status: bool = True
    is_named: bool = True
    problem: str = ""


@dataclass(frozen=True)
class Facts:
    """The input of a plan.

    Attributes:
        changes: the changes to undo.
        live: the objects that exist now in their places, and their namespaces and definitions.
        missing: the namespaces and definitions that are known not to exist.
        denied: the verbs that the user lacks, with the places.
        latest: the latest recorded change of each updated object.
        has_gap: whether the history has dropped deletions that may have followed.
    """

    changes: Sequence[PastChange]
    live: Mapping[ObjectKey, Manifest] = field(default_factory=dict)
    missing: frozenset[ObjectKey] = frozenset()
    denied: frozenset[tuple[str, ObjectKey]] = frozenset()
    latest: Mapping[ObjectKey, Change] = field(default_factory=dict)
    has_gap: bool = False


@dataclass(frozen=True)
class Step:
    """What happens to one object.

    Attributes:
        action: RESTORE, REVERT, DONE (undone already), SKIP, LOST (cannot come back) or CONFLICT.
        past: the newest of its changes that are undone.
        note: the reason of a conflict or a skip, or a remark.
        live: the current object.
        wanted: the object to write.
        managers: the `managedFields` that a reverted object gets back; empty: it keeps the current ones.
    """

    action: str
    past: PastChange
    note: str = ""
    live: Manifest = field(default_factory=dict)
    wanted: Manifest = field(default_factory=dict)
    managers: Sequence[Manifest] = ()

    @property
    def key(self) -> ObjectKey:
        """The place of the object."""
        return key_of(self.past.change)


def parents_of(change: Change) -> list[ObjectKey]:
    """Return the namespace and the definition that an object needs."""
    namespace = [ObjectKey(NAMESPACES, "", change.namespace)] if change.namespace else []
    return namespace + ([ObjectKey(DEFINITIONS, "", change.resource)] if change.definition_uid else [])


def plan(facts: Facts) -> list[Step]:
    """Return one step for each object, in the order of the writes."""
    by_key: dict[ObjectKey, list[PastChange]] = defaultdict(list)
    for past in sorted(facts.changes, key=lambda each: -each.change.revision):
        by_key[key_of(past.change)].append(past)
    steps: dict[ObjectKey, Step] = {}
    known = {key: changes[0].before for key, changes in by_key.items() if changes[0].before}
    rank = creation_order(list(known.values()))
    for key in sorted(by_key, key=lambda each: (rank(known[each]) if each in known else math.inf, each)):
        step = _step(by_key[key], facts)
        if step.action in (RESTORE, REVERT) and (why := _why_blocked(step, facts, steps)):
            step = Step(CONFLICT, step.past, why)
        steps[key] = step
    return list(steps.values())


def claims_without_data(steps: Sequence[Step]) -> list[ClaimKey]:
    """Return the deleted claims that are left alone for a conflict, and have no bound claim in their place."""
    return [
        (step.key.namespace, step.key.name)
        for step in steps
        if step.action == CONFLICT and step.key.resource == CLAIMS and step.past.change.is_deletion
        if (not step.past.before or has_data(step.past.before)) and not (step.live and had_volume(step.live))
    ]


def _step(changes: Sequence[PastChange], facts: Facts) -> Step:
    """Return the step for the changes of one place, which are ordered from the newest."""
    newest = changes[0]
    if problem := next((past.problem for past in changes if past.problem), ""):
        return Step(CONFLICT, newest, problem)
    if len({past.change.uid for past in changes}) > 1:
        return Step(CONFLICT, newest, "the changes are of different objects with this name; undo one at a time")
    live = facts.live.get(key_of(newest.change), {})
    if newest.change.is_deletion:
        return _restoration(newest, changes[1:], live)
    if not live:
        return Step(CONFLICT, newest, "it was deleted since; undo that first")
    if not is_same(live, newest.change.uid):
        return Step(CONFLICT, newest, "it was deleted since, and another object has its name")
    now = content(live, has_status=newest.has_status)
    wanted, conflicts = _without(changes, now)
    latest = facts.latest.get(key_of(newest.change), newest.change)
    is_latest = latest.number == newest.change.number
    if conflicts:
        hint = "" if is_latest else f"; the latest change is {latest.number}, by {latest.user}"
        return Step(CONFLICT, newest, f"changed again since: {', '.join(conflicts)}{hint}")
    if wanted == now:
        return Step(DONE, newest, "it is as before the change")
    managers = authors_of(newest.before) if is_latest and len(changes) == 1 else ()
    return Step(REVERT, newest, "", live, wanted, managers)


def _without(updates: Sequence[PastChange], manifest: Manifest) -> tuple[Manifest, list[str]]:
    conflicts: list[str] = []
    for past in updates:
        before, after = (content(each, has_status=past.has_status) for each in (past.before, past.after))
        manifest, found = reverse(before, after, manifest)
        conflicts += found
    return manifest, conflicts


def _restoration(past: PastChange, updates: Sequence[PastChange], live: Manifest) -> Step:
    key, deleted = key_of(past.change), past.before
    if not past.is_named and restoration.is_made_again(key, deleted):
        return Step(
            SKIP, past, "its controller makes it again" if is_controlled(deleted) else "the cluster makes it again"
        )
    if why := restoration.why_impossible(key.resource, deleted):
        return Step(CONFLICT if past.is_named else LOST, past, why)
    has_finished = restoration.has_finished(key.resource, deleted)
    if has_finished and not past.is_named:
        return Step(SKIP, past, f"it had finished; steer undo {past.change.number} runs it again")
    if live and "deletionTimestamp" in live["metadata"]:
        return Step(
            CONFLICT, past, "it is still being deleted, which cannot be stopped; run this again when it is gone"
        )
    if live and is_same(live, past.change.uid):
        return Step(DONE, past, "it was restored already", live, restoration.restored(deleted))
    if live and REPLACED_CLAIM in annotations_of(live):
        return Step(
            CONFLICT, past, f"it was restored in place; undo that by itself: steer undo {past.change.number}", live
        )
    if live and not is_blank_default(live):
        return Step(CONFLICT, past, "another object has its name now; delete that one first", live)
    wanted, conflicts = _without(updates, restoration.restored(deleted))
    if conflicts:
        return Step(CONFLICT, past, f"changed again before its deletion: {', '.join(conflicts)}")
    return Step(RESTORE, past, "it had finished, and runs again" if has_finished else "", live, wanted)


def _why_blocked(step: Step, facts: Facts, earlier: Mapping[ObjectKey, Step]) -> str:
    verb = "create" if step.action == RESTORE else "update"
    if (verb, step.key) in facts.denied:
        return f"you may not {verb} it"
    for parent in parents_of(step.past.change) if step.action == RESTORE else ():
        is_restored = parent in earlier and earlier[parent].action == RESTORE
        if parent in facts.missing and not is_restored:
            return f"{parent} is gone; steer undo {parent} brings it back"
        if "deletionTimestamp" in facts.live.get(parent, {}).get("metadata", {}):
            return f"{parent} is being deleted"
        if parent.resource == NAMESPACES and has_data(step.past.before) and parent in facts.live:
            namespace = codec.decode(Namespace, facts.live[parent])
            uid = step.past.change.namespace_uid
            if uid not in (namespace.metadata.uid, *earlier_uids(namespace)):
                remedy = f"steer annotate {parent} {RESTORED_FROM}={uid} --overwrite"
                return f"its data belongs to an earlier namespace of this name; if the tenant is the same: {remedy}"
    return ""
