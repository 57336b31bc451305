"""Lets the temporary snapshots and copies of backups go without their node, and frees their space when it returns."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

import csi
import structlog
from steersman import errors
from steersman.controller import finalizers
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.rules.conditions import is_terminating
from steersman.rules.pods.node_affinity import NAME_FIELD, NodeTerm
from steersman.rules.volumes.local_volumes import DRIVER, KEEP_HOURS, is_temporary_id, temporary_id
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent
from steersman.storage.v1.csi_node_pb2 import CSINode

from controllers.csi.client import CSIClient
from controllers.csi.driver_node import affinity_terms, is_reachable
from controllers.persistent_volume import provision_plan
from controllers.persistent_volume.missing_data import ready_again
from controllers.volume_snapshot import plan as snapshot_plan

log = structlog.get_logger(__name__)

RECHECK_S = 10.0


def _is_deleted_snapshot(content: VolumeSnapshotContent) -> bool:
    return content.spec.driver == DRIVER and snapshot_plan.is_temporary(content) and is_terminating(content)


def _is_released_copy(volume: PersistentVolume) -> bool:
    source = volume.spec.persistent_volume_source.csi
    is_copy = source.driver == DRIVER and source.read_only and volume.metadata.annotations.get(KEEP_HOURS) == "0"
    return is_copy and provision_plan.is_storage_to_delete(volume)


class TemporaryDataController:
    """Acts where the snapshotter and the provisioner cannot; one key per content, volume and CSINode."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._drivers = drivers
        self._nodes = manager.informer(Node)
        self._claims = manager.informer(PersistentVolumeClaim)
        self._volumes = manager.informer(PersistentVolume)
        self._contents = manager.informer(VolumeSnapshotContent)
        manager.reconciler(VolumeSnapshotContent, name="temporary-snapshots")(self.release_content)
        manager.reconciler(PersistentVolume, name="temporary-volumes")(self.release_volume)
        manager.reconciler(CSINode, watches={Node: ready_again}, name="temporary-data")(self.delete_orphans)

    async def release_content(self, key: Key) -> Result | None:
        """Remove the finalizer of a deleted temporary snapshot whose node is lost."""
        content = self._contents.get(key)
        if content is None or not _is_deleted_snapshot(content):
            return None
        if self._waits_for_node(snapshot_plan.terms_of(content) or (), content.status.snapshot_handle):
            return Result(requeue_after_s=RECHECK_S)
        await finalizers.remove(self._api.volumesnapshotcontents, content, snapshot_plan.CONTENT_FINALIZER)
        return None

    async def release_volume(self, key: Key) -> Result | None:
        """Delete the object of a released copy whose node is lost."""
        volume = self._volumes.get(key)
        if volume is None or not _is_released_copy(volume):
            return None
        if self._waits_for_node(affinity_terms(volume) or (), volume.spec.persistent_volume_source.csi.volume_handle):
            return Result(requeue_after_s=RECHECK_S)
        with suppress(errors.NotFound):
            await self._api.persistentvolumes.delete(key.name, uid=volume.metadata.uid)
            await finalizers.remove(self._api.persistentvolumes, volume, provision_plan.FINALIZER)
        return None

    def _waits_for_node(self, terms: Iterable[NodeTerm], handle: str) -> bool:
        nodes = [
            node
            for term in terms
            for node in self._nodes.shared.list()
            if term.matches(node.metadata.labels, {NAME_FIELD: node.metadata.name})
        ]
        # A driver of an earlier release gives ordinary IDs. Only the object leads to such data.
        return bool(nodes) if handle and not is_temporary_id(handle) else any(map(is_reachable, nodes))

    async def delete_orphans(self, key: Key) -> Result | None:
        """Delete the temporary data of a node that has no object.

        Raises:
            ApiError: the driver did not respond, or a copy is still mounted.
        """
        node = self._drivers.node(DRIVER, key.name)
        if node is None or not node.is_ready:
            return None
        call = self._drivers.call
        taken = await call(node, "Controller/ListSnapshots", csi.ListSnapshotsRequest(), csi.ListSnapshotsResponse)
        made = await call(node, "Controller/ListVolumes", csi.ListVolumesRequest(), csi.ListVolumesResponse)
        snapshots = set(filter(is_temporary_id, (each.snapshot.snapshot_id for each in taken.entries)))
        copies = set(filter(is_temporary_id, (each.volume.volume_id for each in made.entries)))
        if not snapshots and not copies:
            return None
        # Read after the driver was asked: contents and claims exist before their data.
        wanted = {
            *(temporary_id(snapshot_plan.name_at_driver(each)) for each in self._contents.shared.list()),
            *(temporary_id(provision_plan.volume_name(each)) for each in self._claims.shared.list()),
            *(temporary_id(each.metadata.name) for each in self._volumes.shared.list()),
        }
        for orphan in sorted(snapshots - wanted):
            request = csi.DeleteSnapshotRequest(snapshot_id=orphan)
            await call(node, "Controller/DeleteSnapshot", request, csi.DeleteSnapshotResponse)
            log.info("deleted an orphaned temporary snapshot", node=node.name, snapshot=orphan)
        for orphan in sorted(copies - wanted):
            await call(
                node, "Controller/DeleteVolume", csi.DeleteVolumeRequest(volume_id=orphan), csi.DeleteVolumeResponse
            )
            log.info("deleted an orphaned temporary copy", node=node.name, volume=orphan)
        # The other objects may have been released a moment before the node returned.
        return Result(requeue_after_s=RECHECK_S)
