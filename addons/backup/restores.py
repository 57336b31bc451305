"""The controller of Restores.

    index -> classes -> volumes -> namespaces -> claims -> objects

The volumes are filled as claims in kube-system. Only missing storage classes are created before all data is restored
and verified, so pods never see a part of it, and a damaged repository changes no namespace.
"""

from __future__ import annotations

import copy
from collections.abc import Collection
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
    RESTORE_MANAGER,
    RUNNING,
    SKIPPED,
    SNAPSHOT_ANNOTATION,
    STAGED,
    Claim,
    Objects,
    StepFailed,
    Task,
)
from addons.backup.mover_pod import MoverSettings
from addons.backup.workspace import POLL_S, Waiting, Workspace, new_claim, refusals_as_failures

EXISTS = "exists and is never overwritten; delete it, or restore it under another name"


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
        status = restore.status
        claims = status.get("claims", [])
        match status.get("step"):
            case None:
                status["phase"], status["step"] = RUNNING, "index"
            case "index":
                status["step"] = "classes" if await self._read_index(restore, work) else "volumes"
            case "classes":
                await self._create_objects(restore, work, "StorageClass.storage.k8s.io")
                await self._missing_classes(claims, ())
                status["step"] = "volumes"
            case "volumes":
                if group := plan.next_group(claims, PENDING):
                    await self._stage(restore, work, group)
                else:
                    status["step"] = "namespaces" if await self._missing_namespaces(restore, claims) else "claims"
            case "namespaces":
                await self._create_objects(restore, work, "Namespace")
                status["step"] = "claims"
            case "claims":
                if not await work.delete_pods():
                    raise work.waiting_for("the end of the movers")
                await self._hand_over(restore, work)
                status["step"] = "objects"
            case _:
                if "objects" in status:
                    status["objects"] |= await self._create_objects(restore, work)
                work.finish(*plan.outcome(claims, status.get("objects", {})))
                return
        work.start_step()

    async def _read_index(self, restore: Restore, work: Workspace) -> bool:
        """Choose and check the claims; return whether they need storage classes from the backup."""
        spec, status = restore.spec, restore.status
        repository = await self._clients.repository(spec["repository"])
        index = await work.move("index", repository, {"action": "read-index", "restore": spec})
        claims = plan.claims_to_restore(spec, index["claims"], index.get("namespaces", ()))
        if "objects" in index:
            status["objects"] = index["objects"]
        old = (each["node"] for each in claims if "node" in each)
        nodes = plan.new_nodes(old, await self._api.nodes.list(), spec.get("nodeSelector", {}))
        for claim in claims:
            claim["node"] = nodes.get(claim.get("node", ""), "")
            if claim["phase"] == PENDING and not spec.get("claims"):
                await self._skip_if_present(restore, claim)
        missing = await self._missing_namespaces(restore, claims)
        await self._check_targets(restore, [each for each in claims if _namespace(restore, each) not in missing])
        needs_classes = await self._missing_classes(claims, index.get("storageClasses", ()))
        status["claims"] = claims
        return needs_classes

    async def _create_objects(self, restore: Restore, work: Workspace, kind: str = "") -> Objects:
        repository = await self._clients.repository(restore.spec["repository"])
        snapshot = restore.status["objects"]["snapshot"]
        task: Task = {"action": "restore-objects", "restore": restore.spec, "objects": snapshot}
        if kind:
            task["kind"] = kind
        return (await work.move(restore.status["step"], repository, task))["objects"]

    async def _skip_if_present(self, restore: Restore, claim: Claim) -> None:
        """Skip a claim that exists. That is a failure, unless an earlier restore of the same backup has filled it."""
        with suppress(errors.NotFound):
            found = await self._api.persistentvolumeclaims.get(claim["target"], namespace=_namespace(restore, claim))
            snapshot = restore.status.get("objects", {}).get("snapshot", "")
            if found.metadata.annotations.get(SNAPSHOT_ANNOTATION) == snapshot and found.status.phase == "Bound":
                claim["phase"], claim["message"] = SKIPPED, "an earlier restore created it; its data is unchanged"
            else:
                claim["phase"], claim["message"] = FAILED, f"the claim {EXISTS}"

    async def _missing_classes(self, claims: list[Claim], saved: Collection[str]) -> bool:
        """Return whether the cluster lacks classes of claims. Raises StepFailed if the backup lacks them too."""
        known = {each.metadata.name for each in await self._api.storageclasses.list()}
        missing = [each for each in claims if each["phase"] == PENDING and each.get("storageClassName") not in known]
        for claim in missing:
            if (name := claim.get("storageClassName", "")) not in saved:
                raise StepFailed(
                    f"there is no storage class {name!r} for {claim['namespace']}/{claim['name']}; "
                    "choose one with --storage-class (spec.storageClassName)"
                )
        return bool(missing)

    async def _missing_namespaces(self, restore: Restore, claims: list[Claim]) -> set[str]:
        """Return the namespaces that the restore has to create for claims. A restore of claims alone creates none."""
        if "objects" not in restore.status:
            return set()
        existing = {each.metadata.name for each in await self._api.namespaces.list()}
        return {_namespace(restore, each) for each in claims if each["phase"] in (PENDING, STAGED)} - existing

    async def _check_targets(self, restore: Restore, claims: list[Claim]) -> None:
        """Check that the claims can be created, or that this restore has created them."""
        for claim in claims:
            if claim["phase"] in (PENDING, STAGED) and await self._own_target(restore, claim) is None:
                await self._create_target(_target(restore, claim), dry_run=True)

    async def _own_target(self, restore: Restore, claim: Claim) -> PersistentVolumeClaim | None:
        """Return the claim that this restore has created; None if there is none. Raises StepFailed for another one."""
        namespace = _namespace(restore, claim)
        try:
            found = await self._api.persistentvolumeclaims.get(claim["target"], namespace=namespace)
        except errors.NotFound:
            return None
        if found.metadata.annotations.get(RESTORE_ANNOTATION) != restore.metadata.uid:
            raise StepFailed(f"the claim {namespace}/{claim['target']} {EXISTS}")
        return found

    async def _create_target(self, target: PersistentVolumeClaim, *, dry_run: bool = False) -> None:
        try:
            await self._api.persistentvolumeclaims.create(target, field_manager=RESTORE_MANAGER, dry_run=dry_run)
        except errors.NotFound as error:
            namespace = target.metadata.namespace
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
        claims = [each for each in restore.status.get("claims", ()) if each["phase"] == STAGED]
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
                raise StepFailed(f"the claim {NAMESPACE}/{name} was deleted; run the restore again") from error
            target = _target(restore, claim)
            target.spec.volume_name = staged.spec.volume_name
            # The claim comes first: a volume that is reserved only by name could go to another claim of that name.
            if found is None:
                await self._create_target(target)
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


def _namespace(restore: Restore, claim: Claim) -> str:
    return restore.spec.get("targetNamespace", claim["namespace"])


def _target(restore: Restore, claim: Claim) -> PersistentVolumeClaim:
    target = new_claim(claim)
    target.metadata.namespace, target.metadata.name = _namespace(restore, claim), claim["target"]
    target.metadata.labels.update(claim.get("labels", {}))
    target.metadata.annotations[RESTORE_ANNOTATION] = restore.metadata.uid
    if "objects" in restore.status:
        target.metadata.annotations[SNAPSHOT_ANNOTATION] = restore.status["objects"]["snapshot"]
    return target
