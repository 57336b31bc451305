"""ReplicaSets."""

from __future__ import annotations

from typing import ClassVar

from steersman.apps.v1.replica_set_pb2 import ReplicaSet
from steersman.errors import FieldViolation
from steersman.rules.defaults import workload as defaulting
from steersman.rules.validation.workloads import workload as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class ReplicaSetStrategy(Strategy[ReplicaSet]):
    """Defaults and validation."""

    message = ReplicaSet
    fields: ClassVar = {"status.replicas": lambda obj: str(obj.status.replicas)}

    @override
    def default(self, obj: ReplicaSet) -> None:
        defaulting.replica_set(obj)

    @override
    def validate(self, obj: ReplicaSet) -> list[FieldViolation]:
        return validation.replica_set(obj)

    @override
    def validate_update(self, new: ReplicaSet, old: ReplicaSet) -> list[FieldViolation]:
        return validation.selector_unchanged(new, old)

    @override
    def validate_status_update(self, new: ReplicaSet, old: ReplicaSet) -> list[FieldViolation]:
        return validation.replica_set_status(new, old)
