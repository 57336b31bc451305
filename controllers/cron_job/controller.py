"""Controller for CronJobs: observes them and their jobs, and executes the plan. It wakes for the next start only."""

from __future__ import annotations

import os
from datetime import UTC, tzinfo
from pathlib import Path
from zoneinfo import ZoneInfo

from steersman import errors
from steersman.batch.v1.cron_job_pb2 import CronJob
from steersman.batch.v1.job_pb2 import Job
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager

from controllers.cron_job import plan as planning
from controllers.cron_job.plan import CronJobPlan, Notice
from controllers.ownership.owned_objects import OwnedObjects
from controllers.ownership.owner_status import OwnerStatus

FIELD_MANAGER = "cronjob-controller"
LOCAL_TIME = Path("/etc/localtime")


def local_time_zone() -> tzinfo:
    """Return the time zone of this machine, UTC if it has none."""
    try:
        if name := os.environ.get("TZ", "").removeprefix(":"):
            return ZoneInfo(name)
        with LOCAL_TIME.open("rb") as file:
            return ZoneInfo.from_file(file)
    except (OSError, ValueError):
        return UTC


class CronJobController:
    """Creates the jobs of CronJobs when they are due, and deletes old ones."""

    def __init__(self, manager: Manager) -> None:
        self._clock = manager.clock
        self._recorder = manager.recorder
        self._local = local_time_zone()
        self._cron_jobs = OwnerStatus(manager, CronJob, field_manager=FIELD_MANAGER)
        self._jobs = OwnedObjects(manager, CronJob, Job, field_manager=FIELD_MANAGER)
        # Notices by uid, so that each is recorded once and not after every change of a job.
        self._notices: dict[str, Notice] = {}
        manager.informer(CronJob).on_change(self._forget_deleted)
        manager.reconciler(CronJob, owns=[Job])(self.reconcile)

    def _forget_deleted(self, old: CronJob | None, new: CronJob | None) -> None:
        if old is not None and new is None:
            self._notices.pop(old.metadata.uid, None)

    async def reconcile(self, key: Key) -> Result | None:
        """Create the job that is due, delete old ones, and update the status."""
        cron_job = self._cron_jobs.read(key)
        if cron_job is None:
            return None
        decided = self._plan(cron_job)
        self._notify(cron_job, decided.notice)
        if decided.create is not None:
            await self._jobs.delete(cron_job, decided.stop, reason="replaced by the next one")
            try:
                await self._jobs.create(cron_job, [decided.create])
            except errors.AlreadyExists:
                text = f"job/{decided.create.metadata.name} exists and belongs to another owner: this start is skipped"
                self._notify(cron_job, Notice("FailedCreate", text))
            decided = self._plan(cron_job)
        if decided.status != cron_job.status:
            try:
                await self._cron_jobs.write(cron_job, decided.status)
            except errors.NotFound:
                return None
            for reason, message in decided.events:
                self._recorder.event(cron_job, "Normal", reason, message)
        await self._jobs.delete(cron_job, decided.expired, reason="above the history limit")
        return Result(requeue_after_s=decided.look_again_s)

    def _plan(self, cron_job: CronJob) -> CronJobPlan:
        return planning.plan(cron_job, self._jobs.controlled_by(cron_job), self._clock.now(), self._local)

    def _notify(self, cron_job: CronJob, notice: Notice | None) -> None:
        uid = cron_job.metadata.uid
        if notice is not None and self._notices.get(uid) != notice:
            self._notices[uid] = notice
            self._recorder.event(cron_job, "Warning", notice.reason, notice.message)
