"""CronJobs for tests."""

from __future__ import annotations

from typing import Any

from steersman.batch.v1 import CronJob

from tests.controllers.job.jobs import job


def cron_job(schedule: str = "*/10 * * * *", *, namespace: str = "default", **spec: Any) -> CronJob:
    template = {"spec": job(completions=1).spec}
    return CronJob(
        metadata={"name": "tick", "namespace": namespace},
        spec={"schedule": schedule, "time_zone": "Europe/Berlin", "job_template": template, **spec},
    )
