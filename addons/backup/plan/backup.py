"""The steps of a Backup.

    objects -> each group of claims -> index -> verification

Saving the objects also checks the repository, and lists the claims. Groups are saved one after the other, which bounds
the space for snapshots:

    command in the pods -> VolumeSnapshots -> claims in kube-system with the same data -> mover
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from functools import partial

from steersman.core.v1 import Pod
from steersman.rules.conditions import is_terminating

from addons.backup.model import (
    ACTIVE,
    COMMAND_ANNOTATION,
    CONTAINER_ANNOTATION,
    FINISHED,
    Backup,
    Claim,
    ItemPhase,
    Method,
    Phase,
    RestoreSpec,
    StepFailed,
    Verification,
)
from addons.backup.plan import sources
from addons.backup.plan.claims import claim_keys, next_group, outcome
from addons.backup.plan.placement import tolerate_taints
from addons.backup.plan.values import (
    Create,
    CreateRestore,
    DeleteRun,
    Needs,
    Observed,
    Plan,
    RecordRepository,
    RunCommand,
)
from addons.backup.plan.workspace import Waiting, Workspace, is_provisioned_for, step_label, step_of
from addons.backup.protocol import Operation, Task

RETRY_AFTER = timedelta(minutes=10)


def needs(backup: Backup) -> Needs:
    """Return what the next step has to read."""
    status = backup.status
    if status.phase is not Phase.RUNNING:
        return Needs(other_runs=status.phase not in FINISHED)
    group = _current_group(backup)
    runs_commands = group and group[0].phase is ItemPhase.PENDING
    return Needs(other_runs=status.verification is not None, pods_of=group[0].namespace if runs_commands else "")


def plan(backup: Backup, observed: Observed) -> Plan:
    """Return the next step."""
    work = Workspace(backup, observed)
    step = _current_step(backup)
    work.delete_temporary(lambda each: step_label(each) == step)
    try:
        match backup.status.phase:
            case Phase.NEW | Phase.PENDING:
                work.status = replace(work.status, phase=Phase.PENDING)
                _start(backup, work, Phase.RUNNING)
            case Phase.RUNNING:
                _advance(backup, work)
            case Phase.EXPIRED if not observed.temporary and work.has_passed(backup.status.retry_time or observed.now):
                _start(backup, work, Phase.DELETING)
            case Phase.DELETING:
                _forget(backup, work)
    except Waiting as waiting:
        work.status = replace(work.status, message=str(waiting))
    except StepFailed as error:
        fail(backup, work, str(error))
    return work.plan()


def fail(backup: Backup, work: Workspace, message: str) -> None:
    """End the current phase with a failure."""
    if backup.status.phase is Phase.DELETING:
        text = f"cannot delete the data, will retry: {message}"
        work.status = replace(
            work.status, phase=Phase.EXPIRED, message=text, retry_time=work.observed.now + RETRY_AFTER
        )
    elif backup.status.verification is not None:
        work.status = replace(work.status, verification=Verification(Phase.FAILED, message))
        work.finish(*outcome(work.status))
    else:
        work.finish(Phase.FAILED, message)


def _current_group(backup: Backup) -> list[Claim]:
    claims = backup.status.claims
    return next_group(claims, ItemPhase.COPYING) or next_group(claims, ItemPhase.PENDING)


def _current_step(backup: Backup) -> str | None:
    """Return the step whose temporary objects are needed."""
    if backup.status.phase is not Phase.RUNNING or backup.status.verification is not None:
        return "forget" if backup.status.phase is Phase.DELETING else None
    if backup.status.objects is None:
        return "objects"
    if group := _current_group(backup):
        # Snapshots of an interrupted attempt go too: they are older than those that are missing.
        return step_of(group[0]) if group[0].phase is ItemPhase.COPYING else None
    return "index"


def _start(backup: Backup, work: Workspace, phase: Phase) -> None:
    """Wait for the repository. restic's prune fails on the lock of a backup, and moves data that a restore reads."""
    for other in work.observed.backups:
        if other.metadata.uid != backup.metadata.uid and other.status.phase in (Phase.RUNNING, Phase.DELETING):
            raise Waiting(f"waiting for the backup {other.metadata.name}")
    first = next(
        (each for each in work.observed.backups if each.status.phase in ACTIVE and not is_terminating(each)), backup
    )
    if phase is Phase.RUNNING and first.metadata.uid != backup.metadata.uid:
        raise Waiting(f"waiting for the backup {first.metadata.name}")
    for restore in work.observed.restores if phase is Phase.DELETING else ():
        if restore.spec.repository == backup.spec.repository and restore.status.phase in ACTIVE:
            raise Waiting(f"waiting for the restore {restore.metadata.name}")
    work.status = replace(work.status, phase=phase, retry_time=None)
    work.start_step()


