"""The controller of Restores.

    read the index -> check the targets -> fill claims in kube-system -> create the claims, and hand them the volumes

No claim appears in the target namespace before all data is restored and verified, so pods never see a part of it.
"""

from __future__ import annotations

import copy
from contextlib import suppress

from steersman import errors
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim
from steersman.rules.conditions import is_terminating

from addons.backup import plan
from addons.backup.custom_objects import CustomClients, Restore
from addons.backup.model import (
    COMPLETED,
    FAILED,
    FINISHED,
    NAMESPACE,
    PENDING,
    RESTORE_ANNOTATION,
    RUNNING,
    STAGED,
    Claim,
    StepFailed,
)
from addons.backup.mover_pod import MoverSettings
from addons.backup.workspace import POLL_S, Waiting, Workspace, new_claim, refusals_as_failures


class RestoreController:
    """Reconciles Restores."""

    def __init__(self, api: Api, clients: CustomClients, settings: MoverSettings, clock: Clock) -> None:
        self._api, self._clients, self._settings, self._clock = api, clients, settings, clock

    async def reconcile(self, key: Key) -> Result | None:
        """Make the next step of a restore."""
        restore = await self._clients.restores.find(key.name)
        if restore is None or is_terminating(restore):
            return None
        work = Workspace(self._api, self._settings, restore, self._clock.now())
        status, before = restore.status, copy.deepcopy(restore.status)
        if status.get("phase") in FINISHED:
            await work.delete_pods()
            await work.delete_volumes()
            return None
        try:
            with refusals_as_failures():
                await self._advance(restore, work)
        except Waiting as waiting:
            status["message"] = str(waiting)
        except StepFailed as error:
            work.finish(FAILED, str(error))
        if status != before:
            await self._clients.restores.write_status(restore)
        return Result(requeue_after_s=POLL_S)

    async def _advance(self, restore: Restore, work: Workspace) -> None:
        spec, status = restore.spec, restore.status
        if "phase" not in status:
            status["phase"] = RUNNING
        elif not status.get("claims"):
            repository = await self._clients.repository(spec["repository"])
            index = await work.move("index", repository, {"action": "read-index", "backup": spec["backup"]})
            claims = plan.claims_to_restore(spec, index["claims"])
            await self._check_classes(claims)
            await self._check_targets(restore, claims)
            status["claims"] = claims
        elif group := plan.next_group(status["claims"], PENDING):
            await self._stage(restore, work, group)
        else:
            if not await work.delete_pods():
                raise work.waiting_for("the end of the movers")
            await self._hand_over(restore, work)
            work.finish(COMPLETED)
            return
        work.start_step()

    async def _check_classes(self, claims: list[Claim]) -> None:
        known = {each.metadata.name for each in await self._api.storageclasses.list()}
        for claim in claims:
            if (name := claim.get("storageClassName", "")) not in known:
                raise StepFailed(f"there is no storage class {name!r} for {claim['name']}; set spec.storageClassName")

    async def _check_targets(self, restore: Restore, claims: list[Claim]) -> None:
        """Check that the claims can be created, or that this restore has created them."""
        for claim in claims:
            if await self._own_target(restore, claim) is None:
                await self._create_target(restore, _target(restore, claim), dry_run=True)

    async def _own_target(self, restore: Restore, claim: Claim) -> PersistentVolumeClaim | None:
        """Return the claim that this restore has created; None if there is none. Raises StepFailed for another one."""
        namespace = _namespace(restore)
        try:
            found = await self._api.persistentvolumeclaims.get(claim["target"], namespace=namespace)
        except errors.NotFound:
            return None
        if found.metadata.annotations.get(RESTORE_ANNOTATION) != restore.metadata.uid:
            raise StepFailed(
                f"the claim {namespace}/{claim['target']} exists and is never overwritten; "
                "delete it, or set a target in spec.claims"
            )
        return found

    async def _create_target(self, restore: Restore, target: PersistentVolumeClaim, *, dry_run: bool = False) -> None:
        try:
            await self._api.persistentvolumeclaims.create(target, dry_run=dry_run)
        except errors.NotFound as error:
            namespace = _namespace(restore)
            raise StepFailed(f"there is no namespace {namespace}; steer create namespace {namespace}") from error

    async def _stage(self, restore: Restore, work: Workspace, group: list[Claim]) -> None:
        """Fill the volumes of a group. One pod mounts all, so they end up on a node where their pod can run."""
        step = f"group-{group[0]['group']}"
        await work.delete_pods(except_step=step)
        repository = await self._clients.repository(restore.spec["repository"])
        names = [work.volume_name(claim) for claim in group]
        for claim, name in zip(group, names, strict=True):
            await work.ensure(new_claim(claim), name, step)
        await work.move(
            step, repository, {"action": "restore", "claims": group}, names, restore.spec.get("nodeSelector")
        )
        for claim in group:
            claim["phase"] = STAGED

    async def _hand_over(self, restore: Restore, work: Workspace) -> None:
        claims = restore.status["claims"]
        await self._check_targets(restore, claims)
        for claim in claims:
            found = await self._own_target(restore, claim)
            if found is not None and found.status.phase == "Bound":
                claim["phase"] = COMPLETED
                continue
            name = work.volume_name(claim)
            try:
                staged = await self._api.persistentvolumeclaims.get(name, namespace=NAMESPACE)
            except errors.NotFound as error:
                raise StepFailed(f"the claim {NAMESPACE}/{name} was deleted; create the Restore again") from error
            target = _target(restore, claim)
            target.spec.volume_name = staged.spec.volume_name
            # The claim comes first: a volume that is reserved only by name could go to another claim of that name.
            if found is None:
                await self._create_target(restore, target)
            await self._reserve(staged, target)
        if waiting := [claim["target"] for claim in claims if claim["phase"] != COMPLETED]:
            raise work.waiting_for(f"the binding of {', '.join(waiting)}")

    async def _reserve(self, staged: PersistentVolumeClaim, target: PersistentVolumeClaim) -> None:
        """Move a volume between claims in one write. It is never Released, so its reclaim policy does not apply."""

        def change(volume: PersistentVolume) -> None:
            reference = volume.spec.claim_ref
            if reference.uid == staged.metadata.uid:
                reference.Clear()
                reference.api_version, reference.kind = "v1", "PersistentVolumeClaim"
                reference.namespace, reference.name = target.metadata.namespace, target.metadata.name

        with suppress(errors.NotFound):
            await self._api.persistentvolumes.modify(staged.spec.volume_name, change)


def _namespace(restore: Restore) -> str:
    return restore.spec.get("targetNamespace", restore.spec["namespace"])


def _target(restore: Restore, claim: Claim) -> PersistentVolumeClaim:
    target = new_claim(claim)
    target.metadata.namespace, target.metadata.name = _namespace(restore), claim["target"]
    target.metadata.labels.update(claim.get("labels", {}))
    target.metadata.annotations[RESTORE_ANNOTATION] = restore.metadata.uid
    return target
