"""VolumeSnapshots."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.rules.validation.storage import snapshot as validation
from steersman.snapshot.v1.volume_snapshot_pb2 import VolumeSnapshot
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class VolumeSnapshotStrategy(Strategy[VolumeSnapshot]):
    """Validation."""

    message = VolumeSnapshot
    status_metadata = ()

    @override
    def validate(self, obj: VolumeSnapshot) -> list[FieldViolation]:
        return validation.snapshot(obj)

    @override
    def validate_update(self, new: VolumeSnapshot, old: VolumeSnapshot) -> list[FieldViolation]:
        return validation.snapshot_update(new, old)
