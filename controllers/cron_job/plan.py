"""Plans the jobs of a CronJob, and its status."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta, tzinfo
from typing import TYPE_CHECKING
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from steersman.batch.v1.job_pb2 import Job
from steersman.clock import from_timestamp, to_timestamp
from steersman.core.v1.references_pb2 import ObjectReference
from steersman.rules.conditions import job_end
from steersman.rules.validation.workloads.cron import ScheduleError

from component_base.cron_schedule import MISSED_MAX, Due, Schedule

if TYPE_CHECKING:
    from steersman.batch.v1 import CronJob, CronJobStatus

SCHEDULED_AT = "batch.kubernetes.io/cronjob-scheduled-timestamp"
# A last start that is further in the future is from a wrong clock, and ignored.
CLOCK_STEP_MAX = timedelta(hours=1)
# Absorbs the difference between the wall clock and the timers.
MARGIN_S = 0.01


@dataclass(frozen=True)
class Notice:
    """A state that an event reports once.

    Attributes:
        reason: reason of the event.
        message: its message.
        start: the start that it is about, if any.
    """

    reason: str
    message: str
    start: datetime | None = None


@dataclass(frozen=True)
class CronJobPlan:
    """Changes to a CronJob and its jobs, in the order of their execution.

    Attributes:
        status: the new status, without the job to create.
        stop: running jobs that the new one replaces.
        create: job to create; plan again afterwards.
        expired: finished jobs above the history limits.
        events: reason and message of events about the new status.
        notice: why no job starts, or starts late.
        look_again_s: seconds until the next start; None: there is none.
    """

    status: CronJobStatus
    stop: Sequence[Job] = ()
    create: Job | None = None
    expired: Sequence[Job] = ()
    events: Sequence[tuple[str, str]] = ()
    notice: Notice | None = None
    look_again_s: float | None = None


def plan(cron_job: CronJob, jobs: Sequence[Job], now: datetime, local: tzinfo) -> CronJobPlan:
    """Return the plan.

    Args:
        cron_job: the CronJob.
        jobs: the jobs that it controls.
        now: current time.
        local: time zone of CronJobs that set none.
    """
    last = _last_start(cron_job, jobs, now)
    running = [job for job in jobs if job_end(job) is None and SCHEDULED_AT in job.metadata.annotations]
    status, events = _status(cron_job, jobs, running, last)
    planned = CronJobPlan(status, expired=_expired(cron_job, jobs), events=events)
    spec = cron_job.spec
    if cron_job.metadata.HasField("deletion_timestamp") or spec.suspend:
        return planned
    try:
        zone = ZoneInfo(spec.time_zone) if spec.HasField("time_zone") else local
        schedule = Schedule(spec.schedule, zone)
    except ScheduleError as error:
        return replace(planned, notice=Notice("InvalidSchedule", f"no jobs are created: {error}"))
    except (ZoneInfoNotFoundError, ValueError, OSError):
        text = f"no jobs are created: this machine does not know the time zone {spec.time_zone!r}"
        return replace(planned, notice=Notice("UnknownTimeZone", text))
    due = schedule.due(last or min(now, from_timestamp(cron_job.metadata.creation_timestamp)), now)
    if due.next is not None:
        planned = replace(planned, look_again_s=(due.next - now).total_seconds() + MARGIN_S)
    if due.latest is None:
        return planned
    notice = _obstacle(cron_job, running, due, due.latest, now)
    if notice is not None:
        return replace(planned, notice=notice)
    if due.missed > MISSED_MAX:
        text = f"more than {MISSED_MAX} starts were missed: check the clocks, or set spec.startingDeadlineSeconds"
        planned = replace(planned, notice=Notice("TooManyMissedTimes", text, due.latest))
    stop = running if spec.concurrency_policy == "Replace" else ()
    return replace(planned, stop=stop, create=_job(cron_job, due.latest, zone))


def _obstacle(cron_job: CronJob, running: Sequence[Job], due: Due, start: datetime, now: datetime) -> Notice | None:
    """Return why the latest start is skipped; None if it is not."""
    spec = cron_job.spec
    late_s = (now - start).total_seconds()
    if spec.HasField("starting_deadline_seconds") and late_s > spec.starting_deadline_seconds:
        text = f"missed the start at {start:%Y-%m-%d %H:%M} UTC by more than {spec.starting_deadline_seconds} s"
        return Notice("MissSchedule", text, start)
    if spec.concurrency_policy == "Forbid" and running:
        text = f"no job starts while {running[0].metadata.name} runs: spec.concurrencyPolicy is Forbid"
        return Notice("JobAlreadyActive", text, start)
    return None


def _job(cron_job: CronJob, start: datetime, zone: tzinfo) -> Job:
    """Return the job of a start. Its name depends only on the time, so no start happens twice."""
    template = cron_job.spec.job_template
    job = Job(spec=template.spec)
    job.metadata.name = f"{cron_job.metadata.name}-{int(start.timestamp()) // 60}"
    job.metadata.labels.update(template.metadata.labels)
    job.metadata.annotations.update(template.metadata.annotations)
    job.metadata.annotations[SCHEDULED_AT] = start.astimezone(zone).isoformat().replace("+00:00", "Z")
    return job


def _start_of(job: Job) -> datetime | None:
    """Return the start that a job was created for; None for jobs that users created."""
    try:
        start = datetime.fromisoformat(job.metadata.annotations.get(SCHEDULED_AT, ""))
    except ValueError:
        return None
    return start if start.tzinfo is not None else None


def _last_start(cron_job: CronJob, jobs: Sequence[Job], now: datetime) -> datetime | None:
    """Return the last start. Jobs tell it too, if the controller was killed before it wrote the status."""
    starts = [start for job in jobs if (start := _start_of(job)) is not None]
    if cron_job.status.HasField("last_schedule_time"):
        starts.append(from_timestamp(cron_job.status.last_schedule_time))
    return max((start for start in starts if start <= now + CLOCK_STEP_MAX), default=None)


def _status(
    cron_job: CronJob, jobs: Sequence[Job], running: Sequence[Job], last: datetime | None
) -> tuple[CronJobStatus, list[tuple[str, str]]]:
    """Return the status, and events about jobs that have ended."""
    status = type(cron_job.status)()
    for job in sorted(running, key=lambda job: (job.metadata.creation_timestamp.seconds, job.metadata.name)):
        status.active.append(
            ObjectReference(
                api_version="batch/v1",
                kind="Job",
                namespace=job.metadata.namespace,
                name=job.metadata.name,
                uid=job.metadata.uid,
            )
        )
    if last is not None:
        status.last_schedule_time.CopyFrom(to_timestamp(last))
    successes = [job.status.completion_time for job in jobs if job.status.HasField("completion_time")]
    if cron_job.status.HasField("last_successful_time"):
        successes.append(cron_job.status.last_successful_time)
    if successes:
        status.last_successful_time.CopyFrom(max(successes, key=lambda moment: moment.seconds))
    known = {job.metadata.uid: job for job in jobs}
    events: list[tuple[str, str]] = []
    for reference in cron_job.status.active:
        ended = known.get(reference.uid)
        if ended is None:
            events.append(("MissingJob", f"Active job was deleted: {reference.name}"))
        elif (end := job_end(ended)) is not None:
            events.append(("SawCompletedJob", f"Job ended: {reference.name}, condition: {end.type}"))
    return status, events


def _expired(cron_job: CronJob, jobs: Sequence[Job]) -> list[Job]:
    """Return the oldest finished jobs above the limits for successful and for failed ones."""
    expired: list[Job] = []
    for type_, limit in (
        ("Complete", cron_job.spec.successful_jobs_history_limit),
        ("Failed", cron_job.spec.failed_jobs_history_limit),
    ):
        ended = [job for job in jobs if (end := job_end(job)) is not None and end.type == type_]
        ended = [job for job in ended if not job.metadata.HasField("deletion_timestamp")]
        ended.sort(key=lambda job: (job.status.start_time.seconds, job.metadata.name))
        expired += ended[: max(0, len(ended) - limit)]
    return expired
