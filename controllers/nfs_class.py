"""Creates the storage class `nfs` for the export that the cluster's settings name."""

from __future__ import annotations

from contextlib import suppress

import structlog
from google.protobuf.message import Message
from steersman import errors
from steersman.controller.informer import Key
from steersman.controller.manager import Concerned, Manager
from steersman.rules.volumes.nfs_volumes import DRIVER, SERVER, SHARE, Export
from steersman.storage.v1.csi_driver_pb2 import CSIDriver
from steersman.storage.v1.storage_class_pb2 import StorageClass

log = structlog.get_logger(__name__)

NAME, MANAGER = "nfs", "nfs-storage-class"


class NFSClassController:
    """Creates the class whenever it is missing. An existing one stays as it is."""

    def __init__(self, manager: Manager, export: Export) -> None:
        self._api = manager.api
        self._recorder = manager.recorder
        self._export = export
        self._classes = manager.informer(StorageClass)
        # The apiserver creates the CSIDriver, which starts the first reconciliation in a cluster without classes.
        watches: dict[type[Message], Concerned] = {CSIDriver: lambda _old, _new: [Key("", NAME)]}
        manager.reconciler(StorageClass, watches=watches, name=MANAGER, workers=1)(self.reconcile)

    async def reconcile(self, key: Key) -> None:
        """Create the class, or report that it is for other storage. Its parameters are immutable."""
        if key.name != NAME:
            return
        parameters = {SERVER: self._export.server, SHARE: self._export.share}
        found = self._classes.shared.get(key)
        if found is None:
            made = StorageClass(provisioner=DRIVER, parameters=parameters, reclaim_policy="Delete")
            made.metadata.name = NAME
            with suppress(errors.AlreadyExists):
                await self._api.storageclasses.create(made, field_manager=MANAGER)
                log.info("created class", kind="StorageClass", name=NAME, export=str(self._export))
        elif found.provisioner != DRIVER or not parameters.items() <= dict(found.parameters).items():
            message = (
                f"the class is not for {self._export}, which --nfs names. To replace it, run steer delete "
                f"storageclass {NAME}; existing volumes stay where they are"
            )
            self._recorder.event(found, "Warning", "ExportMismatch", message)
