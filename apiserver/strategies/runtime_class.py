"""RuntimeClasses."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.node.v1.runtime_class_pb2 import RuntimeClass
from steersman.rules.validation import runtime_class as validation
from steersman.rules.validation.names import violation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class RuntimeClassStrategy(Strategy[RuntimeClass]):
    """Validation."""

    message = RuntimeClass

    @override
    def validate(self, obj: RuntimeClass) -> list[FieldViolation]:
        return validation.runtime_class(obj)

    @override
    def validate_update(self, new: RuntimeClass, old: RuntimeClass) -> list[FieldViolation]:
        return [] if new.handler == old.handler else violation("handler", "field is immutable")
