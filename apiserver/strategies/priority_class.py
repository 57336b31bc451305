"""Strategy of PriorityClasses."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.rules.defaults import limits as defaulting
from steersman.rules.validation import limits as validation
from steersman.rules.validation.names import violation
from steersman.scheduling.v1.priority_class_pb2 import PriorityClass
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class PriorityClassStrategy(Strategy[PriorityClass]):
    """The value of a class is immutable."""

    message = PriorityClass

    @override
    def cache_data(self, obj: PriorityClass) -> object:
        """Return the class if it is the default one."""
        return obj if obj.global_default else None

    @override
    def prepare_create(self, obj: PriorityClass) -> None:
        obj.metadata.generation = 1

    @override
    def default(self, obj: PriorityClass) -> None:
        defaulting.priority_class(obj)

    @override
    def validate(self, obj: PriorityClass) -> list[FieldViolation]:
        return validation.priority_class(obj)

    @override
    def validate_update(self, new: PriorityClass, old: PriorityClass) -> list[FieldViolation]:
        found: list[FieldViolation] = []
        if new.value != old.value:
            found += violation("value", f"may not change from {old.value}")
        if new.preemption_policy != old.preemption_policy:
            found += violation("preemptionPolicy", f"may not change from {old.preemption_policy}")
        return found
