"""VolumeAttributesClasses."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.rules.validation.storage import storage_group as validation
from steersman.storage.v1.volume_attributes_class_pb2 import VolumeAttributesClass
from typing_extensions import override

from apiserver.registry.strategy import Strategy

# Keeps a class while it is in use. The storage protection controller removes it.
PROTECTION = "kubernetes.io/vac-protection"


class VolumeAttributesClassStrategy(Strategy[VolumeAttributesClass]):
    """Validation."""

    message = VolumeAttributesClass

    @override
    def prepare_create(self, obj: VolumeAttributesClass) -> None:
        if PROTECTION not in obj.metadata.finalizers:
            obj.metadata.finalizers.append(PROTECTION)

    @override
    def validate(self, obj: VolumeAttributesClass) -> list[FieldViolation]:
        return validation.attributes_class(obj)

    @override
    def validate_update(self, new: VolumeAttributesClass, old: VolumeAttributesClass) -> list[FieldViolation]:
        return validation.attributes_class_update(new, old)
