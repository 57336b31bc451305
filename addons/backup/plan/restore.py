"""The steps of a Restore.

    objects and data   index -> classes -> volumes -> namespaces -> claims -> objects
    claims alone       index -> volumes -> claims
    in place           index -> volumes -> prepare -> stop -> claims -> start
    verification       index -> volumes, with the user's command after each group

The volumes are filled and verified as temporary claims, so pods never see a part of the data, and a restore in place
stops nothing until all data is there.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from steersman import quantity
from steersman.core.v1 import ConfigMap, PersistentVolumeClaim, Pod
from steersman.messages import codec
from steersman.rules.conditions import is_terminating
from steersman.rules.recreation import fields
from steersman.rules.recreation.manifest import STORAGE_CLASS
from steersman.rules.volumes.persistent_volumes import claims_in

from addons.backup.model import (
    FINISHED,
    RESTORABLE,
    Claim,
    ItemPhase,
    Objects,
    Phase,
    Restore,
    Step,
    StepFailed,
)
from addons.backup.plan import handover, in_place, placement, staged_volumes
from addons.backup.plan.claims import claim_keys, claims_to_restore, enlarged, grouped, next_group, outcome
from addons.backup.plan.values import Managed, Needs, Observed, Plan
from addons.backup.plan.workspace import Waiting, Workspace, step_label, step_of
from addons.backup.protocol import Manifests, MoverResult, Operation, Task


def needs(restore: Restore) -> Needs:
    """Return what the next step has to read."""
    if restore.status.phase in FINISHED:
        return Needs()
    pods_of = restore.spec.namespace if restore.spec.in_place else ""
    return Needs(
        other_runs=restore.status.step in (None, Step.INDEX),
        pods_of=pods_of,
        waits_for_pods=restore.spec.in_place,
    )


def plan(restore: Restore, observed: Observed) -> Plan:
    """Return the next step."""
    work = Workspace(restore, observed)
    if restore.status.phase in FINISHED:
        for claim in restore.status.claims if restore.spec.in_place else ():
            staged_volumes.release(work, claim)
        work.delete_temporary(lambda _: False)
        return work.plan()
    work.delete_temporary(_needed_by(restore))
    try:
        if is_terminating(restore) and not in_place.is_committed(restore):
            raise StepFailed("the restore was deleted")
        _STEPS[restore.status.step](restore, work)
    except Waiting as waiting:
        work.status = replace(work.status, message=str(waiting))
    except StepFailed as error:
        fail(restore, work, str(error))
    return work.plan()


def fail(restore: Restore, work: Workspace, message: str) -> None:
    """End a restore with a failure, and say in which state it leaves the claims that it was to replace."""
    if not restore.spec.in_place:
        work.finish(Phase.FAILED, message)
    elif not in_place.is_committed(restore):
        work.finish(Phase.FAILED, f"{message}; no claim or pod was changed")
    elif restore.status.step is Step.START:
        work.finish(Phase.PARTIALLY_FAILED, f"the data is restored, but: {message}")
    else:
        work.finish(Phase.FAILED, f"{message}; steer undo lists the claims and pods that were deleted, if any")


def _needed_by(restore: Restore) -> Callable[[Managed], bool]:
    status = restore.status
    pending = {step_of(each) for each in status.claims if each.phase is ItemPhase.PENDING}
    staged = [each for each in status.claims if each.phase is ItemPhase.STAGED]
    # In place, the volume of a failed claim is released at the end.
    volumes = pending | set(map(step_of, status.claims if restore.spec.in_place else staged))
    if status.step is not Step.VOLUMES:
        pods = {str(status.step)}
    else:
        # Movers that are done hold the places of the pods for which they stand.
        pods = volumes if restore.spec.verify is None else pending | set(map(staged_volumes.check_step, staged))
    return lambda obj: isinstance(obj, ConfigMap) or step_label(obj) in (pods if isinstance(obj, Pod) else volumes)


def _start(restore: Restore, work: Workspace) -> None:
    work.status = replace(work.status, phase=Phase.PENDING)
    for backup in work.observed.backups:
        if backup.status.phase is Phase.DELETING:
            raise Waiting(f"waiting for the deletion of the backup {backup.metadata.name}")
    for other in work.observed.restores if restore.spec.in_place else ():
        is_rival = other.spec.in_place and other.spec.namespace == restore.spec.namespace
        # One that only waits for ready pods must not hold up its own undo.
        if is_rival and other.status.phase is Phase.RUNNING and other.status.step is not Step.START:
            raise Waiting(f"waiting for the restore {other.metadata.name}")
    work.status = replace(work.status, phase=Phase.RUNNING)
    work.start_step(Step.INDEX)


def _read_index(restore: Restore, work: Workspace) -> None:
    spec = restore.spec
    observed = work.observed
    if spec.backup:
        task = Task(Operation.READ_INDEX, restore=spec, backup=spec.backup, uid=_uid_of_backup(restore, observed))
        index = work.move(Step.INDEX, task)
        claims = claims_to_restore(spec, index.claims, index.namespaces)
    else:
        index = MoverResult()
        claims = in_place.claims_to_recover(spec, observed)
    if spec.verify is not None and not claims:
        raise StepFailed("the backup has no claim to check")
    pods = _pods_of(claims, index.manifests, observed)
    nodes = placement.new_nodes(
        filter(None, (each.node for each in claims)), observed.nodes.values(), spec.node_selector
    )
    saved = handover.claim_manifests(index.manifests)
    checked = []
    for claim in grouped(claims, pods):
        if claim.phase is ItemPhase.PENDING:
            # A claim may have waited for a larger volume.
            request = saved[claim.key]["spec"]["resources"]["requests"]["storage"] if claim.key in saved else "0"
            claim = enlarged(replace(claim, node=nodes.get(claim.node, "")), quantity.whole(request))
            claim = _checked(restore, claim, index, observed)
        checked.append(claim)
    handover.keep_manifests(work, handover.SAVED, replace(index.manifests, pods=tuple(map(codec.encode, pods))))
    work.status = replace(work.status, claims=tuple(checked), objects=index.objects)
    classes = {each.storage_class_name for each in checked if each.phase is ItemPhase.PENDING}
    work.start_step(Step.CLASSES if index.objects and classes - set(observed.storage_classes) else Step.VOLUMES)


def _uid_of_backup(restore: Restore, observed: Observed) -> str:
    """Return the UID of this cluster's backup with the name. Clusters that share a repository may share names too."""
    for each in observed.backups:
        if each.metadata.name == restore.spec.backup and (each.status.phase in RESTORABLE or each.status.verification):
            return each.metadata.uid
    return ""


