"""Takes and deletes the snapshots of VolumeSnapshotContents through CSI drivers."""

from __future__ import annotations

import json
from collections.abc import Iterable

import csi
import structlog
from steersman import errors
from steersman.clock import to_timestamp
from steersman.controller import finalizers
from steersman.controller.controller import Result
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.controller.status import write_status
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.rules.conditions import is_terminating
from steersman.rules.volumes.local_volumes import DRIVER, TEMPORARY
from steersman.snapshot.v1.volume_snapshot_class_pb2 import VolumeSnapshotClass
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent, VolumeSnapshotContentStatus

from controllers.csi import parameters
from controllers.csi.client import WORKERS, CSIClient
from controllers.csi.driver_node import DriverNode, affinity_terms, pick
from controllers.csi.parameters import ParameterError
from controllers.volume_snapshot import plan as planning
from controllers.volume_snapshot.plan import BEING_CREATED, CONTENT_FINALIZER, TOPOLOGY

log = structlog.get_logger(__name__)

MANAGER = "csi-snapshotter"
_RPC = csi.ControllerServiceCapability.RPC
_BY_DRIVER, _BY_HANDLE = "driver", "volume handle"
# Drivers that copy the data somewhere report the end of that when they are asked again.
UPLOAD_POLL_S = 2.0


def _driver_of(content: VolumeSnapshotContent) -> list[str]:
    return [content.spec.driver]


def _handle_of(volume: PersistentVolume) -> list[str]:
    source = volume.spec.persistent_volume_source.csi
    return [f"{source.driver} {source.volume_handle}"] if source.driver else []


def _is_changed(old: VolumeSnapshotContent | None, new: VolumeSnapshotContent | None) -> bool:
    """Return whether there is something new to do. Our own errors in the status must not cut the retry delay short."""
    return old is None or new is None or is_terminating(old) != is_terminating(new)


