"""The controller of Backups.

Groups of claims are saved one after the other, which bounds the space for snapshots and copies:

    command in the pods -> VolumeSnapshots -> the same snapshots in kube-system -> claims from them -> mover

Each reconcile makes one step and writes the status. The objects of a step are deleted only after that.
"""

from __future__ import annotations

import asyncio
import copy
from contextlib import suppress

from steersman import errors
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim, Pod
from steersman.rules.conditions import is_terminating
from steersman.rules.volumes.persistent_volumes import claims_in
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent
from steersman.snapshot.v1.volume_snapshot_pb2 import VolumeSnapshot

from addons.backup import plan
from addons.backup.custom_objects import Backup, CustomClients, Repository
from addons.backup.model import (
    COMPLETED,
    CONTAINER_ANNOTATION,
    COPYING,
    DELETING,
    EXPIRED,
    FAILED,
    FINISHED,
    NAMESPACE,
    PENDING,
    RUNNING,
    Claim,
    StepFailed,
    Task,
)
from addons.backup.mover_pod import MoverSettings
from addons.backup.workspace import POLL_S, Waiting, Workspace, new_claim, refusals_as_failures

QUEUED_S, RETRY_S = 2.0, 600.0
OUTPUT_BYTES_MAX = 300
NOT_DELETED = "cannot delete the data, will retry"


