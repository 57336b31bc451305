"""VolumeAttachments."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.rules.validation.names import violation
from steersman.rules.validation.storage import storage_group as validation
from steersman.storage.v1.volume_attachment_pb2 import VolumeAttachment
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class VolumeAttachmentStrategy(Strategy[VolumeAttachment]):
    """The spec is immutable."""

    message = VolumeAttachment
    status_metadata = ()

    @override
    def validate(self, obj: VolumeAttachment) -> list[FieldViolation]:
        return validation.attachment(obj)

    @override
    def validate_update(self, new: VolumeAttachment, old: VolumeAttachment) -> list[FieldViolation]:
        return [] if new.spec == old.spec else violation("spec", "field is immutable")

    @override
    def validate_status_update(self, new: VolumeAttachment, old: VolumeAttachment) -> list[FieldViolation]:
        return validation.attachment_status(new.status)