def _advance(backup: Backup, work: Workspace) -> None:
    status = backup.status
    if status.objects is None:
        result = work.move("objects", replace(_task(backup, Operation.SAVE_OBJECTS), namespaces=backup.spec.namespaces))
        if not work.repository().status.id:
            work.do(RecordRepository(work.repository(), result.repository_id))
        work.status = replace(status, objects=result.objects, claims=result.claims)
        work.start_step()
    elif group := _current_group(backup):
        with work.failing_only(group):
            (_take_snapshots if group[0].phase is ItemPhase.PENDING else _copy)(backup, work, group)
    elif status.verification is None:
        task = replace(_task(backup, Operation.WRITE_INDEX), claims=status.claims, not_saved=status.objects.not_saved)
        work.move("index", replace(task, objects=status.objects.snapshot))
        if backup.spec.verify is None:
            work.finish(*outcome(status))
        else:
            work.status = replace(status, verification=Verification(Phase.RUNNING))
            work.start_step()
    else:
        _verify(backup, work, status.verification)


def _take_snapshots(backup: Backup, work: Workspace, group: Sequence[Claim]) -> None:
    if any(step_label(each) == step_of(group[0]) for each in work.observed.temporary):
        raise work.waiting_for("the deletion of the snapshots of an interrupted attempt")
    chosen = []
    for claim in group:
        with work.failing_only([claim]):
            volume = sources.reachable_volume(work.observed, claim)
            method = sources.method_for(claim, volume, sources.snapshot_classes(work.observed))
            chosen.append(replace(claim, method=method, phase=ItemPhase.COPYING))
    if len(chosen) < len(group):
        return
    keys = {claim.key for claim in group}
    for pod in work.observed.pods:
        is_user = pod.status.phase == "Running" and not is_terminating(pod) and keys.intersection(claim_keys(pod))
        if is_user and (command := command_of(pod)):
            container = pod.metadata.annotations.get(CONTAINER_ANNOTATION) or pod.spec.containers[0].name
            work.do(RunCommand(pod, container, command, backup.spec.timeout_seconds))
    work.do(Create(tuple(sources.snapshot_of(work, each) for each in chosen if each.method is Method.SNAPSHOT)))
    work.set_claims(*chosen)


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


def _copy(backup: Backup, work: Workspace, group: Sequence[Claim]) -> None:
    step = step_of(group[0])
    copies = []
    for claim in group:
        # Once the mover exists, it needs all claims of the group.
        with work.failing_only(group if work.find(Pod, work.name(step)) else [claim]):
            copies.append(sources.claim_for(work, claim))
    if len(copies) < len(group):
        return
    task = replace(_task(backup, Operation.BACKUP), claims=tuple(group))
    result = work.move(step, task, [each.metadata.name for each in copies], partial(tolerate_taints, work.observed))
    for each in copies:
        if not is_provisioned_for(each) and each.spec.volume_name != each.metadata.name:
            raise StepFailed(f"the copy was bound to the existing volume {each.spec.volume_name}; retry")
    work.set_claims(*result.claims)


def _verify(backup: Backup, work: Workspace, verification: Verification) -> None:
    """Prove the backup with a Restore into scratch volumes, record the result, and then delete the Restore."""
    name = work.name("verify")
    found = next((each for each in work.observed.restores if each.metadata.name == name), None)
    if verification.phase in FINISHED:
        if found is not None:
            work.do(DeleteRun(found))
        work.finish(*outcome(work.status))
    elif found is None:
        given = backup.spec
        spec = RestoreSpec(
            given.repository, backup.metadata.name, verify=given.verify, timeout_seconds=given.timeout_seconds
        )
        work.do(CreateRestore(work.metadata(name, "verify", namespace=""), spec))
    elif found.status.phase in FINISHED:
        phase = Phase.COMPLETED if found.status.phase is Phase.COMPLETED else Phase.FAILED
        work.status = replace(work.status, verification=Verification(phase, found.status.message))
    else:
        raise Waiting(f"verifying the backup: {found.status.message}".removesuffix(": "))


def _forget(backup: Backup, work: Workspace) -> None:
    # Without an ID, no backup has reached the repository.
    if backup.status.objects is not None or work.repository().status.id:
        work.move("forget", _task(backup, Operation.FORGET))
    work.do(DeleteRun(backup))


def _task(backup: Backup, operation: Operation) -> Task:
    return Task(operation, backup=backup.metadata.name, uid=backup.metadata.uid)
