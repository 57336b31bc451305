"""DaemonSets."""

from __future__ import annotations

from steersman.apps.v1.daemon_set_pb2 import DaemonSet
from steersman.errors import FieldViolation
from steersman.rules.defaults import workload as defaulting
from steersman.rules.validation.workloads import workload as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class DaemonSetStrategy(Strategy[DaemonSet]):
    """Defaults and validation."""

    message = DaemonSet

    @override
    def default(self, obj: DaemonSet) -> None:
        defaulting.daemon_set(obj)

    @override
    def validate(self, obj: DaemonSet) -> list[FieldViolation]:
        return validation.daemon_set(obj)

    @override
    def validate_update(self, new: DaemonSet, old: DaemonSet) -> list[FieldViolation]:
        return validation.selector_unchanged(new, old)

    @override
    def validate_status_update(self, new: DaemonSet, old: DaemonSet) -> list[FieldViolation]:
        return validation.daemon_set_status(new, old)

    @override
    def warnings(self, obj: DaemonSet) -> list[str]:
        return [*super().warnings(obj), *validation.daemon_set_warnings(obj)]
