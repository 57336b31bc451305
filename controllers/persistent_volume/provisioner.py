"""Makes volumes for claims through CSI drivers, and deletes the storage of released volumes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress

import csi
import grpc
import structlog
from steersman import errors
from steersman.controller import finalizers
from steersman.controller.controller import Result
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.rules.conditions import is_terminating
from steersman.rules.volumes.local_volumes import DRIVER
from steersman.rules.volumes.persistent_volumes import PROVISIONED_BY, PROVISIONER, SELECTED_NODE, UNDO_OF, class_of
from steersman.rules.volumes.volume_moves import status_of
from steersman.snapshot.v1.volume_snapshot_pb2 import VolumeSnapshot
from steersman.storage.v1.storage_class_pb2 import StorageClass
from steersman.storage.v1.volume_attachment_pb2 import VolumeAttachment
from steersman.storage.v1.volume_attributes_class_pb2 import VolumeAttributesClass

from controllers.csi import parameters
from controllers.csi.client import WORKERS, CSIClient
from controllers.csi.driver_node import DriverNode, affinity_terms, pick
from controllers.persistent_volume import provision_plan as planning
from controllers.persistent_volume import retention
from controllers.persistent_volume.data_source import DataSources, snapshot_source
from controllers.persistent_volume.provision_plan import ProvisioningError, Source

log = structlog.get_logger(__name__)

MANAGER = "volume-provisioner"
# After these the driver may still be at work, and only the same request tells how it ends.
_UNDECIDED = frozenset(
    {
        grpc.StatusCode.CANCELLED,
        grpc.StatusCode.DEADLINE_EXCEEDED,
        grpc.StatusCode.UNAVAILABLE,
        grpc.StatusCode.ABORTED,
        grpc.StatusCode.INTERNAL,
        grpc.StatusCode.UNKNOWN,
    }
)
_RPC = csi.ControllerServiceCapability.RPC
BY_VOLUME = "attached volume"
_BY_SNAPSHOT = "snapshot"
_BY_PROVISIONER, _TO_DELETE = "requested provisioner", "driver of storage to delete"


def _provisioner_of(claim: PersistentVolumeClaim) -> list[str]:
    provisioner = claim.metadata.annotations.get(PROVISIONER, "")
    return [provisioner] if provisioner and not claim.spec.volume_name else []


def _is_requested_anew(old: PersistentVolumeClaim | None, new: PersistentVolumeClaim | None) -> bool:
    """Return whether a change may let a request succeed. The node that we set ourselves after a failure does not."""
    if old is None or new is None or old.spec != new.spec:
        return True
    before, after = old.metadata.annotations, new.metadata.annotations
    is_scheduled = SELECTED_NODE in after and SELECTED_NODE not in before
    return is_scheduled or any(before.get(each) != after.get(each) for each in (PROVISIONER, UNDO_OF))


def attached_volume(attachment: VolumeAttachment) -> list[str]:
    """Index VolumeAttachments by their PersistentVolume."""
    return [attachment.spec.source.persistent_volume_name]


def _deleter_of(volume: PersistentVolume) -> list[str]:
    return [volume.metadata.annotations.get(PROVISIONED_BY, "")] if planning.is_storage_to_delete(volume) else []


class VolumeProvisioner:
    """Provisions and deletes volumes; one key for each claim and volume."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._recorder = manager.recorder
        self._drivers = drivers
        self._claims = manager.informer(PersistentVolumeClaim)
        self._volumes = manager.informer(PersistentVolume)
        self._classes = manager.informer(StorageClass)
        self._attachments = manager.informer(VolumeAttachment)
        self._attributes_classes = manager.informer(VolumeAttributesClass)
        self._claims.add_index(_BY_PROVISIONER, _provisioner_of)
        self._attachments.add_index(BY_VOLUME, attached_volume)
        self._volumes.add_index(_TO_DELETE, _deleter_of)
        self._claims.add_index(_BY_SNAPSHOT, snapshot_source)
        self._sources = DataSources(manager)
        # Claims with a request that may have succeeded. Their volume is made, and deleted, even if they are gone.
        self._undecided: dict[Key, PersistentVolumeClaim] = {}
        manager.reconciler(
            PersistentVolumeClaim,
            watches={**drivers.when_available(self._waiting_for), VolumeSnapshot: self._restored_from},
            when=_is_requested_anew,
            name="volume-provisioner",
            workers=WORKERS,
            queue=WorkQueue(retry_base_s=0.1, retry_limit_s=60.0),
        )(self.provision)
        manager.reconciler(
            PersistentVolume,
            watches={
                **drivers.when_available(self._released_of),
                VolumeAttachment: lambda old, new: [Key("", attached_volume(old)[0])] if new is None else [],
            },
            name="volume-deleter",
            workers=WORKERS,
            queue=WorkQueue(retry_base_s=0.1, retry_limit_s=60.0),
        )(self.delete)

    def _waiting_for(self, driver: str) -> Iterable[Key]:
        return map(key_of, self._claims.shared.by_index(_BY_PROVISIONER, driver))

    def _restored_from(self, _old: VolumeSnapshot | None, new: VolumeSnapshot | None) -> Iterable[Key]:
        """Return the claims that wait for a snapshot to be ready."""
        if new is None or not new.status.ready_to_use:
            return []
        name = f"{new.metadata.namespace}/{new.metadata.name}"
        return map(key_of, self._claims.shared.by_index(_BY_SNAPSHOT, name))

    def _released_of(self, driver: str) -> Iterable[Key]:
        return map(key_of, self._volumes.shared.by_index(_TO_DELETE, driver))

    async def provision(self, key: Key) -> Result | None:
        """Make the volume of a claim. Idempotent, since the driver knows the volume by the claim's uid.

        Raises:
            ApiError: the driver failed.
        """
        live, pending = self._claims.get(key), self._undecided.get(key)
        is_same = live is not None and pending is not None and live.metadata.uid == pending.metadata.uid
        claim = live if pending is None or is_same else pending
        if claim is None:
            return None
        driver = claim.metadata.annotations.get(PROVISIONER, "")
        storage_class = self._classes.get(Key("", claim.spec.storage_class_name))
        is_wanted = key in self._undecided or not (is_terminating(claim) or claim.metadata.annotations.get(UNDO_OF))
        if claim.spec.volume_name or self._volumes.shared.get(Key("", planning.volume_name(claim))) is not None:
            self._undecided.pop(key, None)
        elif is_wanted and storage_class is not None:
            is_selected = SELECTED_NODE in claim.metadata.annotations or not class_of(storage_class).delayed
            if is_selected and driver == storage_class.provisioner:
                await self._provision(key, claim, storage_class)
            elif not is_selected and claim.spec.HasField("data_source_ref"):
                await self._select_node_of_source(claim, storage_class)
        # A claim with the same name may have replaced a deleted one.
        return Result(requeue_after_s=0) if live is not None and claim is not live else None

    async def _provision(self, key: Key, claim: PersistentVolumeClaim, storage_class: StorageClass) -> None:
        if not await self._drivers.can(storage_class.provisioner, _RPC.CREATE_DELETE_VOLUME):
            return
        try:
            source = self._sources.find(claim, storage_class.provisioner)
            node = await self._select_node(claim, storage_class, source)
            await self._create(key, claim, storage_class, node, source)
        except (ProvisioningError, parameters.ParameterError, errors.ApiError) as error:
            if isinstance(error, errors.Conflict) and key not in self._undecided:
                raise
            reason = error.message if isinstance(error, errors.ApiError) else str(error)
            message = f'failed to provision volume with StorageClass "{storage_class.metadata.name}": {reason}'
            self._recorder.event(claim, "Warning", "ProvisioningFailed", message)
            raise errors.FailedPrecondition(message) from error

    async def _select_node_of_source(self, claim: PersistentVolumeClaim, storage_class: StorageClass) -> None:
        """Select a node that reaches the data source. The scheduler does not know where that is, and might not."""
        try:
            source = self._sources.find(claim, storage_class.provisioner)
        except ProvisioningError as error:
            self._recorder.event(claim, "Warning", "ProvisioningFailed", str(error))
            raise errors.FailedPrecondition(str(error)) from error
        nodes = self._drivers.nodes(storage_class.provisioner)
        found = planning.candidates(nodes, class_of(storage_class), source, claim)
        if source is not None and source.terms is not None and found:
            await self._set_node(claim, found[0].name)

    async def _select_node(
        self, claim: PersistentVolumeClaim, storage_class: StorageClass, source: Source | None
    ) -> DriverNode:
        """Return the node whose driver makes the volume.

        Raises:
            ProvisioningError: no ready node can make it.
        """
        driver, value = storage_class.provisioner, class_of(storage_class)
        selected = claim.metadata.annotations.get(SELECTED_NODE, "")
        found = planning.candidates(self._drivers.nodes(driver), value, source, claim)
        if selected:
            node = next((each for each in found if each.name == selected), None)
            if node is not None:
                return node
            if key_of(claim) in self._undecided and self._drivers.node(driver, selected) is not None:
                raise ProvisioningError(f"node {selected}, which may have made the volume, is not ready")
            if value.delayed and found and not found[0].topology:
                # The volume is not bound to a node, so any driver can make it.
                return found[0]
            if value.delayed:
                await self._set_node(claim, "")
                raise ProvisioningError(f"node {selected} does not suit the class or the data source, or is not ready")
        if not found:
            raise ProvisioningError(f"no ready node that suits the class and the data source runs driver {driver}")
        if found[0].topology:
            # Written down before the first request, so that a repeated one reaches the same driver.
            await self._set_node(claim, found[0].name)
        return found[0]

    async def _set_node(self, claim: PersistentVolumeClaim, name: str) -> None:
        """Set the node that makes a claim's volume. If it is empty, the scheduler chooses another one."""
        log.info("node selected" if name else "node rejected", claim=str(key_of(claim)), node=name or None)

        def change(found: PersistentVolumeClaim) -> None:
            if found.metadata.uid == claim.metadata.uid:
                found.metadata.annotations.pop(SELECTED_NODE, None)
                if name:
                    found.metadata.annotations[SELECTED_NODE] = name

        try:
            await self._api.persistentvolumeclaims.modify(
                claim.metadata.name, change, namespace=claim.metadata.namespace, field_manager=MANAGER
            )
        except errors.NotFound:
            return

    async def _create(
        self,
        key: Key,
        claim: PersistentVolumeClaim,
        storage_class: StorageClass,
        node: DriverNode,
        source: Source | None,
    ) -> None:
        """Call the driver and create the volume's object.

        Raises:
            ApiError: the driver or the apiserver failed.
            ProvisioningError: the request cannot be made.
        """
        secret = parameters.secret_reference(
            storage_class.parameters, parameters.PROVISIONER, planning.variables(claim)
        )
        capabilities = await self._drivers.capabilities(node)
        request = planning.create_request(
            claim,
            storage_class,
            node,
            source,
            capabilities,
            await self._drivers.secrets(secret),
        )
        request.mutable_parameters.update(self._attributes(claim, node.driver))
        if request.mutable_parameters and _RPC.MODIFY_VOLUME not in capabilities:
            raise ProvisioningError(f"driver {node.driver} has no VolumeAttributesClasses")
        self._undecided[key] = claim
        try:
            answer = await self._drivers.call(node, "Controller/CreateVolume", request, csi.CreateVolumeResponse)
        except errors.ApiError as error:
            if error.code not in _UNDECIDED:
                del self._undecided[key]
            if isinstance(error, errors.Exhausted) and node.topology:
                value = class_of(storage_class)
                others = planning.candidates(self._drivers.nodes(node.driver), value, source, claim)
                await self._set_node(claim, "" if value.delayed else planning.after(others, node).name)
            raise
        volume = planning.persistent_volume(claim, storage_class, storage_class.provisioner, answer.volume)
        try:
            planning.check_response(request, answer.volume)
            await self._api.persistentvolumes.create(volume, field_manager=MANAGER)
        except errors.AlreadyExists:
            log.debug("volume exists already", volume=volume.metadata.name)
        except (errors.Invalid, ProvisioningError):
            # No later attempt would have another result.
            doomed = csi.DeleteVolumeRequest(volume_id=answer.volume.volume_id, secrets=request.secrets)
            await self._drivers.call(node, "Controller/DeleteVolume", doomed, csi.DeleteVolumeResponse)
            self._undecided.pop(key, None)
            raise
        self._undecided.pop(key, None)
        self._recorder.event(
            claim, "Normal", "ProvisioningSucceeded", f"Successfully provisioned volume {volume.metadata.name}"
        )

    def _attributes(self, claim: PersistentVolumeClaim, driver: str) -> Mapping[str, str]:
        """Return the parameters of a claim's VolumeAttributesClass.

        Raises:
            ProvisioningError: it does not exist, or is for another driver.
        """
        name = claim.spec.volume_attributes_class_name
        if not name:
            return {}
        found = self._attributes_classes.shared.get(Key("", name))
        if found is None or found.driver_name != driver:
            raise ProvisioningError(f'volumeattributesclass "{name}" does not exist, or is not for driver {driver}')
        return dict(found.parameters)

    async def delete(self, key: Key) -> None:
        """Delete the storage of a released volume, then its object.

        Raises:
            ApiError: the driver failed.
        """
        volume = self._volumes.get(key)
        # A move ends first, and decides which node has the data.
        if volume is None or status_of(volume) is not None:
            return
        driver = volume.metadata.annotations.get(PROVISIONED_BY, "")
        source = volume.spec.persistent_volume_source.csi
        if not driver or source.driver != driver:
            return
        if not planning.is_storage_to_delete(volume):
            if is_terminating(volume) and volume.spec.persistent_volume_reclaim_policy != "Delete":
                await finalizers.remove(self._api.persistentvolumes, volume, planning.FINALIZER)
            return
        if not await self._drivers.can(driver, _RPC.CREATE_DELETE_VOLUME):
            return
        try:
            await self._delete_storage(volume)
        except errors.ApiError as error:
            self._recorder.event(volume, "Warning", "VolumeFailedDelete", error.message)
            raise
        try:
            await self._api.persistentvolumes.delete(key.name, uid=volume.metadata.uid)
        except errors.NotFound:
            return
        await finalizers.remove(self._api.persistentvolumes, volume, planning.FINALIZER)
        log.info("volume deleted", volume=key.name)

    async def _delete_storage(self, volume: PersistentVolume) -> None:
        source = volume.spec.persistent_volume_source.csi
        attached = self._attachments.shared.by_index(BY_VOLUME, volume.metadata.name)
        if attached:
            raise errors.FailedPrecondition(f"the volume is still attached to node {attached[0].spec.node_name}")
        node = pick(self._drivers.nodes(source.driver), affinity_terms(volume))
        if node is None:
            raise errors.FailedPrecondition(
                f"no ready node with driver {source.driver} reaches the volume. If its node is gone for good, remove "
                f"the finalizer {planning.FINALIZER} and delete the volume"
            )
        if source.driver == DRIVER:
            # A node of an earlier release keeps nothing.
            with suppress(errors.Unsupported):
                await self._keep(volume, node)
                return
        request = csi.DeleteVolumeRequest(
            volume_id=source.volume_handle,
            secrets=await self._drivers.secrets(planning.deletion_secret(volume)),
        )
        await self._drivers.call(node, "Controller/DeleteVolume", request, csi.DeleteVolumeResponse)

    async def _keep(self, volume: PersistentVolume, node: DriverNode) -> None:
        """Delete a local volume, whose node keeps the data for a while."""
        request, warning = retention.keep_request(volume, self._classes.get(Key("", volume.spec.storage_class_name)))
        if warning:
            self._recorder.event(volume, "Warning", "InvalidAnnotation", warning)
        await self._drivers.call(node, "DeletedVolumes/Keep", request, csi.KeepResponse)
