"""Time in which this process ran, for timeouts that judge others.

A process that was stopped, swapped out, paused with its virtual machine or busy in its event loop has heard nothing
meanwhile. Its timers are overdue when it continues, and fire before it reads the messages that are waiting. So the
silence of a peer is measured by `RunningClock` or `RunningTimeout`.

A lease that this process holds needs the opposite, because it expires for the others in any case: `boot_time`.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from types import TracebackType

from steersman.clock import Clock, RealClock

# A stall counts as this share of a period, so that the timeouts of a process that is always late still expire.
STALL_SHARE = 0.25
# A timeout reads its clock in this many steps, of at most STEP_MAX_S.
STEPS, STEP_MAX_S = 4, 1.0
_ROUNDING_S = 1e-6


class RunningClock:
    """Seconds since its creation, without stalls. A gap of more than two periods between readings is a stall.

    Attributes:
        has_stalled: whether a reading has found a stall.
    """

    def __init__(self, monotonic: Callable[[], float], period_s: float) -> None:
        """`period_s` is the longest usual time between two readings."""
        self._monotonic = monotonic
        self._period_s = period_s
        self._read_at_s = monotonic()
        self._total_s = 0.0
        self.has_stalled = False

    def __call__(self) -> float:
        """Read the clock."""
        now_s = self._monotonic()
        gap_s, self._read_at_s = now_s - self._read_at_s, now_s
        if gap_s > 2 * self._period_s:
            gap_s, self.has_stalled = STALL_SHARE * self._period_s, True
        self._total_s += gap_s
        return self._total_s


class RunningTimeout:
    """Like `asyncio.timeout`, but time in which the event loop stalled does not count."""

    def __init__(self, seconds: float) -> None:
        """Start the timeout; enter it at once."""
        self._loop = asyncio.get_running_loop()
        self._seconds = seconds
        self._step_s = min(seconds / STEPS, STEP_MAX_S)
        self._clock = RunningClock(self._loop.time, self._step_s)
        self._timeout = asyncio.timeout(None)
        self._timer: asyncio.TimerHandle

    @property
    def has_stalled(self) -> bool:
        """True if the event loop has stalled since the start."""
        self._clock()
        return self._clock.has_stalled

    async def __aenter__(self) -> None:
        """Begin to count."""
        await self._timeout.__aenter__()
        self._timer = self._loop.call_later(self._step_s, self._check)

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        """Raise TimeoutError if the time has run out."""
        self._timer.cancel()
        await self._timeout.__aexit__(kind, error, trace)

    def _check(self) -> None:
        left_s = self._seconds - self._clock()
        if left_s > _ROUNDING_S:
            self._timer = self._loop.call_later(min(left_s, self._step_s), self._check)
        else:
            self._timeout.reschedule(self._loop.time())


def boot_time(clock: Clock) -> float:
    """Return monotonic seconds that include the time in which the machine was suspended, where it has such a clock."""
    if type(clock) is RealClock and hasattr(time, "CLOCK_BOOTTIME"):
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    return clock.monotonic()
