"""CSIDrivers."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.rules.defaults import storage as defaulting
from steersman.rules.validation.storage import storage_group as validation
from steersman.rules.validation.storage.volume import driver
from steersman.storage.v1.csi_driver_pb2 import CSIDriver
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class CSIDriverStrategy(Strategy[CSIDriver]):
    """Defaults and validation."""

    message = CSIDriver

    @override
    def default(self, obj: CSIDriver) -> None:
        defaulting.csi_driver(obj)

    @override
    def validate(self, obj: CSIDriver) -> list[FieldViolation]:
        return validation.csi_driver(obj)

    @override
    def validate_update(self, new: CSIDriver, old: CSIDriver) -> list[FieldViolation]:
        return validation.csi_driver_update(new, old)

    @override
    def validate_name(self, name: str) -> list[FieldViolation]:
        return driver("metadata.name", name)
