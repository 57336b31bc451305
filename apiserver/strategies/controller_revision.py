"""ControllerRevisions."""

from __future__ import annotations

from steersman.apps.v1.controller_revision_pb2 import ControllerRevision
from steersman.errors import FieldViolation
from steersman.rules.validation.names import violation
from steersman.rules.validation.workloads import workload as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class ControllerRevisionStrategy(Strategy[ControllerRevision]):
    """Validation; the data of a revision is immutable."""

    message = ControllerRevision

    @override
    def validate(self, obj: ControllerRevision) -> list[FieldViolation]:
        return validation.controller_revision(obj)

    @override
    def validate_update(self, new: ControllerRevision, old: ControllerRevision) -> list[FieldViolation]:
        return [] if new.data == old.data else violation("data", "field is immutable")
