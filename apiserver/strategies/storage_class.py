"""StorageClasses."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.rules.defaults import storage as defaulting
from steersman.rules.validation.storage import storage_group as validation
from steersman.storage.v1.storage_class_pb2 import StorageClass
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class StorageClassStrategy(Strategy[StorageClass]):
    """Defaults and validation."""

    message = StorageClass

    @override
    def default(self, obj: StorageClass) -> None:
        defaulting.storage_class(obj)

    @override
    def validate(self, obj: StorageClass) -> list[FieldViolation]:
        return validation.storage_class(obj)

    @override
    def validate_update(self, new: StorageClass, old: StorageClass) -> list[FieldViolation]:
        return validation.storage_class_update(new, old)
