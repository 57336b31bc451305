"""Controller for VolumeSnapshots: binds them to contents, and shows the state of these."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

from steersman import errors
from steersman.clock import to_timestamp
from steersman.controller import finalizers
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.controller.status import write_status
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.rules.conditions import is_terminating
from steersman.snapshot.v1.volume_snapshot_class_pb2 import VolumeSnapshotClass
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent
from steersman.snapshot.v1.volume_snapshot_pb2 import VolumeSnapshot, VolumeSnapshotStatus

from controllers.csi.parameters import ParameterError
from controllers.objects import last_known
from controllers.volume_snapshot import plan as planning
from controllers.volume_snapshot.plan import SNAPSHOT_FINALIZER, SnapshotError

MANAGER = "snapshot-controller"


class SnapshotController:
    """Manages VolumeSnapshots; one key each."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._recorder = manager.recorder
        self._snapshots = manager.informer(VolumeSnapshot)
        self._contents = manager.informer(VolumeSnapshotContent)
        self._classes = manager.informer(VolumeSnapshotClass)
        self._claims = manager.informer(PersistentVolumeClaim)
        self._volumes = manager.informer(PersistentVolume)
        manager.reconciler(
            VolumeSnapshot,
            watches={VolumeSnapshotContent: self._snapshot_of, VolumeSnapshotClass: self._without_content},
            queue=WorkQueue(retry_base_s=0.1, retry_limit_s=30.0),
        )(self.reconcile)

    @staticmethod
    def _snapshot_of(old: VolumeSnapshotContent | None, new: VolumeSnapshotContent | None) -> Iterable[Key]:
        reference = last_known(old, new).spec.volume_snapshot_ref
        return [Key(reference.namespace, reference.name)]

    def _without_content(self, _old: VolumeSnapshotClass | None, _new: VolumeSnapshotClass | None) -> Iterable[Key]:
        """Return the snapshots that may wait for a class."""
        for each in self._snapshots.shared.list():
            if not each.status.bound_volume_snapshot_content_name:
                yield key_of(each)

    async def reconcile(self, key: Key) -> None:
        """Create the content of a snapshot, or delete it.

        Raises:
            ApiError: the snapshot cannot be taken yet.
        """
        snapshot = self._snapshots.get(key)
        if snapshot is None:
            return
        content = self._contents.get(Key("", planning.content_name(snapshot)))
        if is_terminating(snapshot):
            await self._release(snapshot, content)
            return
        if not finalizers.has(snapshot, SNAPSHOT_FINALIZER):
            snapshot = await finalizers.add(self._api.volumesnapshots, snapshot, SNAPSHOT_FINALIZER)
        try:
            if content is None:
                content = await self._create_content(snapshot)
            if not planning.is_bound(snapshot, content):
                raise SnapshotError(f"volumesnapshotcontent {content.metadata.name} belongs to another snapshot")
            if not content.spec.volume_snapshot_ref.uid:
                content.spec.volume_snapshot_ref.uid = snapshot.metadata.uid
                content = await self._api.volumesnapshotcontents.update(content, field_manager=MANAGER)
        except (SnapshotError, ParameterError) as error:
            self._recorder.event(snapshot, "Warning", "SnapshotCreationFailed", str(error))
            status = VolumeSnapshotStatus(ready_to_use=False)
            status.error.message = str(error)
            status.error.time.CopyFrom(to_timestamp(self._clock.now(), whole_seconds=True))
            if snapshot.status.error.message != str(error):
                await write_status(self._api.volumesnapshots, snapshot, status, field_manager=MANAGER)
            raise errors.FailedPrecondition(str(error)) from error
        status = planning.status_of(content)
        if status.ready_to_use and not snapshot.status.ready_to_use:
            self._recorder.event(snapshot, "Normal", "SnapshotReady", "Snapshot is ready to use.")
        await write_status(self._api.volumesnapshots, snapshot, status, field_manager=MANAGER)

    async def _create_content(self, snapshot: VolumeSnapshot) -> VolumeSnapshotContent:
        """Create the content of a new snapshot.

        Raises:
            SnapshotError: the claim is not bound to a volume of a CSI driver, or no class fits.
        """
        source = snapshot.spec.source
        if source.HasField("volume_snapshot_content_name"):
            raise SnapshotError(f'volumesnapshotcontent "{source.volume_snapshot_content_name}" not found')
        name = source.persistent_volume_claim_name
        claim = self._claims.shared.get(Key(snapshot.metadata.namespace, name))
        if claim is None:
            raise SnapshotError(f'persistentvolumeclaim "{name}" not found')
        volume = self._volumes.shared.get(Key("", claim.spec.volume_name))
        if claim.status.phase != "Bound" or volume is None:
            raise SnapshotError(f'persistentvolumeclaim "{name}" is not bound to a volume yet')
        if not volume.spec.persistent_volume_source.HasField("csi"):
            raise SnapshotError(
                f"volume {volume.metadata.name} is not one of a CSI driver, so no snapshot can be taken"
            )
        driver = volume.spec.persistent_volume_source.csi.driver
        chosen = planning.select_class(self._classes.shared.list(), snapshot.spec.volume_snapshot_class_name, driver)
        made = planning.new_content(snapshot, volume, chosen)
        try:
            return await self._api.volumesnapshotcontents.create(made, field_manager=MANAGER)
        except errors.AlreadyExists:
            return await self._api.volumesnapshotcontents.get(made.metadata.name)

    async def _release(self, snapshot: VolumeSnapshot, content: VolumeSnapshotContent | None) -> None:
        """Delete the content of a deleted snapshot if its policy says so, and remove the finalizer afterwards."""
        if content is None:
            # The cache may not have a new content yet.
            with suppress(errors.NotFound):
                content = await self._api.volumesnapshotcontents.get(planning.content_name(snapshot))
        is_ours = content is not None and content.spec.volume_snapshot_ref.uid == snapshot.metadata.uid
        if content is not None and is_ours and content.spec.deletion_policy == "Delete":
            if not is_terminating(content):
                await self._api.volumesnapshotcontents.delete(content.metadata.name, uid=content.metadata.uid)
            # The content may wait for a lost node, and a backup must not block the deletion of a namespace.
            if not planning.is_temporary(snapshot):
                # Its own deletion enqueues this snapshot again.
                return
        await finalizers.remove(self._api.volumesnapshots, snapshot, SNAPSHOT_FINALIZER)
