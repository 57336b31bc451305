"""ReplicationControllers."""

from __future__ import annotations

from typing import ClassVar

from steersman.core.v1.replication_controller_pb2 import ReplicationController
from steersman.errors import FieldViolation
from steersman.rules.defaults import workload as defaulting
from steersman.rules.validation.workloads import workload as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class ReplicationControllerStrategy(Strategy[ReplicationController]):
    """Defaults and validation."""

    message = ReplicationController
    default_propagation = "Orphan"
    fields: ClassVar = {"status.replicas": lambda obj: str(obj.status.replicas)}

    @override
    def default(self, obj: ReplicationController) -> None:
        defaulting.replication_controller(obj)

    @override
    def validate(self, obj: ReplicationController) -> list[FieldViolation]:
        return validation.replication_controller(obj)

    @override
    def validate_status_update(self, new: ReplicationController, old: ReplicationController) -> list[FieldViolation]:
        return validation.replica_set_status(new, old)
