"""PersistentVolumeClaims."""

from __future__ import annotations

from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.errors import FieldViolation
from steersman.rules.defaults import volume as defaulting
from steersman.rules.validation.storage import claim as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy

# Keeps a claim while it is in use. The storage protection controller removes it.
PROTECTION = "kubernetes.io/pvc-protection"


class PersistentVolumeClaimStrategy(Strategy[PersistentVolumeClaim]):
    """Defaults and validation."""

    message = PersistentVolumeClaim

    @override
    def default(self, obj: PersistentVolumeClaim) -> None:
        defaulting.claim(obj)

    @override
    def prepare_create(self, obj: PersistentVolumeClaim) -> None:
        obj.ClearField("status")
        obj.status.phase = "Pending"
        if PROTECTION not in obj.metadata.finalizers:
            obj.metadata.finalizers.append(PROTECTION)

    @override
    def validate(self, obj: PersistentVolumeClaim) -> list[FieldViolation]:
        return validation.claim(obj)

    @override
    def validate_update(self, new: PersistentVolumeClaim, old: PersistentVolumeClaim) -> list[FieldViolation]:
        return validation.claim_update(new, old)

    @override
    def bumps_generation(self, new: PersistentVolumeClaim, old: PersistentVolumeClaim) -> bool:
        return False
