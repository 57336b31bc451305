"""Runs the syncs of the journal: in a thread, or in the event loop while the disk is faster than a thread switch.

Handing work to a thread and back takes about as long as a sync on a good disk. In either case, everything that arrives
during one sync shares the next one.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from queue import SimpleQueue
from typing import Protocol

from typing_extensions import override

# Syncs that take less on average run in the event loop. The time includes waiting for a processor on a busy machine.
QUICK_S = 0.002
# Weight of the last sync in the moving average: one of 16 ms sends the next ones to the thread.
LAST_SYNC_WEIGHT = 1 / 8

Done = Callable[[Exception | None], None]


class Syncer(Protocol):
    """Runs one sync at a time."""

    def run(self, work: Callable[[], object], done: Done) -> None:
        """Run `work`, then call `done` in the caller's thread with the exception that it raised, or None.

        `done` is never called before this returns.
        """
        ...

    def close(self) -> None:
        """Finish the work that is under way, and stop."""
        ...


class ThreadSyncer(Syncer):
    """Runs syncs in the event loop while they are quick on average, and otherwise in a thread."""

    def __init__(self, loop: asyncio.AbstractEventLoop, clock: Callable[[], float]) -> None:
        self._loop = loop
        self._clock = clock
        # An unknown disk counts as slow.
        self._average_s = 2 * QUICK_S
        self._queue: SimpleQueue[tuple[Callable[[], object], Done] | None] = SimpleQueue()
        self._thread = threading.Thread(target=self._serve, name="syncer", daemon=True)
        self._thread.start()

    @override
    def run(self, work: Callable[[], object], done: Done) -> None:
        if self._average_s < QUICK_S:
            self._loop.call_soon(done, self._do(work))
        else:
            self._queue.put((work, done))

    @override
    def close(self) -> None:
        self._queue.put(None)
        self._thread.join()

    def _do(self, work: Callable[[], object]) -> Exception | None:
        begun = self._clock()
        error: Exception | None = None
        try:
            work()
        except Exception as raised:
            error = raised
        self._average_s += (self._clock() - begun - self._average_s) * LAST_SYNC_WEIGHT
        return error

    def _serve(self) -> None:
        while (item := self._queue.get()) is not None:
            work, done = item
            error = self._do(work)
            try:
                self._loop.call_soon_threadsafe(done, error)
            except RuntimeError:
                # The loop is closed during shutdown, so no caller is left.
                return
