"""CSIStorageCapacities."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.rules.validation.storage import storage_group as validation
from steersman.storage.v1.csi_storage_capacity_pb2 import CSIStorageCapacity
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class CSIStorageCapacityStrategy(Strategy[CSIStorageCapacity]):
    """Validation."""

    message = CSIStorageCapacity

    @override
    def validate(self, obj: CSIStorageCapacity) -> list[FieldViolation]:
        return validation.storage_capacity(obj)

    @override
    def validate_update(self, new: CSIStorageCapacity, old: CSIStorageCapacity) -> list[FieldViolation]:
        return validation.storage_capacity_update(new, old)
