"""PodDisruptionBudgets."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.policy.v1.pod_disruption_budget_pb2 import PodDisruptionBudget
from steersman.rules.validation.names import path_segment
from steersman.rules.validation.workloads import disruption as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class PodDisruptionBudgetStrategy(Strategy[PodDisruptionBudget]):
    """Validation."""

    message = PodDisruptionBudget

    @override
    def validate(self, obj: PodDisruptionBudget) -> list[FieldViolation]:
        return validation.budget(obj)

    @override
    def validate_status_update(self, new: PodDisruptionBudget, old: PodDisruptionBudget) -> list[FieldViolation]:
        return validation.budget_status(new.status)

    @override
    def validate_name(self, name: str) -> list[FieldViolation]:
        return path_segment("metadata.name", name)
