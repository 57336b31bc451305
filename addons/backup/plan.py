"""The decisions of backups, restores and retention."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Sequence

from steersman.core.v1 import PersistentVolumeClaim, Pod
from steersman.rules.conditions import is_active, is_terminating
from steersman.rules.volumes.persistent_volumes import claims_in

from addons.backup.model import (
    COMMAND_ANNOTATION,
    COMPLETED,
    DELETING,
    FAILED,
    FINISHED,
    NAMESPACE,
    OWNER_LABEL,
    PARTIALLY_FAILED,
    PENDING,
    RUNNING,
    SKIPPED,
    Claim,
    RestoreSpec,
    StepFailed,
)


def claims_to_back_up(claims: Iterable[PersistentVolumeClaim], pods: Iterable[Pod]) -> list[Claim]:
    """Return the claims of a backup. Claims that pods connect, directly or through other claims, form one group."""
    found = {
        (each.metadata.namespace, each.metadata.name): each
        for each in claims
        if each.metadata.namespace != NAMESPACE or OWNER_LABEL not in each.metadata.labels
    }
    groups = {key: number for number, key in enumerate(sorted(found), 1)}
    for pod in filter(is_active, pods):
        joined = {groups[key] for name in claims_in(pod) if (key := (pod.metadata.namespace, name)) in groups}
        if len(joined) > 1:
            groups = {key: min(joined) if number in joined else number for key, number in groups.items()}
    return [_entry(found[key], number) for key, number in groups.items()]


def _entry(claim: PersistentVolumeClaim, group: int) -> Claim:
    entry: Claim = {
        "namespace": claim.metadata.namespace,
        "name": claim.metadata.name,
        "group": group,
        "phase": PENDING,
    }
    if is_terminating(claim):
        return {**entry, "phase": SKIPPED, "message": "the claim is being deleted"}
    if any(owner.kind == "Pod" for owner in claim.metadata.owner_references):
        return {**entry, "phase": SKIPPED, "message": "the claim is ephemeral"}
    if claim.status.phase == "Lost":
        return {**entry, "phase": FAILED, "message": "the claim has lost its volume; restore or delete it"}
    if claim.status.phase != "Bound":
        return {**entry, "phase": SKIPPED, "message": "the claim has no volume yet"}
    if claim.spec.volume_mode == "Block":
        return {**entry, "phase": FAILED, "message": "volumeMode Block is not supported; copy the device yourself"}
    return {
        **entry,
        "size": claim.status.capacity["storage"].value,
        "storageClassName": claim.spec.storage_class_name,
        "accessModes": list(claim.spec.access_modes),
        "labels": dict(claim.metadata.labels),
    }


def next_group(claims: Sequence[Claim], *phases: str) -> list[Claim]:
    """Return the claims of the first group that are in one of some phases."""
    found = [each for each in claims if each["phase"] in phases]
    return [each for each in found if each["group"] == found[0]["group"]]


def command_of(pod: Pod) -> list[str]:
    """Return the command to run in a pod before its snapshots; empty without one. Raises StepFailed."""
    if COMMAND_ANNOTATION not in pod.metadata.annotations:
        return []
    try:
        words = json.loads(pod.metadata.annotations[COMMAND_ANNOTATION])
    except (ValueError, RecursionError):
        words = None
    if not isinstance(words, list) or not words or not all(isinstance(each, str) for each in words):
        raise StepFailed(
            f'invalid annotation {COMMAND_ANNOTATION} of pod {pod.metadata.name}; expected e.g. ["sh", "-c", "sync"]'
        )
    return words


def outcome(claims: Sequence[Claim]) -> tuple[str, str]:
    """Return the phase and the message of a backup whose claims are all done."""
    failed = [each for each in claims if each["phase"] == FAILED]
    has_data = any(each["phase"] == COMPLETED for each in claims)
    if not failed:
        # An empty backup must not count for retention, or it would displace the backups of a deleted namespace.
        return (COMPLETED, "") if has_data else (FAILED, "no claim has a volume; check spec.namespaces")
    more = f" (and {len(failed) - 1} more in status.claims)" if len(failed) > 1 else ""
    first = failed[0]
    return PARTIALLY_FAILED if has_data else FAILED, f"{first['namespace']}/{first['name']}: {first['message']}{more}"


def blocker(name: str, backups: Sequence[tuple[str, str]]) -> str:
    """Return the backup that another one has to wait for; empty if it may start.

    One backup writes to a repository at a time, because restic's prune and backup fail on each other's locks.

    Args:
        name: the backup that is pending or expired.
        backups: the names and phases of all backups of the repository.
    """
    return next((other for other, phase in backups if other != name and phase in (RUNNING, DELETING)), "")


def claims_to_restore(spec: RestoreSpec, index: Sequence[Claim]) -> list[Claim]:
    """Return the claims of a restore, with their new names and classes. Raises StepFailed."""
    namespace = spec["namespace"]
    saved = {each["name"]: each for each in index if each["namespace"] == namespace and each["phase"] != SKIPPED}
    if not saved:
        known = ", ".join(sorted({each["namespace"] for each in index if each["phase"] == COMPLETED}))
        raise StepFailed(f"the backup has no claims of the namespace {namespace}; it has {known}")
    chosen: list[Claim] = []
    for selection in spec.get("claims") or [{"name": name} for name in saved]:
        name = selection["name"]
        if name not in saved:
            raise StepFailed(f"the backup has no claim {namespace}/{name}; it has {', '.join(saved)}")
        if saved[name]["phase"] != COMPLETED:
            raise StepFailed(f"the backup of {namespace}/{name} failed; list the other claims in spec.claims")
        claim: Claim = {**saved[name], "phase": PENDING, "target": selection.get("target", name)}
        if "storageClassName" in spec:
            claim["storageClassName"] = spec["storageClassName"]
        chosen.append(claim)
    [(target, count)] = Counter(each["target"] for each in chosen).most_common(1)
    if count > 1:
        raise StepFailed(f"{count} claims have the target {target}; give each its own name")
    return chosen


def expired(backups: Sequence[tuple[str, str]], keep: int | None) -> list[str]:
    """Return the backups that retention deletes, given names and phases with the oldest first.

    The newest `keep` of each final phase stay, so failures never displace a completed backup.
    """
    if keep is None:
        return []
    return [name for phase in FINISHED for name in [name for name, its in backups if its == phase][:-keep]]


def last_copies(backups: Sequence[tuple[str, Sequence[Claim]]]) -> set[str]:
    """Return the backups with the last data of a claim that the newest backup could not save.

    Args:
        backups: the names and claims of the backups that can be restored, the oldest first.
    """
    holders: dict[tuple[str, str], str] = {}
    needed: dict[tuple[str, str], str] = {}
    for name, claims in backups:
        needed = {}
        for claim in claims:
            key = claim["namespace"], claim["name"]
            if claim["phase"] == COMPLETED:
                holders[key] = name
            elif key in holders:
                needed[key] = holders[key]
    return set(needed.values())
