"""ControllerRevisions."""

from __future__ import annotations

from steersman.apps.v1.controller_revision_pb2 import ControllerRevision
from steersman.errors import FieldViolation
from steersman.rules.validation.names import violation
from steersman.rules.validation.workloads import workload as validation
from steersman.rules.workloads.revision_data import data_of, template_in
from steersman.rules.workloads.templates import is_stored_form
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class ControllerRevisionStrategy(Strategy[ControllerRevision]):
    """Validation; the data of a revision is immutable."""

    message = ControllerRevision

    @override
    def prepare_update(self, new: ControllerRevision, old: ControllerRevision) -> None:
        # A client may write the same template in other bytes.
        stored = template_in(old.data.raw) if new.data != old.data else None
        if stored is not None and data_of(stored) == old.data.raw:
            sent = template_in(new.data.raw)
            if sent is not None and is_stored_form(stored, sent):
                new.data.CopyFrom(old.data)

    @override
    def validate(self, obj: ControllerRevision) -> list[FieldViolation]:
        return validation.controller_revision(obj)

    @override
    def validate_update(self, new: ControllerRevision, old: ControllerRevision) -> list[FieldViolation]:
        return [] if new.data == old.data else violation("data", "field is immutable")