class BackupController:
    """Reconciles Backups. It needs a single worker, so that two backups never start at once."""

    def __init__(self, api: Api, clients: CustomClients, settings: MoverSettings, clock: Clock) -> None:
        self._api, self._clients, self._settings, self._clock = api, clients, settings, clock

    async def reconcile(self, key: Key) -> Result | None:
        """Make the next step of a backup."""
        backup = await self._clients.backups.find(key.name)
        if backup is None or is_terminating(backup):
            return None
        work = Workspace(self._api, self._settings, backup, self._clock.now())
        status, before = backup.status, copy.deepcopy(backup.status)
        phase = status.setdefault("phase", PENDING)
        if phase in FINISHED:
            await work.delete_pods()
            await work.delete_volumes()
            return None
        try:
            with refusals_as_failures():
                if phase == RUNNING:
                    await self._advance(backup, work)
                elif phase == DELETING:
                    await self._forget(backup, work)
                    return None
                else:
                    await self._start(backup, work)
        except Waiting as waiting:
            status["message"] = str(waiting)
        except StepFailed as error:
            if phase == DELETING:
                work.start_step()
                status["phase"], status["message"] = EXPIRED, f"{NOT_DELETED}: {error}"
            else:
                work.finish(FAILED, str(error))
        if status != before:
            await self._clients.backups.write_status(backup)
        return Result(requeue_after_s=POLL_S if phase in (RUNNING, DELETING) else QUEUED_S)

    async def _start(self, backup: Backup, work: Workspace) -> None:
        status = backup.status
        if status["phase"] == EXPIRED:
            is_clean = await work.delete_pods()
            if not is_clean or (status.get("message", "").startswith(NOT_DELETED) and work.step_age_s() < RETRY_S):
                return
        others = [
            each for each in await self._clients.backups.list() if each.spec["repository"] == backup.spec["repository"]
        ]
        phases = [(each.metadata.name, each.status.get("phase", PENDING)) for each in others]
        if other := plan.blocker(backup.metadata.name, phases):
            raise Waiting(f"waiting for the backup {other}")
        if status["phase"] == EXPIRED:
            status["phase"] = DELETING
        else:
            claims: list[PersistentVolumeClaim] = []
            pods: list[Pod] = []
            for namespace in backup.spec.get("namespaces") or [""]:
                claims += await self._api.persistentvolumeclaims.list(namespace=namespace)
                pods += await self._api.pods.list(namespace=namespace)
            status["phase"], status["claims"] = RUNNING, plan.claims_to_back_up(claims, pods)
            status["claims"] += await self._missing_namespaces(backup)
        work.start_step()

    async def _missing_namespaces(self, backup: Backup) -> list[Claim]:
        """Return a failure for each namespace that does not exist, so that a misspelled one is noticed."""
        existing = {each.metadata.name for each in await self._api.namespaces.list()}
        message = "the namespace does not exist; check spec.namespaces"
        return [
            {"namespace": namespace, "name": "*", "group": 0, "phase": FAILED, "message": message}
            for namespace in sorted(set(backup.spec.get("namespaces", ())) - existing)
        ]

    async def _advance(self, backup: Backup, work: Workspace) -> None:
        repository = await self._clients.repository(backup.spec["repository"])
        claims = backup.status.get("claims", [])
        if group := plan.next_group(claims, PENDING, COPYING):
            if not repository.status.get("id"):
                repository.status["id"] = (await work.move("init", repository, {"action": "init"}))["repositoryId"]
                await self._clients.repositories.write_status(repository)
            else:
                await self._advance_group(backup, work, repository, group)
            work.start_step()
            return
        await work.delete_pods(except_step="index")
        await work.delete_volumes()
        phase, message = plan.outcome(claims)
        if phase != FAILED:
            await work.move("index", repository, {**_task(backup), "action": "write-index", "claims": claims})
        work.finish(phase, message)

    async def _advance_group(self, backup: Backup, work: Workspace, repository: Repository, group: list[Claim]) -> None:
        step = f"group-{group[0]['group']}"
        await work.delete_pods(except_step=step)
        try:
            with refusals_as_failures():
                if group[0]["phase"] == PENDING:
                    await self._take_snapshots(backup, work, group, step)
                    return
                volumes = [await self._copy_of(work, claim, step) for claim in group]
                names = [each.metadata.name for each in volumes]
                result = await work.move(step, repository, {**_task(backup), "claims": group}, names)
                for volume in volumes:
                    if volume.metadata.uid not in volume.spec.volume_name:
                        raise StepFailed(f"the copy was bound to the existing volume {volume.spec.volume_name}; retry")
            for claim, saved in zip(group, result["claims"], strict=True):
                claim["phase"], claim["snapshot"] = COMPLETED, saved["snapshot"]
        except StepFailed as error:
            for claim in group:
                claim["phase"], claim["message"] = FAILED, str(error)

    async def _take_snapshots(self, backup: Backup, work: Workspace, group: list[Claim], step: str) -> None:
        # Snapshots of an interrupted attempt are deleted too: they are older than those that are missing.
        await work.delete_volumes()
        namespace = group[0]["namespace"]
        for claim in group:
            with suppress(errors.NotFound):
                await self._api.volumesnapshots.get(work.volume_name(claim), namespace=namespace)
                raise work.waiting_for("the deletion of the snapshots of an interrupted attempt")
        unsupported = [claim for claim in group if not await self._has_driver(claim)]
        for claim in unsupported:
            claim["phase"] = FAILED
            claim["message"] = "the claim is gone, or its volume has no CSI driver for snapshots; copy it yourself"
        if unsupported:
            return
        names = {claim["name"] for claim in group}
        for pod in await self._api.pods.list(namespace=namespace):
            if pod.status.phase == "Running" and not is_terminating(pod) and names & set(claims_in(pod)):
                await self._run_command(pod, backup.spec["timeoutSeconds"])
        created = (work.ensure(_snapshot_of(each), work.volume_name(each), step, namespace) for each in group)
        for result in await asyncio.gather(*created, return_exceptions=True):
            if isinstance(result, BaseException):
                raise result
        for claim in group:
            claim["phase"] = COPYING

    async def _has_driver(self, claim: Claim) -> bool:
        try:
            found = await self._api.persistentvolumeclaims.get(claim["name"], namespace=claim["namespace"])
            volume = await self._api.persistentvolumes.get(found.spec.volume_name)
        except errors.NotFound:
            return False
        return volume.spec.persistent_volume_source.HasField("csi")

    async def _run_command(self, pod: Pod, timeout_s: int) -> None:
        command = plan.command_of(pod)
        if not command:
            return
        container = pod.metadata.annotations.get(CONTAINER_ANNOTATION) or pod.spec.containers[0].name
        subject = f"the command in pod {pod.metadata.name}"
        # The pod's author chooses the command, so its output goes to a bounded buffer.
        output = b""
        try:
            async with (
                asyncio.timeout(timeout_s),
                self._api.pods.exec_stream(pod, command, container=container) as process,
            ):
                async for chunk in process:
                    output = (output + chunk.data)[-OUTPUT_BYTES_MAX:]

        except TimeoutError:
            raise StepFailed(f"{subject} did not end within {timeout_s} s; raise spec.timeoutSeconds") from None
        except errors.ApiError as error:
            raise StepFailed(f"{subject} cannot run: {error.message}") from error
        if (code := process.exit_code) != 0:
            raise StepFailed(f"{subject} ended with code {code}: {output.decode(errors='replace').strip()!r}")

    async def _copy_of(self, work: Workspace, claim: Claim, step: str) -> PersistentVolumeClaim:
        """Return a claim in kube-system with the data of a claim's snapshot."""
        name = work.volume_name(claim)
        try:
            snapshot = await self._api.volumesnapshots.get(name, namespace=claim["namespace"])
            if not snapshot.status.ready_to_use:
                problem = snapshot.status.error.message
                raise work.waiting_for(f"the snapshot of {claim['name']}{f': {problem}' if problem else ''}")
            content = await self._api.volumesnapshotcontents.get(snapshot.status.bound_volume_snapshot_content_name)
        except errors.NotFound as error:
            raise StepFailed(f"the snapshot of {claim['name']} was deleted during the backup; retry") from error
        if content.spec.deletion_policy != "Delete":
            await self._api.volumesnapshotcontents.modify(content.metadata.name, _delete_with_snapshot)
        await work.ensure(_second_content(content, name), name, step, namespace="")
        second = VolumeSnapshot()
        second.spec.source.volume_snapshot_content_name = name
        await work.ensure(second, name, step)
        wanted = new_claim(claim)
        source = wanted.spec.data_source
        source.api_group, source.kind, source.name = "snapshot.storage.k8s.io", "VolumeSnapshot", name
        found = await work.ensure(wanted, name, step)
        # Drivers name a new volume after the uid of its claim. Other volumes are not ours to delete.
        if found.metadata.uid in found.spec.volume_name:
            await self._api.persistentvolumes.modify(found.spec.volume_name, _delete_with_claim)
        return found

    async def _forget(self, backup: Backup, work: Workspace) -> None:
        repository = await self._clients.repository(backup.spec["repository"])
        await work.move("forget", repository, {**_task(backup), "action": "forget"})
        await self._clients.backups.resource.delete(backup.metadata.name, uid=backup.metadata.uid)


def _task(backup: Backup) -> Task:
    return {"action": "backup", "backup": backup.metadata.name, "uid": backup.metadata.uid}


def _snapshot_of(claim: Claim) -> VolumeSnapshot:
    snapshot = VolumeSnapshot()
    snapshot.spec.source.persistent_volume_claim_name = claim["name"]
    return snapshot


def _second_content(content: VolumeSnapshotContent, name: str) -> VolumeSnapshotContent:
    """Return a content that offers the same snapshot of the driver in kube-system, and never deletes it."""
    second = VolumeSnapshotContent(spec=content.spec)
    second.metadata.annotations.update(content.metadata.annotations)
    second.spec.deletion_policy = "Retain"
    second.spec.source.Clear()
    second.spec.source.snapshot_handle = content.status.snapshot_handle
    second.spec.volume_snapshot_ref.Clear()
    second.spec.volume_snapshot_ref.namespace, second.spec.volume_snapshot_ref.name = NAMESPACE, name
    return second


def _delete_with_snapshot(content: VolumeSnapshotContent) -> None:
    content.spec.deletion_policy = "Delete"


def _delete_with_claim(volume: PersistentVolume) -> None:
    volume.spec.persistent_volume_reclaim_policy = "Delete"