def _pods_of(claims: Sequence[Claim], saved: Manifests, observed: Observed) -> list[Pod]:
    """Return the constraints of the pods that use some claims now, or else of the saved ones."""
    current = in_place.users_of([each.key for each in claims], observed)
    unbound = (codec.decode(Pod, fields.creatable(codec.encode_object(it), fields.Origin.BACKUP)) for it in current)
    used = {key for pod in current for key in claim_keys(pod)}
    earlier = (codec.decode(Pod, each) for each in saved.pods)
    return [*map(placement.constraints_of, unbound), *(pod for pod in earlier if used.isdisjoint(claim_keys(pod)))]


def _checked(restore: Restore, claim: Claim, index: MoverResult, observed: Observed) -> Claim:
    """Return a claim as it is restored in this cluster, or as failed. Raises StepFailed if the user named it."""
    spec = restore.spec
    namespace, name = spec.target_of(claim)
    live = observed.claims.get((namespace, name)) if spec.verify is None else None
    if live is not None and spec.in_place:
        claim = in_place.like_live_claim(spec, claim, live)
    for selection in spec.claims:
        if selection.name == claim.name and selection.storage_class_name is not None:
            claim = replace(claim, storage_class_name=selection.storage_class_name)
    has_class = claim.storage_class_name in (*observed.storage_classes, *index.storage_classes)
    if spec.verify is not None:
        return staged_volumes.as_scratch(claim, observed)
    if namespace in observed.namespaces and is_terminating(observed.namespaces[namespace]):
        problem = f"the namespace {namespace} is being deleted; retry when it is gone"
    elif namespace not in observed.namespaces and index.objects is None:
        problem = f"there is no namespace {namespace}; steer create namespace {namespace}"
    elif live is not None and not spec.in_place:
        if index.objects is not None and _is_from_unfinished_restore(live, index.objects, observed):
            return replace(claim, phase=ItemPhase.SKIPPED, message="an earlier attempt has restored it")
        problem = f"the claim {namespace}/{name} {handover.EXISTS}"
    elif not has_class and not claim.undo_of:
        problem = f"there is no storage class {claim.storage_class_name!r}; choose one with --storage-class"
    else:
        return claim
    if spec.claims:
        raise StepFailed(problem)
    return claim.failed(problem)


