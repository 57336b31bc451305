"""VolumeSnapshotContents."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.rules.validation.storage import snapshot as validation
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class VolumeSnapshotContentStrategy(Strategy[VolumeSnapshotContent]):
    """Validation."""

    message = VolumeSnapshotContent
    status_metadata = ()

    @override
    def validate(self, obj: VolumeSnapshotContent) -> list[FieldViolation]:
        return validation.content(obj)

    @override
    def validate_update(self, new: VolumeSnapshotContent, old: VolumeSnapshotContent) -> list[FieldViolation]:
        return validation.content_update(new, old)
