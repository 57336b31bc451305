"""PersistentVolumes."""

from __future__ import annotations

from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.errors import FieldViolation
from steersman.rules.defaults import volume as defaulting
from steersman.rules.validation.storage import volume as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy

# Keeps a volume while it is in use. The storage protection controller removes it.
PROTECTION = "kubernetes.io/pv-protection"


class PersistentVolumeStrategy(Strategy[PersistentVolume]):
    """Defaults and validation."""

    message = PersistentVolume

    @override
    def default(self, obj: PersistentVolume) -> None:
        defaulting.volume(obj)

    @override
    def prepare_create(self, obj: PersistentVolume) -> None:
        obj.ClearField("status")
        obj.status.phase = "Pending"
        if PROTECTION not in obj.metadata.finalizers:
            obj.metadata.finalizers.append(PROTECTION)

    @override
    def validate(self, obj: PersistentVolume) -> list[FieldViolation]:
        return validation.volume(obj)

    @override
    def validate_update(self, new: PersistentVolume, old: PersistentVolume) -> list[FieldViolation]:
        return validation.volume_update(new, old)

    @override
    def bumps_generation(self, new: PersistentVolume, old: PersistentVolume) -> bool:
        return False
