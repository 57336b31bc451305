"""Gives a claim the data of a deleted one (`steer undo`), and purges the data that nodes keep on request."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable

import csi
from steersman import errors
from steersman.controller.controller import Result
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.rules.conditions import is_terminating
from steersman.rules.tenants import RESTORED_FROM
from steersman.rules.volumes.local_volumes import DRIVER, PURGE, TOPOLOGY
from steersman.rules.volumes.persistent_volumes import UNDO_OF, claim_of
from steersman.storage.v1.storage_class_pb2 import StorageClass

from controllers.csi.client import CSIClient
from controllers.csi.driver_node import DriverNode
from controllers.persistent_volume import provision_plan, tenants

MANAGER = "deleted-volume-data-controller"
RECHECK_S = 60.0
_BY_CLAIM_UID, _BY_UNDONE = "uid of the claim", "uid of the deleted claim"


def _undone_by(claim: PersistentVolumeClaim) -> list[str]:
    uid = claim.metadata.annotations.get(UNDO_OF, "")
    return [uid] if uid and not claim.spec.volume_name and not is_terminating(claim) else []


def _without_data(claim: Key, uid: str) -> str:
    """Return the warning for a claim that gets no data. It does not tell whether another tenant's data exists."""
    return (
        f"the data of the deleted claim {uid} is gone: it expired, its space was needed, or it was not kept. "
        "If it was in an earlier namespace of this name, an administrator can annotate this namespace with "
        f"{RESTORED_FROM}=EARLIER_UID. Otherwise restore it from a backup, or start with an empty volume: "
        f"steer annotate pvc {claim.name} -n {claim.namespace} {UNDO_OF}-"
    )


