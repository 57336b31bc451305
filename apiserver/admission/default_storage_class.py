"""DefaultStorageClass: claims without a storage class get the default one."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.rules.volumes.persistent_volumes import default_class
from steersman.storage.v1.storage_class_pb2 import StorageClass
from typing_extensions import override

from apiserver.admission.plugin import CREATE, AdmissionPlugin, WriteAttributes
from apiserver.registry.registry import Registry

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolumeClaim


class DefaultStorageClass(AdmissionPlugin):
    """Uses the newest of several default classes, as Kubernetes does."""

    resources = ("persistentvolumeclaims",)
    operations = (CREATE,)

    def __init__(self, classes: Registry) -> None:
        self._classes = classes

    @override
    async def admit(self, write: WriteAttributes[PersistentVolumeClaim]) -> None:
        if write.obj.spec.HasField("storage_class_name"):
            return
        chosen = default_class(StorageClass.FromString(entry.data) for entry in self._classes.cache.entries())
        if chosen:
            write.obj.spec.storage_class_name = chosen
