"""Schedules in time zones."""

from __future__ import annotations

import random
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from steersman.rules.validation.workloads.cron import ScheduleError

from component_base.cron_schedule import MISSED_MAX, Schedule


def at(text: str) -> datetime:
    return datetime.fromisoformat(text).replace(tzinfo=UTC)


def starts(schedule: str, zone: str, since: str, number: int) -> list[str]:
    """Return the next starts after a time, in UTC."""
    found, moment = [], at(since)
    for _ in range(number):
        following = Schedule(schedule, ZoneInfo(zone)).due(moment, moment).next
        assert following is not None
        found.append(f"{following:%m-%d %H:%M}")
        moment = following
    return found


@pytest.mark.parametrize(
    ("schedule", "zone", "since", "expected"),
    [
        ("*/20 * * * *", "UTC", "2026-01-01T00:05", ["01-01 00:20", "01-01 00:40", "01-01 01:00"]),
        ("@daily", "Europe/Athens", "2026-01-01T00:00", ["01-01 22:00", "01-02 22:00"]),
        ("@every 90m", "UTC", "2026-01-01T00:10", ["01-01 01:40", "01-01 03:10"]),
        ("0 0 1 jan ?", "UTC", "2026-01-01T00:00", ["01-01 00:00"]),
        # Day and weekday: one of them, unless one is "*".
        ("0 0 */10 * 1", "UTC", "2026-01-01T00:00", ["01-05 00:00", "01-11 00:00", "01-12 00:00"]),
        ("0 0 * * 5/1", "UTC", "2026-01-01T00:00", ["01-02 00:00", "01-03 00:00", "01-09 00:00"]),
        ("0 0 29 2 *", "UTC", "2026-01-01T00:00", ["02-29 00:00"]),
        # In Berlin, 2026-03-29 has no 02:30, and 2026-10-25 has two.
        ("30 2 * * *", "Europe/Berlin", "2026-03-28T12:00", ["03-29 01:00", "03-30 00:30"]),
        ("30 2 * * *", "Europe/Berlin", "2026-10-24T12:00", ["10-25 00:30", "10-26 01:30"]),
        ("30 2 * * *", "Europe/Berlin", "2026-10-25T01:10", ["10-26 01:30"]),
        ("30 * * * *", "Europe/Berlin", "2026-10-25T00:10", ["10-25 00:30", "10-25 01:30", "10-25 02:30"]),
    ],
)
def test_starts(schedule: str, zone: str, since: str, expected: list[str]) -> None:
    assert starts(schedule, zone, since, len(expected)) == expected


@pytest.mark.parametrize("schedule", ["0 0 30 2 *", "0 0 31 4,6,9,11 *", "0 0 31 */2 2-1", "nonsense"])
def test_schedules_without_a_start(schedule: str) -> None:
    with pytest.raises(ScheduleError):
        Schedule(schedule, UTC)


def test_missed_starts_are_counted_up_to_a_limit() -> None:
    due = Schedule("* * * * *", UTC).due(at("2026-01-01T00:00"), at("2026-01-01T00:05"))
    assert (due.latest, due.missed, due.next) == (at("2026-01-01T00:05"), 5, at("2026-01-01T00:06"))
    for schedule in ("* * * * *", "@every 1m"):
        due = Schedule(schedule, UTC).due(at("1996-01-01T00:00"), at("2026-01-01T00:05"))
        assert (due.latest, due.missed, due.next) == (at("2026-01-01T00:05"), MISSED_MAX + 1, at("2026-01-01T00:06"))


def test_the_last_start_is_the_same_whether_few_or_many_were_missed() -> None:
    source = random.Random(1)
    for _ in range(200):
        zone = ZoneInfo(source.choice(("Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "UTC")))
        minute, hour = source.choice(("*", "*/7", "30", "5/20")), source.choice(("*", "*/5", "2", "1-3"))
        schedule = Schedule(f"{minute} {hour} * * *", zone)
        changes = ("2026-03-29T01:00", "2026-10-25T01:00", "2026-11-01T06:00", "2026-04-04T15:00")
        now = at(source.choice(changes)) + timedelta(minutes=source.randrange(-120, 120))
        since = now - timedelta(days=2)
        expected = None
        for moment in schedule._after(since):
            if moment > now:
                break
            expected = moment
        if expected is not None:
            assert schedule._last(since, now) == expected
        assert schedule.due(since, now).latest == expected
