"""The claims of a backup or a restore, their groups, and the outcome that follows from them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace

from steersman import quantity
from steersman.core.v1 import PersistentVolumeClaim, Pod
from steersman.rules.conditions import is_terminating
from steersman.rules.nodes.failover import SHARED_ACCESS_MODES
from steersman.rules.volumes.persistent_volumes import BIND_COMPLETED, UNDO_OF, ClaimKey, claims_in

from addons.backup.model import (
    EXCLUDE_LABEL,
    MISSING_NAMESPACE,
    NAMESPACE,
    OWNER_LABEL,
    Claim,
    ItemPhase,
    Method,
    Objects,
    Phase,
    RestoreSpec,
    RunStatus,
    StepFailed,
)

MIB = 1 << 20


def claim_keys(pod: Pod) -> list[ClaimKey]:
    """Return the claims of a pod; none if it has ended."""
    has_ended = pod.status.phase in ("Succeeded", "Failed")
    return [] if has_ended else [(pod.metadata.namespace, name) for name in claims_in(pod)]


def is_shared(claim: Claim) -> bool:
    """Return whether pods on several nodes can use a claim."""
    return not SHARED_ACCESS_MODES.isdisjoint(claim.access_modes)


def is_ephemeral(name: str, owner_pods: Iterable[str]) -> bool:
    """Return whether a claim is an ephemeral volume of one of the pods that own it."""
    return any(name.startswith(f"{pod}-") for pod in owner_pods)


def grouped(claims: Sequence[Claim], pods: Iterable[Pod]) -> tuple[Claim, ...]:
    """Give one group to the claims that pods connect. Shared claims stay apart: they connect different nodes."""
    numbers = {claim.key: claim.group for claim in claims if not is_shared(claim)}
    merged: dict[int, int] = {}

    def root(number: int) -> int:
        while number in merged:
            number = merged[number]
        return number

    for pod in pods:
        first, *others = sorted({root(numbers[key]) for key in claim_keys(pod) if key in numbers}) or [0]
        merged |= dict.fromkeys(others, first)
    return tuple(replace(claim, group=root(claim.group)) for claim in claims)


def next_group(claims: Sequence[Claim], *phases: ItemPhase) -> list[Claim]:
    """Return the claims of the first group that are in one of some phases."""
    found = [each for each in claims if each.phase in phases]
    return [each for each in found if each.group == found[0].group]


def claims_to_back_up(claims: Iterable[PersistentVolumeClaim], pods: Sequence[Pod]) -> tuple[Claim, ...]:
    """Return the claims of a backup. A claim that is being deleted is saved, since its pod may run on for months."""
    found = {
        (each.metadata.namespace, each.metadata.name): each
        for each in claims
        if each.metadata.namespace != NAMESPACE or OWNER_LABEL not in each.metadata.labels
    }
    running = sorted((pod for pod in pods if pod.spec.node_name), key=is_terminating, reverse=True)
    nodes = {key: pod.spec.node_name for pod in running for key in claim_keys(pod)}
    return grouped(
        [_entry(found[key], number, nodes.get(key, "")) for number, key in enumerate(sorted(found), 1)], pods
    )


def _entry(claim: PersistentVolumeClaim, group: int, node: str) -> Claim:
    metadata = claim.metadata
    place = (metadata.namespace, metadata.name, group)
    if metadata.labels.get(EXCLUDE_LABEL) == "true":
        return Claim(*place, ItemPhase.SKIPPED, f"the claim has the label {EXCLUDE_LABEL}")
    if is_ephemeral(metadata.name, (owner.name for owner in metadata.owner_references if owner.kind == "Pod")):
        return Claim(*place, ItemPhase.SKIPPED, "the claim is ephemeral")
    if claim.status.phase == "Lost":
        return Claim(*place, ItemPhase.FAILED, "the claim has lost its volume; restore or delete it")
    if claim.status.phase != "Bound":
        if UNDO_OF in metadata.annotations or BIND_COMPLETED in metadata.annotations:
            return Claim(*place, ItemPhase.FAILED, f"the claim waits for its data; see steer why pvc/{metadata.name}")
        return Claim(*place, ItemPhase.SKIPPED, "the claim has no volume yet")
    return Claim(
        *place,
        ItemPhase.PENDING,
        size=claim.status.capacity["storage"].value,
        storage_class_name=claim.spec.storage_class_name,
        access_modes=tuple(claim.spec.access_modes),
        labels=dict(metadata.labels),
        volume_mode=claim.spec.volume_mode,
        node=node,
    )


def claims_to_restore(spec: RestoreSpec, index: Sequence[Claim], namespaces: Iterable[str] = ()) -> list[Claim]:
    """Return the claims of a restore, with their new names, classes and sizes. Raises StepFailed.

    Args:
        spec: the restore.
        index: the claims of the backup.
        namespaces: the namespaces of which the backup has objects.
    """
    known = sorted({*namespaces, *(each.namespace for each in index if each.phase is ItemPhase.COMPLETED)})
    if spec.namespace and spec.namespace not in known:
        raise StepFailed(
            f"the backup has nothing to restore in the namespace {spec.namespace}; it has {', '.join(known)}"
        )
    saved = [
        replace(each, target=each.name)
        for each in index
        if each.phase is not ItemPhase.SKIPPED and each.name != MISSING_NAMESPACE
        if spec.namespace in ("", each.namespace)
    ]
    chosen = _selected(spec, saved) if spec.claims else saved
    checked = spec.verify.claims if spec.verify else ()
    if unknown := {*spec.sizes, *checked} - {name for each in chosen for name in (each.name, str(each))}:
        raise StepFailed(f"the restore has no claim {min(unknown)}; it has {', '.join(map(str, chosen)) or 'none'}")
    return [_to_restore(spec, each) for each in chosen if not checked or each.name in checked or str(each) in checked]


def _selected(spec: RestoreSpec, claims: Sequence[Claim]) -> list[Claim]:
    saved = {each.name: each for each in claims}
    chosen = []
    for selection in spec.claims:
        name = selection.name
        if name not in saved:
            raise StepFailed(f"the backup has no claim {spec.namespace}/{name}; it has {', '.join(saved)}")
        if saved[name].phase is not ItemPhase.COMPLETED:
            raise StepFailed(f"the backup of {spec.namespace}/{name} failed; choose another backup")
        chosen.append(replace(saved[name], target=selection.target or name))
    [(target, count)] = Counter(each.target for each in chosen).most_common(1)
    if count > 1:
        raise StepFailed(f"{count} claims have the target {target}; give each its own name")
    return chosen


def _to_restore(spec: RestoreSpec, claim: Claim) -> Claim:
    if claim.phase is not ItemPhase.COMPLETED:
        return claim.failed(f"its backup failed: {claim.message}")
    asked = spec.sizes.get(str(claim)) or spec.sizes.get(claim.name) or claim.size
    if quantity.whole(asked) < quantity.whole(claim.size):
        raise StepFailed(f"the size {asked} is less than the {claim.size} that {claim} had; volumes do not shrink")
    class_name = spec.storage_class_name or claim.storage_class_name
    pending = replace(claim, phase=ItemPhase.PENDING, size=asked, storage_class_name=class_name, attempt=0)
    return enlarged(pending, claim.required_bytes)


def enlarged(claim: Claim, size_bytes: int) -> Claim:
    """Return a claim whose volume has at least a size."""
    return claim if size_bytes <= quantity.whole(claim.size) else replace(claim, size=f"{-(-size_bytes // MIB)}Mi")


def outcome(status: RunStatus) -> tuple[Phase, str]:
    """Return the phase and the message of a backup or a restore that has made all its steps."""
    objects = status.objects or Objects()
    failures = [f"{each}: {each.message}" for each in status.claims if each.phase is ItemPhase.FAILED]
    failures += [f"{each.object}: {each.message}" for each in objects.not_saved]
    if status.verification and status.verification.phase is not Phase.COMPLETED:
        failures.append(f"the verification failed: {status.verification.message}")
    count = len(failures) + (objects.failed or 0)
    failures += [f"{each.object}: {each.message}" for each in objects.not_restored if each.phase is ItemPhase.FAILED]
    if failures:
        has_success = status.objects or any(each.phase is ItemPhase.COMPLETED for each in status.claims)
        more = f" (and {count - 1} more in the status)" if count > 1 else ""
        return Phase.PARTIALLY_FAILED if has_success else Phase.FAILED, failures[0] + more
    if objects.saved is not None:
        live = sum(each.method is Method.LIVE for each in status.claims)
        return Phase.COMPLETED, f"claims read from live files: {live}" if live else ""
    return Phase.COMPLETED, f"existing objects skipped: {objects.skipped}" if objects.skipped else ""
