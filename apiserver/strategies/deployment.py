"""Deployments."""

from __future__ import annotations

from steersman.apps.v1.deployment_pb2 import Deployment
from steersman.errors import FieldViolation
from steersman.rules.defaults import workload as defaulting
from steersman.rules.validation.workloads import workload as validation
from steersman.rules.workloads.revisions import REVISION
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class DeploymentStrategy(Strategy[Deployment]):
    """Defaults and validation."""

    message = Deployment
    status_metadata = ("annotations", "finalizers")

    @override
    def default(self, obj: Deployment) -> None:
        defaulting.deployment(obj)

    @override
    def validate(self, obj: Deployment) -> list[FieldViolation]:
        return validation.deployment(obj)

    @override
    def validate_update(self, new: Deployment, old: Deployment) -> list[FieldViolation]:
        return validation.selector_unchanged(new, old)

    @override
    def validate_status_update(self, new: Deployment, old: Deployment) -> list[FieldViolation]:
        return validation.deployment_status(new, old)

    @override
    def bumps_generation(self, new: Deployment, old: Deployment) -> bool:
        # The controller copies annotations to the new ReplicaSet, and writes the revision itself.
        return super().bumps_generation(new, old) or _copied_annotations(new) != _copied_annotations(old)


def _copied_annotations(deployment: Deployment) -> dict[str, str]:
    return {key: value for key, value in deployment.metadata.annotations.items() if key != REVISION}
