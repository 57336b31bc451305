"""The controller of BackupSchedules: it creates Backups, and marks old ones as expired."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from zoneinfo import ZoneInfo

from steersman import errors
from steersman.clock import Clock
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.meta.v1 import ObjectMeta
from steersman.rules.conditions import is_terminating
from steersman.rules.validation.workloads import cron

from addons.backup.custom_objects import CustomClients
from addons.backup.model import (
    ACTIVE,
    FINISHED,
    SCHEDULE_LABEL,
    Backup,
    BackupSchedule,
    BackupSpec,
    Phase,
    ScheduleStatus,
)
from addons.backup.plan import retention
from component_base.cron_schedule import Schedule

# Timers do not follow a wall clock that is set, or a machine that was suspended.
RECHECK_S = 60.0


class ScheduleController:
    """Reconciles BackupSchedules."""

    def __init__(self, clients: CustomClients, clock: Clock) -> None:
        self._clients, self._clock = clients, clock

    async def reconcile(self, key: Key) -> Result | None:
        """Start the backup that is due, and apply the retention."""
        schedule = await self._clients.schedules.find(key.name)
        if schedule is None or is_terminating(schedule):
            return None
        labelled = await self._clients.backups.list(f"{SCHEDULE_LABEL}={key.name}")
        # Backups of other data, from before a change of the schedule, are not replaced by the new ones.
        backups = [each for each in labelled if _scope(each.spec) == _scope(schedule.spec)]
        status = _with_results(schedule.status, backups)
        delay_s = RECHECK_S
        if not schedule.spec.suspend:
            try:
                started, delay_s = await self._start_due(schedule, backups)
                status = replace(status, last_schedule_time=started or status.last_schedule_time)
                for each in retention.expired(backups, schedule.spec.keep):
                    await self._clients.backups.write_status(
                        each, replace(each.status, phase=Phase.EXPIRED, message="")
                    )
            except cron.ScheduleError as error:
                status = replace(status, message=f"invalid schedule: {error}")
        await self._clients.schedules.write_status(schedule, status)
        return Result(requeue_after_s=delay_s)

    async def _start_due(self, schedule: BackupSchedule, backups: Sequence[Backup]) -> tuple[datetime | None, float]:
        """Start the latest backup that is due, unless one still runs; return its time, and the seconds to wait."""
        spec = schedule.spec
        now = self._clock.now()
        if spec.time_zone and not cron.is_time_zone(spec.time_zone):
            raise cron.ScheduleError(f"unknown time zone {spec.time_zone!r}; expected e.g. Europe/Berlin")
        since = schedule.status.last_schedule_time or schedule.metadata.creation_timestamp.ToDatetime(UTC)
        due = Schedule(spec.schedule, ZoneInfo(spec.time_zone) if spec.time_zone else UTC).due(since, now)
        delay_s = min(RECHECK_S, (due.next - now).total_seconds()) if due.next else RECHECK_S
        if not due.latest or any(each.status.phase in ACTIVE for each in backups):
            return None, delay_s
        name = schedule.metadata.name
        metadata = ObjectMeta(name=f"{name}-{due.latest:%Y%m%d-%H%M}", labels={SCHEDULE_LABEL: name})
        wanted = BackupSpec(spec.repository, spec.namespaces, spec.timeout_seconds, spec.verify)
        with suppress(errors.AlreadyExists):
            await self._clients.backups.create(metadata, wanted)
        return due.latest, delay_s


def _with_results(status: ScheduleStatus, backups: Sequence[Backup]) -> ScheduleStatus:
    """Return a status with the last success among some backups, and the failure after it."""
    status = replace(status, message="")
    for backup in backups:
        ended = backup.status.completion_time
        if backup.status.phase is Phase.COMPLETED:
            verified = ended if backup.status.verification else status.last_verified_time
            status = replace(status, last_successful_time=ended, last_verified_time=verified, message="")
        elif backup.status.phase in FINISHED:
            status = replace(status, message=f"{backup.metadata.name} failed: {backup.status.message}")
    return status


def _scope(spec: BackupSpec) -> tuple[str, set[str]]:
    return spec.repository, set(spec.namespaces)
