"""Jobs."""

from __future__ import annotations

from typing import ClassVar

from steersman.batch.v1.job_pb2 import Job
from steersman.errors import FieldViolation
from steersman.rules.defaults import job as defaulting
from steersman.rules.validation.workloads import job as validation
from steersman.rules.validation.workloads import job_status
from steersman.rules.workloads.templates import keep_zero_values
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class JobStrategy(Strategy[Job]):
    """Generates a selector that is unique to the job, unless the user sets one."""

    message = Job
    default_propagation = "Orphan"
    fields: ClassVar = {"status.successful": lambda obj: str(obj.status.succeeded)}

    @override
    def default(self, obj: Job) -> None:
        defaulting.job(obj)

    @override
    def prepare_create(self, obj: Job) -> None:
        obj.ClearField("status")
        spec = obj.spec
        if spec.manual_selector:
            return
        labels = spec.template.metadata.labels
        uid, name = obj.metadata.uid, obj.metadata.name
        for label, value in (
            (validation.OLD_UID_LABEL, uid),
            (validation.UID_LABEL, uid),
            (validation.OLD_NAME_LABEL, name),
            (validation.NAME_LABEL, name),
        ):
            # Labels of the user stay. Validation rejects wrong values.
            if label not in labels:
                labels[label] = value
        if validation.UID_LABEL not in spec.selector.match_labels:
            spec.selector.match_labels[validation.UID_LABEL] = uid

    @override
    def prepare_update(self, new: Job, old: Job) -> None:
        keep_zero_values(new.spec.template.spec, old.spec.template.spec)

    @override
    def validate(self, obj: Job) -> list[FieldViolation]:
        return validation.job(obj)

    @override
    def validate_update(self, new: Job, old: Job) -> list[FieldViolation]:
        return validation.job_update(new, old)

    @override
    def validate_status_update(self, new: Job, old: Job) -> list[FieldViolation]:
        return job_status.update(new, old)

    @override
    def warnings(self, obj: Job) -> list[str]:
        found = super().warnings(obj)
        return (
            [*found, "spec.scheduling: has no effect, pods are scheduled individually"]
            if obj.spec.HasField("scheduling")
            else found
        )
