"""StatefulSets."""

from __future__ import annotations

from steersman.apps.v1.stateful_set_pb2 import StatefulSet
from steersman.errors import FieldViolation
from steersman.rules.defaults import workload as defaulting
from steersman.rules.validation import names
from steersman.rules.validation.workloads import workload as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class StatefulSetStrategy(Strategy[StatefulSet]):
    """Defaults and validation."""

    message = StatefulSet

    @override
    def default(self, obj: StatefulSet) -> None:
        defaulting.stateful_set(obj)

    @override
    def validate(self, obj: StatefulSet) -> list[FieldViolation]:
        return validation.stateful_set(obj)

    @override
    def validate_create(self, obj: StatefulSet) -> list[FieldViolation]:
        # The names of the pods begin with it, and must be DNS labels.
        return names.label_1123("metadata.name", obj.metadata.name)

    @override
    def validate_update(self, new: StatefulSet, old: StatefulSet) -> list[FieldViolation]:
        return validation.stateful_set_update(new, old)

    @override
    def validate_status_update(self, new: StatefulSet, old: StatefulSet) -> list[FieldViolation]:
        return validation.stateful_set_status(new, old)
