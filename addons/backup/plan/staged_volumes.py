"""Puts data into temporary claims, which no pod of a user mounts: from the repository, or from a deleted claim."""

from __future__ import annotations

import copy
from collections.abc import Sequence
from dataclasses import replace

from steersman import quantity
from steersman.core.v1 import PersistentVolumeClaim, Pod
from steersman.messages import codec
from steersman.rules.tenants import BOUND_IN
from steersman.rules.volumes.local_volumes import TEMPORARY
from steersman.rules.volumes.persistent_volumes import DEFAULT_CLASS, NO_PROVISIONER, UNDO_OF

from addons.backup.model import Claim, ItemPhase, Restore, StepFailed, VerifySpec
from addons.backup.plan import handover, placement
from addons.backup.plan.claims import enlarged
from addons.backup.plan.mover_pod import check_pod
from addons.backup.plan.values import Create, Observed, Update
from addons.backup.plan.workspace import NodeLost, Waiting, Workspace, cause_of_end, new_claim, step_of
from addons.backup.protocol import Operation, Task

# A group starts again with new volumes if its node is lost, or with larger ones if its data does not fit.
ATTEMPTS_MAX = 3
RECOVERY_S = 60
SCRATCH_BYTES = 1 << 30


def fill(restore: Restore, work: Workspace, group: Sequence[Claim]) -> None:
    """Fill the volumes of a group. One pod mounts all, so they end up on one node. Raises Waiting and StepFailed."""
    step = step_of(group[0])
    staged = [handover.staged_claim(work, claim) or _create_staged(restore, work, claim) for claim in group]
    can_retry = group[0].attempt + 1 < ATTEMPTS_MAX
    again = [replace(claim, attempt=claim.attempt + 1) for claim in group]

    def place(mover: Pod) -> None:
        pods = [codec.decode(Pod, each) for each in handover.kept_manifests(work, handover.SAVED).pods]
        placement.place(mover, restore.spec, group, pods, work.observed)

    try:
        result = work.move(
            step, Task(Operation.RESTORE, claims=tuple(group)), [it.metadata.name for it in staged], place
        )
    except NodeLost:
        if not can_retry:
            raise
        work.set_claims(*again)
        return
    if result.full and can_retry:
        work.set_claims(*(enlarged(it, 2 * quantity.whole(it.size)) if it.name in result.full else it for it in again))
    else:
        pairs = zip(result.claims, staged, strict=True)
        work.set_claims(*(replace(claim, volume_name=temporary.spec.volume_name) for claim, temporary in pairs))


def _create_staged(restore: Restore, work: Workspace, claim: Claim) -> PersistentVolumeClaim:
    """Create a temporary claim, unless a quota or a policy would refuse its target after all the copying."""
    manifests = handover.claim_manifests(handover.kept_manifests(work, handover.SAVED))
    target = handover.target_of(restore, claim, manifests)
    wanted = new_claim(claim)
    if target.spec.volume_attributes_class_name:
        wanted.spec.volume_attributes_class_name = target.spec.volume_attributes_class_name
    if restore.spec.verify is not None:
        wanted.metadata.annotations[TEMPORARY] = "true"
    elif not restore.spec.in_place and target.metadata.namespace in work.observed.namespaces:
        work.do(Create((target,), dry_run=True))
    return work.ensure(wanted, work.volume_name(claim), step_of(claim))


def recover(work: Workspace, claim: Claim) -> None:
    """Stage the data of a deleted claim. Raises Waiting and StepFailed."""
    wanted = new_claim(claim)
    wanted.metadata.annotations[UNDO_OF] = claim.undo_of
    found = work.ensure(wanted, work.volume_name(claim), step_of(claim), claim.namespace)
    if found.status.phase != "Bound":
        for name, volume in work.observed.volumes.items():
            if volume.spec.claim_ref.uid == claim.undo_of and (state := work.observed.lost_node_of(name)):
                raise StepFailed(f"the replaced data is in the volume {name}, and {state}; start it, and retry")
        # The further sentences of the event advise the owner of a claim, and this one is temporary.
        cause = work.observed.warnings.get(found.metadata.uid, "its node has not released it").partition(". ")[0]
        raise work.waiting_for(f"the deleted data: {cause}", limit_s=RECOVERY_S)
    work.set_claims(replace(claim, phase=ItemPhase.STAGED, volume_name=found.spec.volume_name))


def release(work: Workspace, claim: Claim) -> None:
    """Release the volume that a restore in place did not hand over, so that no later claim gets it by its name.

    Recovered data returns to its deleted claim, where the same undo finds it again.
    """
    staged = handover.staged_claim(work, claim)
    if staged is None:
        return
    for volume in work.observed.volumes.values():
        holder = volume.spec.claim_ref.uid
        if (claim.undo_of and holder == staged.metadata.uid) or (
            volume.metadata.name == claim.volume_name and not holder
        ):
            changed = copy.deepcopy(volume)
            changed.spec.claim_ref.name = claim.name
            changed.spec.claim_ref.uid = claim.undo_of or staged.metadata.uid
            if claim.undo_of and (bound_in := volume.metadata.annotations.get(BOUND_IN)):
                changed.metadata.annotations[BOUND_IN] = bound_in.replace(staged.metadata.uid, claim.undo_of)
            work.cleanup.append(Update(changed))


def as_scratch(claim: Claim, observed: Observed) -> Claim:
    """Return a claim for a check: with room for its data and the command's writes, of a class that makes volumes."""
    scratch = claim
    if claim.required_bytes and claim.volume_mode != "Block":
        size_bytes = min(quantity.whole(claim.size), int(claim.required_bytes * 1.1) + SCRATCH_BYTES)
        scratch = enlarged(replace(claim, size="0"), size_bytes)
    own = observed.storage_classes.get(claim.storage_class_name)
    if own is not None and own.provisioner != NO_PROVISIONER:
        return scratch
    defaults = (it for it in observed.storage_classes.values() if it.metadata.annotations.get(DEFAULT_CLASS) == "true")
    if (default := next(defaults, None)) is None:
        return claim.failed("a scratch volume for it needs a default storage class")
    return replace(scratch, storage_class_name=default.metadata.name, access_modes=("ReadWriteOnce",))


def check_step(claim: Claim) -> str:
    """Return the name of the step that checks a claim's group."""
    return f"check-{claim.group}"


def check(spec: VerifySpec, work: Workspace, group: Sequence[Claim]) -> None:
    """Run the user's command on the staged volumes of a group. Raises Waiting and StepFailed."""
    step = check_step(group[0])
    wanted = check_pod(spec, group, [work.volume_name(claim) for claim in group])
    placement.tolerate_taints(work.observed, wanted)
    pod = work.ensure(wanted, work.name(step), step)
    work.wait_until_started(pod)
    if pod.status.phase == "Running":
        raise Waiting(f"checking {', '.join(map(str, group))}")
    if pod.status.phase == "Failed":
        raise StepFailed(f"the command failed: {cause_of_end(pod)}")
    work.set_claims(*(replace(claim, phase=ItemPhase.COMPLETED) for claim in group))
