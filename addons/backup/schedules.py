"""The controller of BackupSchedules: it creates Backups, and marks old ones as expired."""

from __future__ import annotations

from contextlib import suppress
from datetime import UTC, datetime
from zoneinfo import ZoneInfo

from steersman import errors
from steersman.clock import Clock
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.rules.conditions import is_terminating
from steersman.rules.validation.workloads import cron

from addons.backup import plan
from addons.backup.custom_objects import Backup, BackupSchedule, CustomClients, format_time
from addons.backup.model import (
    COMPLETED,
    EXPIRED,
    FINISHED,
    PARTIALLY_FAILED,
    PENDING,
    RUNNING,
    SCHEDULE_LABEL,
    BackupSpec,
)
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
        spec, status, before = schedule.spec, schedule.status, schedule.status.copy()
        labelled = await self._clients.backups.list(f"{SCHEDULE_LABEL}={key.name}")
        # Backups of other data, from before a change of the schedule, are not replaced by the new ones.
        backups = [each for each in labelled if _scope(each.spec) == _scope(spec)]
        status["message"] = ""
        for backup in backups:
            phase = backup.status.get("phase")
            if phase == COMPLETED:
                status["lastSuccessfulTime"], status["message"] = backup.status["completionTime"], ""
            elif phase in FINISHED:
                status["message"] = f"{backup.metadata.name} failed: {backup.status.get('message', '')}"
        delay_s = RECHECK_S
        if not spec.get("suspend"):
            try:
                delay_s = await self._start_due(schedule, backups)
                await self._expire(backups, spec.get("keep"))
            except cron.ScheduleError as error:
                status["message"] = f"invalid schedule: {error}"
        if status != before:
            await self._clients.schedules.write_status(schedule)
        return Result(requeue_after_s=delay_s)

    async def _start_due(self, schedule: BackupSchedule, backups: list[Backup]) -> float:
        """Start the latest backup that is due, unless one still runs; return the seconds until the next check."""
        spec, now, name = schedule.spec, self._clock.now(), schedule.metadata.name
        zone = spec.get("timeZone", "")
        if zone and not cron.is_time_zone(zone):
            raise cron.ScheduleError(f"unknown time zone {zone!r}; expected e.g. Europe/Berlin")
        last = schedule.status.get("lastScheduleTime")
        since = datetime.fromisoformat(last) if last else schedule.metadata.creation_timestamp.ToDatetime(UTC)
        due = Schedule(spec["schedule"], ZoneInfo(zone) if zone else UTC).due(since, now)
        if due.latest and not any(each.status.get("phase", PENDING) in (PENDING, RUNNING) for each in backups):
            wanted: BackupSpec = {"repository": spec["repository"], "timeoutSeconds": spec["timeoutSeconds"]}
            if "namespaces" in spec:
                wanted["namespaces"] = spec["namespaces"]
            with suppress(errors.AlreadyExists):
                await self._clients.backups.create(f"{name}-{due.latest:%Y%m%d-%H%M}", {SCHEDULE_LABEL: name}, wanted)
            schedule.status["lastScheduleTime"] = format_time(due.latest)
        return min(RECHECK_S, (due.next - now).total_seconds()) if due.next else RECHECK_S

    async def _expire(self, backups: list[Backup], keep: int | None) -> None:
        names = plan.expired([(each.metadata.name, each.status.get("phase", PENDING)) for each in backups], keep)
        restorable = [each for each in backups if each.status.get("phase") in (COMPLETED, PARTIALLY_FAILED)]
        needed = plan.last_copies([(each.metadata.name, each.status.get("claims", [])) for each in restorable])
        for backup in backups:
            if backup.metadata.name in names and backup.metadata.name not in needed:
                backup.status["phase"], backup.status["message"] = EXPIRED, ""
                await self._clients.backups.write_status(backup)


def _scope(spec: BackupSpec) -> tuple[str, set[str]]:
    return spec["repository"], set(spec.get("namespaces", ()))