class RecoveryController:
    """Finds the data for claims with the annotation `UNDO_OF`, and reserves a volume with it; one key per claim."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._recorder = manager.recorder
        self._drivers = drivers
        self._claims = manager.informer(PersistentVolumeClaim)
        self._volumes = manager.informer(PersistentVolume)
        self._classes = manager.informer(StorageClass)
        self._nodes = manager.informer(Node)
        self._claims.add_index(_BY_UNDONE, _undone_by)
        self._volumes.add_index(_BY_CLAIM_UID, lambda volume: [volume.spec.claim_ref.uid])
        manager.reconciler(
            PersistentVolumeClaim,
            when=lambda _old, new: new is not None and bool(_undone_by(new)),
            watches={
                **drivers.when_available(self._waiting),
                PersistentVolume: self._waiting_for,
                StorageClass: lambda _old, _new: self._waiting(DRIVER),
            },
            name="volume-recovery",
            queue=WorkQueue(retry_base_s=0.1, retry_limit_s=RECHECK_S),
        )(self.reconcile)

    def _waiting(self, driver: str) -> Iterable[Key]:
        return [key_of(each) for each in self._claims.shared.list() if _undone_by(each)] if driver == DRIVER else []

    def _waiting_for(self, old: PersistentVolume | None, _new: PersistentVolume | None) -> Iterable[Key]:
        return map(key_of, self._claims.shared.by_index(_BY_UNDONE, old.spec.claim_ref.uid)) if old is not None else []

    async def reconcile(self, key: Key) -> Result | None:
        """Reserve the volume of one claim. The binder then binds them.

        Raises:
            ApiError: a node that may have the data did not return it.
        """
        claim = self._claims.get(key)
        if claim is None or not _undone_by(claim) or self._volumes.shared.by_index(_BY_CLAIM_UID, claim.metadata.uid):
            return None
        uid = claim.metadata.annotations[UNDO_OF]
        # Not from a cache, which may still have the earlier namespace of this name.
        tenant = tenants.tenant_of(await self._api.namespaces.get(key.namespace))
        for volume in self._volumes.by_index(_BY_CLAIM_UID, uid):
            if volume.spec.claim_ref.namespace == key.namespace:
                if tenants.owns(tenant, volume):
                    await self._take_over(claim, volume)
                else:
                    self._warn(claim, _without_data(key, uid))
                return Result(requeue_after_s=RECHECK_S)
        storage_class = self._classes.get(Key("", claim.spec.storage_class_name))
        if storage_class is None:
            name = claim.spec.storage_class_name
            self._warn(claim, f"storage class {name!r} not found: create it, and the claim gets the deleted data")
        elif storage_class.provisioner != DRIVER or not await self._recover(claim, storage_class, tenant):
            self._warn(claim, _without_data(key, uid))
        else:
            return None
        return Result(requeue_after_s=RECHECK_S)

    async def _take_over(self, claim: PersistentVolumeClaim, volume: PersistentVolume) -> None:
        """Reserve a volume that was retained. One that is being deleted is recovered when its object is gone."""
        reference = volume.spec.claim_ref
        is_retained = volume.spec.persistent_volume_reclaim_policy == "Retain" and not is_terminating(volume)
        if not is_retained or volume.status.phase != "Released":
            message = f"waiting until volume {volume.metadata.name} of the claim {reference.name} is deleted"
            self._recorder.event(claim, "Normal", "WaitForDeletion", message)
            return
        reference.name, reference.uid, reference.resource_version = claim.metadata.name, claim.metadata.uid, ""
        await self._api.persistentvolumes.update(volume, field_manager=MANAGER)

    async def _recover(self, claim: PersistentVolumeClaim, storage_class: StorageClass, tenant: csi.Tenant) -> bool:
        """Ask all nodes for the data, and create its volume. Return False if none has it."""
        nodes = self._drivers.nodes(DRIVER)
        answers = await asyncio.gather(*(self._ask(node, claim, tenant) for node in nodes))
        for node, answer in zip(nodes, answers, strict=True):
            if isinstance(answer, csi.RecoverResponse):
                made = csi.Volume(volume_id=answer.volume_id, capacity_bytes=answer.capacity_bytes)
                made.accessible_topology.add(segments=node.topology)
                volume = provision_plan.persistent_volume(claim, storage_class, DRIVER, made)
                try:
                    await self._api.persistentvolumes.create(volume, field_manager=MANAGER)
                except errors.AlreadyExists:
                    return True
                self._recorder.event(claim, "Normal", "Recovered", f"recovered the deleted data on node {node.name}")
                return True
        problems = [answer for answer in answers if isinstance(answer, str)]
        # A node keeps the driver's label while the driver restarts.
        labelled = {each.metadata.name for each in self._nodes.shared.list() if TOPOLOGY in each.metadata.labels}
        absent = labelled - {node.name for node in nodes}
        problems += [f"node {name}, which may have it, does not run {DRIVER}" for name in sorted(absent)]
        if problems:
            message = f"cannot recover the deleted data yet, retrying: {'; '.join(problems[:3])}"
            self._warn(claim, message)
            raise errors.FailedPrecondition(message)
        return False

    async def _ask(
        self, node: DriverNode, claim: PersistentVolumeClaim, tenant: csi.Tenant
    ) -> csi.RecoverResponse | str | None:
        """Return the recovered volume, or why the node cannot tell; None: it does not have the data."""
        if not node.is_ready:
            return f"node {node.name}, which may have it, is not ready"
        request = csi.RecoverRequest(
            origin=csi.Origin(namespace=claim.metadata.namespace, uid=claim.metadata.annotations[UNDO_OF]),
            name=provision_plan.volume_name(claim),
            required_bytes=claim_of(claim).size,
            is_block=claim.spec.volume_mode == "Block",
            tenant=tenant,
        )
        try:
            return await self._drivers.call(node, "DeletedVolumes/Recover", request, csi.RecoverResponse)
        except errors.Unsupported:
            return None
        except errors.NotFound as error:
            # The node agent has the same code for a driver that is starting.
            return f"node {node.name}: {error.message}" if DRIVER in error.message else None
        except errors.ApiError as error:
            return f"node {node.name}: {error.message}"

    def _warn(self, claim: PersistentVolumeClaim, message: str) -> None:
        self._recorder.event(claim, "Warning", "ProvisioningFailed", message)


class PurgeController:
    """Carries out the annotation `PURGE` of nodes, and then removes it; one key per node."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._recorder = manager.recorder
        self._drivers = drivers
        self._nodes = manager.informer(Node)
        manager.reconciler(
            Node,
            when=lambda _old, new: new is not None and PURGE in new.metadata.annotations,
            name="deleted-volume-purge",
            queue=WorkQueue(retry_base_s=0.1, retry_limit_s=RECHECK_S),
        )(self.reconcile)

    async def reconcile(self, key: Key) -> None:
        """Purge the data that one node keeps.

        Raises:
            ApiError: the driver did not respond.
        """
        found = self._nodes.get(key)
        if found is None or PURGE not in found.metadata.annotations:
            return
        wanted = found.metadata.annotations[PURGE]
        node = self._drivers.node(DRIVER, key.name)
        namespace, _, name = wanted.partition("/")
        if not namespace or node is None:
            reason = f"the node does not run {DRIVER}" if namespace else "expected *, NAMESPACE or NAMESPACE/CLAIM"
            self._recorder.event(found, "Warning", "PurgeFailed", f"cannot purge {wanted!r}: {reason}")
        else:
            request = csi.PurgeRequest(namespace="" if namespace == "*" else namespace, name=name)
            answer = await self._drivers.call(node, "DeletedVolumes/Purge", request, csi.PurgeResponse)
            self._recorder.event(found, "Normal", "Purged", f"purged {answer.volumes} deleted volumes of {wanted}")

        def finish(current: Node) -> None:
            if current.metadata.annotations.get(PURGE) == wanted:
                del current.metadata.annotations[PURGE]

        await self._api.nodes.modify(key.name, finish, field_manager=MANAGER)