class Snapshotter:
    """Calls drivers for snapshots; one key per VolumeSnapshotContent."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._drivers = drivers
        self._contents = manager.informer(VolumeSnapshotContent)
        self._classes = manager.informer(VolumeSnapshotClass)
        self._volumes = manager.informer(PersistentVolume)
        self._contents.add_index(_BY_DRIVER, _driver_of)
        self._volumes.add_index(_BY_HANDLE, _handle_of)
        manager.reconciler(
            VolumeSnapshotContent,
            when=_is_changed,
            watches=drivers.when_available(self._waiting_for),
            name="volume-snapshotter",
            workers=WORKERS,
            queue=WorkQueue(retry_base_s=0.1, retry_limit_s=60.0),
        )(self.reconcile)

    def _waiting_for(self, driver: str) -> Iterable[Key]:
        return map(key_of, self._contents.shared.by_index(_BY_DRIVER, driver))

    async def reconcile(self, key: Key) -> Result | None:
        """Take or delete a snapshot.

        Raises:
            ApiError: the driver failed.
        """
        content = self._contents.get(key)
        if content is None:
            return None
        is_deleted = is_terminating(content)
        if is_deleted and not finalizers.has(content, CONTENT_FINALIZER):
            return None
        if not is_deleted and content.status.ready_to_use:
            return None
        if not await self._drivers.can(content.spec.driver, _RPC.CREATE_DELETE_SNAPSHOT):
            # A driver with sidecars of its own, or none on any node yet.
            return None
        try:
            if is_deleted:
                await self._delete(content)
                return None
            return await self._take(content)
        except (errors.ApiError, ParameterError) as error:
            if isinstance(error, errors.Conflict):
                raise
            message = error.message if isinstance(error, errors.ApiError) else str(error)
            status = VolumeSnapshotContentStatus()
            status.CopyFrom(content.status)
            status.error.message = message
            status.error.time.CopyFrom(to_timestamp(self._clock.now(), whole_seconds=True))
            await self._write(content, status)
            raise errors.FailedPrecondition(f"snapshot {key.name}: {message}") from error

    async def _write(self, content: VolumeSnapshotContent, status: VolumeSnapshotContentStatus) -> None:
        await write_status(self._api.volumesnapshotcontents, content, status, field_manager=MANAGER, any_version=True)

    async def _take(self, content: VolumeSnapshotContent) -> Result | None:
        """Take the snapshot, or ask whether it is complete."""
        if content.spec.source.HasField("snapshot_handle"):
            handle = content.spec.source.snapshot_handle
            await self._write(content, VolumeSnapshotContentStatus(snapshot_handle=handle, ready_to_use=True))
            return None
        node = self._node(content)
        if BEING_CREATED not in content.metadata.annotations:
            content.metadata.annotations[BEING_CREATED] = "yes"
            topology = planning.topology_of(node, self._drivers.nodes(node.driver))
            if topology:
                content.metadata.annotations[TOPOLOGY] = json.dumps(dict(topology), sort_keys=True)
            content = await self._api.volumesnapshotcontents.update(content, field_manager=MANAGER)
        made = await self._create(content, node)
        status = VolumeSnapshotContentStatus(
            snapshot_handle=made.snapshot_id,
            creation_time=made.creation_time.ToNanoseconds(),
            restore_size=made.size_bytes,
            ready_to_use=made.ready_to_use,
        )
        await self._write(content, status)
        log.info("snapshot taken", content=content.metadata.name, is_ready=made.ready_to_use)
        return None if made.ready_to_use else Result(requeue_after_s=UPLOAD_POLL_S)

    def _node(self, content: VolumeSnapshotContent) -> DriverNode:
        """Return a node whose driver reaches the snapshot or its volume.

        Raises:
            Unavailable: none is ready.
        """
        driver, terms = content.spec.driver, planning.terms_of(content)
        if terms is None:
            handle = f"{driver} {content.spec.source.volume_handle}"
            terms = next((affinity_terms(each) for each in self._volumes.shared.by_index(_BY_HANDLE, handle)), None)
        node = pick(self._drivers.nodes(driver), terms)
        if node is None:
            raise errors.Unavailable(f"no ready node with driver {driver} reaches the volume")
        return node

    async def _create(self, content: VolumeSnapshotContent, node: DriverNode) -> csi.Snapshot:
        """Call the driver. It knows the snapshot by its name, so that repeated calls take only one."""
        name = content.spec.volume_snapshot_class_name
        chosen = self._classes.shared.get(Key("", name)) if name else None
        given = dict(chosen.parameters) if chosen is not None else {}
        if node.driver == DRIVER and planning.is_temporary(content):
            given[TEMPORARY] = "true"
        secret = planning.secret_of_class(chosen, content) if chosen is not None else None
        request = csi.CreateSnapshotRequest(
            source_volume_id=content.spec.source.volume_handle,
            name=planning.name_at_driver(content),
            parameters=parameters.for_driver(given),
            secrets=await self._drivers.secrets(secret),
        )
        answer = await self._drivers.call(node, "Controller/CreateSnapshot", request, csi.CreateSnapshotResponse)
        return answer.snapshot

    async def _delete(self, content: VolumeSnapshotContent) -> None:
        """Delete the snapshot if the policy says so, then remove the finalizer."""
        handle = content.status.snapshot_handle
        if content.spec.deletion_policy == "Delete" and (handle or BEING_CREATED in content.metadata.annotations):
            node = self._node(content)
            if not handle:
                try:
                    handle = (await self._create(content, node)).snapshot_id
                except (errors.NotFound, errors.Invalid):
                    # Its volume is gone, and it was never taken.
                    handle = ""
            if handle:
                secrets = await self._drivers.secrets(planning.deletion_secret(content))
                request = csi.DeleteSnapshotRequest(snapshot_id=handle, secrets=secrets)
                await self._drivers.call(node, "Controller/DeleteSnapshot", request, csi.DeleteSnapshotResponse)
        await finalizers.remove(self._api.volumesnapshotcontents, content, CONTENT_FINALIZER)
        log.info("snapshot deleted", content=content.metadata.name, policy=content.spec.deletion_policy)
