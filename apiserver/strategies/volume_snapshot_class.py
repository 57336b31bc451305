"""VolumeSnapshotClasses."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.rules.validation.storage import snapshot as validation
from steersman.snapshot.v1.volume_snapshot_class_pb2 import VolumeSnapshotClass
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class VolumeSnapshotClassStrategy(Strategy[VolumeSnapshotClass]):
    """Validation."""

    message = VolumeSnapshotClass

    @override
    def validate(self, obj: VolumeSnapshotClass) -> list[FieldViolation]:
        return validation.snapshot_class(obj)

    @override
    def validate_update(self, new: VolumeSnapshotClass, old: VolumeSnapshotClass) -> list[FieldViolation]:
        return validation.snapshot_class_update(new, old)
