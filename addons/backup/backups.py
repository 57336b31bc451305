"""The controller of Backups.

The objects are saved first, which also checks the repository, and the index last. Between them, groups of claims are
saved one after the other, which bounds the space for snapshots and copies:

    command in the pods -> VolumeSnapshots -> claims in kube-system with the same data -> mover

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
from steersman.core.v1 import PersistentVolumeClaim, Pod
from steersman.rules.conditions import is_terminating
from steersman.rules.volumes.persistent_volumes import claims_in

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
    PENDING,
    RUNNING,
    SNAPSHOT,
    Claim,
    StepFailed,
    Task,
)
from addons.backup.mover_pod import MoverSettings
from addons.backup.sources import Sources, is_own, snapshot_of
from addons.backup.workspace import POLL_S, Waiting, Workspace, refusals_as_failures

QUEUED_S, RETRY_S = 2.0, 600.0
OUTPUT_BYTES_MAX = 300
NOT_DELETED = "cannot delete the data, will retry"


class BackupController:
    """Reconciles Backups. It needs a single worker, so that two backups never start at once."""

    def __init__(self, api: Api, clients: CustomClients, settings: MoverSettings, clock: Clock) -> None:
        self._api, self._clients, self._settings, self._clock = api, clients, settings, clock
        self._sources = Sources(api)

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
            status["phase"], status["claims"] = RUNNING, await self._claims(backup)
        work.start_step()

    async def _claims(self, backup: Backup) -> list[Claim]:
        """Return the claims, and a failure for each namespace that does not exist, so that a typo is noticed."""
        wanted = set(backup.spec.get("namespaces", ()))
        existing = {
            each.metadata.name for each in await self._api.namespaces.list() if not plan.is_excluded(each.metadata)
        }
        message = "the namespace does not exist or is excluded; check spec.namespaces"
        # An empty backup must not count for retention, or it would displace the backups of a deleted namespace.
        if wanted and not wanted & existing:
            raise StepFailed(f"{min(wanted)}: {message}")
        claims: list[PersistentVolumeClaim] = []
        pods: list[Pod] = []
        for namespace in wanted or [""]:
            claims += await self._api.persistentvolumeclaims.list(namespace=namespace)
            pods += await self._api.pods.list(namespace=namespace)
        missing: list[Claim] = [
            {"namespace": namespace, "name": "*", "group": 0, "phase": FAILED, "message": message}
            for namespace in sorted(wanted - existing)
        ]
        return plan.claims_to_back_up((each for each in claims if each.metadata.namespace in existing), pods) + missing

    async def _advance(self, backup: Backup, work: Workspace) -> None:
        repository = await self._clients.repository(backup.spec["repository"])
        status, claims = backup.status, backup.status.get("claims", [])
        if "objects" not in status:
            task: Task = {**_task(backup), "action": "save-objects", "namespaces": backup.spec.get("namespaces", [])}
            result = await work.move("objects", repository, task)
            if not repository.status.get("id"):
                repository.status["id"] = result["repositoryId"]
                await self._clients.repositories.write_status(repository)
            status["objects"] = result["objects"]
        elif group := plan.next_group(claims, PENDING, COPYING):
            await self._advance_group(backup, work, repository, group)
        else:
            await work.delete_pods(except_step="index")
            await work.delete_volumes()
            task = {
                **_task(backup),
                "action": "write-index",
                "claims": claims,
                "objects": status["objects"]["snapshot"],
            }
            await work.move("index", repository, task)
            work.finish(*plan.outcome(claims, status["objects"]))
            return
        work.start_step()

    async def _advance_group(self, backup: Backup, work: Workspace, repository: Repository, group: list[Claim]) -> None:
        step = f"group-{group[0]['group']}"
        await work.delete_pods(except_step=step)
        try:
            with refusals_as_failures():
                if group[0]["phase"] == PENDING:
                    await self._take_snapshots(backup, work, group, step)
                    return
                volumes = [await self._sources.claim_for(work, claim, step) for claim in group]
                names = [each.metadata.name for each in volumes]
                result = await work.move(step, repository, {**_task(backup), "claims": group}, names)
                for volume in volumes:
                    if not is_own(volume):
                        raise StepFailed(f"the copy was bound to the existing volume {volume.spec.volume_name}; retry")
            for claim, saved in zip(group, result["claims"], strict=True):
                claim["phase"], claim["snapshot"], claim["bytes"] = COMPLETED, saved["snapshot"], saved["bytes"]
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
        classes = await self._sources.choose_methods(group)
        if any(claim["phase"] == FAILED for claim in group):
            return
        names = {claim["name"] for claim in group}
        for pod in await self._api.pods.list(namespace=namespace):
            if pod.status.phase == "Running" and not is_terminating(pod) and names & set(claims_in(pod)):
                await self._run_command(pod, backup.spec["timeoutSeconds"])
        created = (
            work.ensure(snapshot_of(each, classes[each["name"]]), work.volume_name(each), step, namespace)
            for each in group
            if each["method"] == SNAPSHOT
        )
        for result in await asyncio.gather(*created, return_exceptions=True):
            if isinstance(result, BaseException):
                raise result
        for claim in group:
            claim["phase"] = COPYING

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

    async def _forget(self, backup: Backup, work: Workspace) -> None:
        repository = await self._clients.repository(backup.spec["repository"])
        # Without an ID, no backup has reached the repository.
        if "objects" in backup.status or repository.status.get("id"):
            await work.move("forget", repository, {**_task(backup), "action": "forget"})
        await self._clients.backups.resource.delete(backup.metadata.name, uid=backup.metadata.uid)


def _task(backup: Backup) -> Task:
    return {"action": "backup", "backup": backup.metadata.name, "uid": backup.metadata.uid}
