"""Creates the classes of the driver that comes with every node, as soon as a node runs it."""

from __future__ import annotations

from typing import TypeVar

import structlog
from google.protobuf.message import Message
from steersman import errors
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.resource import ResourceClient
from steersman.rules.volumes.local_volumes import DRIVER
from steersman.rules.volumes.persistent_volumes import DEFAULT_CLASS, default_class
from steersman.snapshot.v1.volume_snapshot_class_pb2 import VolumeSnapshotClass
from steersman.storage.v1.csi_node_pb2 import CSINode
from steersman.storage.v1.storage_class_pb2 import StorageClass

from controllers.volume_snapshot.plan import DEFAULT_CLASS as DEFAULT_SNAPSHOT_CLASS

M = TypeVar("M", bound=Message)

log = structlog.get_logger(__name__)

NAME = "local"


def local_class(*, is_default: bool) -> StorageClass:
    """Return the class. Its volumes are made on the node that the scheduler selects for their first pod."""
    made = StorageClass(
        provisioner=DRIVER,
        reclaim_policy="Delete",
        volume_binding_mode="WaitForFirstConsumer",
        allow_volume_expansion=True,
    )
    made.metadata.name = NAME
    made.metadata.annotations[DEFAULT_CLASS] = str(is_default).lower()
    return made


def local_snapshot_class() -> VolumeSnapshotClass:
    """Return the class of the driver's snapshots."""
    made = VolumeSnapshotClass(driver=DRIVER, deletion_policy="Delete")
    made.metadata.name = NAME
    made.metadata.annotations[DEFAULT_SNAPSHOT_CLASS] = "true"
    return made


def _runs_driver(_old: CSINode | None, new: CSINode | None) -> bool:
    return new is not None and any(entry.name == DRIVER for entry in new.spec.drivers)


class LocalClassController:
    """Creates a storage class and a snapshot class; existing ones stay as they are."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._classes = manager.informer(StorageClass)
        self._snapshot_classes = manager.informer(VolumeSnapshotClass)
        manager.reconciler(CSINode, when=_runs_driver, name="local-storage-class", workers=1)(self.reconcile)

    async def reconcile(self, _key: Key) -> None:
        """Create missing classes. Volumes are of this class by default if the cluster has no other default."""
        if self._classes.shared.get(Key("", NAME)) is None:
            is_default = not default_class(self._classes.shared.list())
            await self._create(self._api.storageclasses, local_class(is_default=is_default))
        if self._snapshot_classes.shared.get(Key("", NAME)) is None:
            await self._create(self._api.volumesnapshotclasses, local_snapshot_class())

    async def _create(self, client: ResourceClient[M], made: M) -> None:
        try:
            await client.create(made, field_manager="local-storage-class")
        except errors.AlreadyExists:
            return
        log.info("created class", kind=client.kind.kind, name=NAME)
