"""ConfigMaps."""

from __future__ import annotations

from steersman.core.v1.config_map_pb2 import ConfigMap
from steersman.errors import FieldViolation
from steersman.rules.validation import configuration as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class ConfigMapStrategy(Strategy[ConfigMap]):
    """Validation."""

    message = ConfigMap

    @override
    def validate(self, obj: ConfigMap) -> list[FieldViolation]:
        return validation.config_map(obj)

    @override
    def validate_update(self, new: ConfigMap, old: ConfigMap) -> list[FieldViolation]:
        return validation.immutable(new, old, "data", "binary_data")
