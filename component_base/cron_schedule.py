"""Times of a schedule in its time zone.

`cronsim` finds the times, as Debian's cron does when clocks change: a start in the hour that is skipped in spring
follows right after it, and a start in the hour that is repeated in autumn happens once. Schedules with "*" as minute or
hour, or a step of it, go by elapsed time.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, tzinfo

from cronsim import CronSim, CronSimError
from steersman.rules.validation.workloads import cron

_NAMED = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}
_EVERY = re.compile(r"@every (?:([0-9]+)h)?(?:([0-9]+)m)?(?:([0-9.]+)s)?")
_DAY, _WEEKDAY = 2, 4
_HIGHEST = (59, 23, 31, 12, 6)
# Names of jobs contain the minute.
INTERVAL_MIN = timedelta(minutes=1)
INTERVAL_MAX_S = 100 * 366 * 86400.0
# More missed starts than this are a sign of a wrong clock.
MISSED_MAX = 100


@dataclass(frozen=True)
class Due:
    """Starts of a schedule.

    Attributes:
        latest: the last one that is due; None: none is.
        missed: number of starts that are due, at most `MISSED_MAX` + 1.
        next: the first one in the future; None: none within 50 years.
    """

    latest: datetime | None
    missed: int
    next: datetime | None


class Schedule:
    """A schedule in a time zone. All times that it returns are in UTC."""

    def __init__(self, text: str, zone: tzinfo) -> None:
        """Parse a schedule.

        Raises:
            ScheduleError: it is invalid, or never due.
        """
        cron.check(text)
        self._zone = zone
        self._interval = _interval(text)
        self._expression = "" if self._interval else _for_cronsim(_NAMED.get(text, text))
        if not self._interval and next(self._after(datetime(2000, 1, 1, tzinfo=UTC)), None) is None:
            raise cron.ScheduleError(f"{text!r} is never due: no month that it names has such a day")

    def due(self, since: datetime, now: datetime) -> Due:
        """Return the starts after `since`, which is the last one or the creation of the CronJob."""
        if self._interval:
            count = max(0, (now - since) // self._interval)
            last = since + count * self._interval
            return Due(last if count else None, min(count, MISSED_MAX + 1), last + self._interval)
        latest: datetime | None = None
        missed = 0
        for moment in self._after(since):
            if moment > now:
                return Due(latest, missed, moment)
            latest, missed = moment, missed + 1
            if missed > MISSED_MAX:
                return Due(self._last(since, now), missed, next(self._after(now), None))
        return Due(latest, missed, None)

    def _after(self, moment: datetime) -> Iterator[datetime]:
        """Yield the starts after a time."""
        try:
            for found in CronSim(self._expression, moment.astimezone(self._zone)):
                # In a repeated hour, it yields the start of the first one again.
                if (utc := found.astimezone(UTC)) > moment:
                    yield utc
        except CronSimError:
            return

    def _last(self, since: datetime, now: datetime) -> datetime:
        """Return the last start that is due; there is one after `since`."""
        # cronsim can go backwards, but errs where clocks change by half an hour.
        window, latest = timedelta(hours=1), since
        while latest == since:
            for moment in self._after(max(since, now - window)):
                if moment > now:
                    break
                latest = moment
            window *= 4
        return latest


def _interval(text: str) -> timedelta | None:
    match = _EVERY.fullmatch(text)
    if match is None:
        return None
    hours, minutes, seconds = (float(part or 0) for part in match.groups())
    return max(INTERVAL_MIN, timedelta(seconds=int(min(hours * 3600 + minutes * 60 + seconds, INTERVAL_MAX_S))))


def _for_cronsim(text: str) -> str:
    """Return the same schedule in the form that cronsim reads as Kubernetes does.

    A day has to match both fields for days if one of them is "*", and otherwise one of them. For cronsim, "*/2" counts
    as "*", and a 7 as Sunday.
    """
    return " ".join(_field(position, field) for position, field in enumerate(text.split()))


def _field(position: int, text: str) -> str:
    parts = text.replace("?", "*").split(",")
    if any(part in ("*", "*/1") for part in parts):
        return "*"
    is_day = position in (_DAY, _WEEKDAY)
    lowest, highest = int(position in (_DAY, _DAY + 1)), _HIGHEST[position]
    found = []
    for part in parts:
        values, slash, step = part.partition("/")
        if values == "*" and is_day:
            values = f"{lowest}-{highest}"
        elif slash and values != "*" and "-" not in values:
            values = f"{values}-{highest}"
        found.append(values + slash + step)
    return ",".join(found)
