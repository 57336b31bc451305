"""CronJobs."""

from __future__ import annotations

from steersman.batch.v1.cron_job_pb2 import CronJob
from steersman.errors import FieldViolation
from steersman.rules.defaults import job as defaulting
from steersman.rules.validation.workloads import job as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class CronJobStrategy(Strategy[CronJob]):
    """Defaults and validation."""

    message = CronJob

    @override
    def default(self, obj: CronJob) -> None:
        defaulting.cron_job(obj)

    @override
    def validate(self, obj: CronJob) -> list[FieldViolation]:
        return validation.cron_job(obj)