def _is_from_unfinished_restore(live: PersistentVolumeClaim, objects: Objects, observed: Observed) -> bool:
    """Return whether this restore continues the one that created a claim. A completed one is not continued."""
    same = [it for it in observed.restores if it.status.objects and it.status.objects.snapshot == objects.snapshot]
    same = [it for it in same if (it.spec.target_namespace or it.spec.namespace) in ("", live.metadata.namespace)]
    uids = [each.metadata.uid for each in same]
    creator = live.metadata.annotations.get(fields.RESTORED_BY)
    if creator not in uids or live.status.phase != "Bound" or is_terminating(live):
        return False
    return all(each.status.phase is not Phase.COMPLETED for each in same[uids.index(creator) :])


def _fill_volumes(restore: Restore, work: Workspace) -> None:
    spec = restore.spec
    claims = restore.status.claims
    if spec.in_place and any(each.phase is ItemPhase.FAILED for each in claims):
        # An application must not get some of its claims from another time.
        raise StepFailed(outcome(restore.status)[1])
    if spec.verify is not None and (group := next_group(claims, ItemPhase.STAGED)):
        with work.failing_only(group):
            staged_volumes.check(spec.verify, work, group)
    elif group := next_group(claims, ItemPhase.PENDING):
        with work.failing_only(group):
            if spec.backup:
                staged_volumes.fill(restore, work, group)
            else:
                staged_volumes.recover(work, group[0])
    elif spec.verify is not None:
        work.finish(*outcome(work.status))
    elif spec.in_place:
        work.start_step(Step.PREPARE)
    else:
        namespaces = {spec.target_of(each)[0] for each in claims if each.phase is ItemPhase.STAGED}
        creates_namespaces = restore.status.objects and namespaces - set(work.observed.namespaces)
        work.start_step(Step.NAMESPACES if creates_namespaces else Step.CLAIMS)


def _wait_for_movers(work: Workspace) -> None:
    if any(isinstance(each, Pod) and claims_in(each) for each in work.observed.temporary):
        raise work.waiting_for("the end of the movers")


def _prepare(restore: Restore, work: Workspace) -> None:
    _wait_for_movers(work)
    in_place.prepare(restore, work)


def _create_claims(restore: Restore, work: Workspace) -> None:
    _wait_for_movers(work)
    if staged := [each for each in restore.status.claims if each.phase is ItemPhase.STAGED]:
        sources = (handover.SAVED, handover.REPLACED) if restore.spec.in_place else (handover.SAVED,)
        manifests = handover.claim_manifests(*(handover.kept_manifests(work, each) for each in sources))
        for claim in staged:
            with work.failing_only([claim]):
                handover.hand_over(restore, work, claim, manifests)
        if work.status == restore.status:
            with work.failing_only(staged):
                raise work.waiting_for(f"the binding of {staged[0].target}")
    elif restore.spec.in_place:
        work.start_step(Step.START)
    elif restore.status.objects is not None:
        work.start_step(Step.OBJECTS)
    else:
        work.finish(*outcome(work.status))


def _create_objects(restore: Restore, work: Workspace) -> None:
    status = restore.status
    saved = status.objects or Objects()
    kind, next_step = _EARLY_KINDS.get(status.step, ("", None))
    task = Task(Operation.RESTORE_OBJECTS, restore=restore.spec, objects=saved.snapshot, kind=kind)
    failed = tuple(each for each in status.claims if each.phase is ItemPhase.FAILED)
    result = work.move(str(status.step), replace(task, claims=failed)).objects or Objects()
    if next_step is not None:
        work.start_step(next_step)
    else:
        work.status = replace(status, objects=replace(result, snapshot=saved.snapshot, not_saved=saved.not_saved))
        work.finish(*outcome(work.status))


# The objects that claims need, and the step after them.
_EARLY_KINDS: dict[Step | None, tuple[str, Step]] = {
    Step.CLASSES: (STORAGE_CLASS, Step.VOLUMES),
    Step.NAMESPACES: ("Namespace", Step.CLAIMS),
}
_STEPS: dict[Step | None, Callable[[Restore, Workspace], None]] = {
    None: _start,
    Step.INDEX: _read_index,
    Step.CLASSES: _create_objects,
    Step.VOLUMES: _fill_volumes,
    Step.NAMESPACES: _create_objects,
    Step.PREPARE: _prepare,
    Step.STOP: in_place.stop,
    Step.CLAIMS: _create_claims,
    Step.START: in_place.start,
    Step.OBJECTS: _create_objects,
}
