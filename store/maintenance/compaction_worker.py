"""Frees the memory of compacted versions in small steps."""

from __future__ import annotations

import asyncio

from store.replica import Replica

# Revisions per step: one or two milliseconds of work.
STEP_REVISIONS = 500


class CompactionWorker:
    """Runs after each compaction. It holds the `history` lock, as does everything that reads old versions."""

    def __init__(self, replica: Replica, history: asyncio.Lock) -> None:
        self._replica = replica
        self._history = history
        self._requested = asyncio.Event()
        self._idle = asyncio.Event()
        self._idle.set()
        self._task: asyncio.Task[None] | None = None
        replica.on_applied(lambda _proposal, _result: self._request_sweep(), "compaction")
        replica.on_replaced(self._request_sweep)

    def _request_sweep(self) -> None:
        self._idle.clear()
        self._requested.set()

    async def wait_idle(self) -> None:
        """Return when everything that was compacted before the call is freed."""
        await self._idle.wait()

    def start(self) -> None:
        """Start the worker."""
        self._task = asyncio.create_task(self._run())
        self._request_sweep()

    async def stop(self) -> None:
        """Stop the worker."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)

    async def _run(self) -> None:
        while True:
            await self._requested.wait()
            self._requested.clear()
            more = True
            while more:
                async with self._history:
                    more = self._replica.state_machine.keyspace.sweep(STEP_REVISIONS)
                await asyncio.sleep(0)
            if not self._requested.is_set():
                self._idle.set()
