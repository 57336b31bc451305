"""PersistentVolumeClaimResize: claims may grow if their storage class allows it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman import quantity
from steersman.storage.v1.storage_class_pb2 import StorageClass
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import UPDATE, AdmissionPlugin, WriteAttributes
from apiserver.registry.registry import Registry

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolumeClaim


class ClaimResize(AdmissionPlugin):
    """Rejects a larger claim whose volumes cannot grow, instead of leaving it waiting for ever."""

    resources = ("persistentvolumeclaims",)
    operations = (UPDATE,)

    def __init__(self, classes: Registry) -> None:
        self._classes = classes

    @override
    async def admit(self, write: WriteAttributes[PersistentVolumeClaim]) -> None:
        if write.old is None:
            return
        if "storage" not in write.obj.spec.resources.requests:
            # Validation reports it.
            return
        sizes = [each.spec.resources.requests["storage"].value for each in (write.old, write.obj)]
        try:
            before, after = map(quantity.parse, sizes)
        except ValueError:
            # Validation reports it.
            return
        name = write.old.spec.storage_class_name
        if after <= before or write.old.status.phase != "Bound":
            return
        allowed = [
            found.allow_volume_expansion
            for entry in self._classes.cache.entries()
            if (found := StorageClass.FromString(entry.data)).metadata.name == name
        ]
        if not any(allowed):
            why = (
                f"storage class {name} does not allow expansion (allowVolumeExpansion)"
                if name
                else "the claim has no storage class"
            )
            raise errors.AdmissionDenied(
                "PersistentVolumeClaimResize", "persistentvolumeclaims", write.obj.metadata.name, why
            )
