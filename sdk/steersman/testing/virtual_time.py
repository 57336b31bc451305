"""An event loop on virtual time: when no callback is ready, its clock jumps to the next timer.

All participants must run in this loop. Its clock stands still while a socket has data or a thread of its executor is
busy. Other processes are not waited for: years of virtual time can pass between two of their packets.
"""

from __future__ import annotations

import asyncio
import selectors
from collections.abc import Callable, Coroutine
from datetime import UTC, datetime, timedelta
from typing import Any, TypeVar

T = TypeVar("T")

# Objects have names with hashes of times, so a run can be repeated only from the same time.
VIRTUAL_START = datetime(2026, 1, 1, tzinfo=UTC)


class _Selector(selectors.DefaultSelector):
    """Polls for events without blocking, and advances the loop's clock instead."""

    loop: VirtualLoop

    def select(self, timeout: float | None = None) -> list[Any]:
        ready = super().select(0)
        if ready or timeout == 0:
            return ready
        if timeout is None or self.loop.threads:
            # Block until a thread finishes or, without timers, until a socket has data.
            return super().select(None)
        self.loop.pass_time(timeout)
        return ready


class VirtualLoop(asyncio.SelectorEventLoop):
    """Runs timers in order, without waiting for them."""

    def __init__(self) -> None:
        """Create a loop at time 0."""
        self._now = 0.0
        self.threads = 0
        selector = _Selector()
        selector.loop = self
        super().__init__(selector)
        # Timers are due at their exact time, because the clock advances only by `pass_time`.
        self._clock_resolution = 1e-9

    def time(self) -> float:
        """Return the seconds of virtual time since the creation of the loop."""
        return self._now

    def pass_time(self, seconds: float) -> None:
        """Advance the clock. The selector calls it when no callback is ready."""
        self._now += max(0.0, seconds)

    def run_in_executor(self, executor: Any, func: Callable[..., T], *args: Any) -> asyncio.Future[T]:  # type: ignore[override]
        """Run a function in a thread, and stop the clock until it returns."""
        future: asyncio.Future[T] = super().run_in_executor(executor, func, *args)
        self.threads += 1
        future.add_done_callback(self._thread_done)
        return future

    async def shutdown_default_executor(self, timeout: float | None = None) -> None:
        """Wait for the executor's threads without the timeout of Python 3.12, which would pass at once."""
        await super().shutdown_default_executor()

    def _thread_done(self, _future: asyncio.Future[Any]) -> None:
        self.threads -= 1


class VirtualClock:
    """The clock of an event loop, virtual or real."""

    def __init__(self, loop: asyncio.AbstractEventLoop, start: datetime | None = None) -> None:
        """Create a clock that shows `start` now; by default the machine's time, or VIRTUAL_START on virtual time."""
        self._loop = loop
        first = start or (VIRTUAL_START if isinstance(loop, VirtualLoop) else datetime.now(UTC))
        self._origin = first - timedelta(seconds=loop.time())

    def now(self) -> datetime:
        """Return the loop's current time in UTC."""
        return self._origin + timedelta(seconds=self._loop.time())

    def monotonic(self) -> float:
        """Return the loop's time in seconds."""
        return self._loop.time()

    async def sleep(self, seconds: float) -> None:
        """Sleep for some seconds of the loop's time."""
        await asyncio.sleep(seconds)


def run_virtual(main: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine like `asyncio.run`, but on virtual time."""
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        return runner.run(main)
