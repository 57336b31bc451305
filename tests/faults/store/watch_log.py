"""Events that a watcher has received over the whole run of a cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field

import grpc

from tests.store.client import Client, StreamEnded


@dataclass(frozen=True)
class Write:
    """One revision: the value that a key got."""

    revision: int
    key: bytes
    value: bytes


@dataclass
class WatchLog:
    """One watch on all keys, resumed after interruptions at the member that `choose` returns."""

    choose: Callable[[], Client]
    # After this many seconds without events, another member is tried: a partitioned member sends none.
    silence_timeout_s: float
    writes: list[Write] = field(default_factory=list)

    @property
    def last(self) -> int:
        return self.writes[-1].revision if self.writes else 1

    async def record(self) -> None:
        """Record events until cancelled. Raises AssertionError at a gap, a duplicate or a wrong order."""
        while True:
            call = self.choose().watch_stream()
            try:
                async with asyncio.timeout(self.silence_timeout_s + 2):
                    await call.create(b"", b"\0", start_revision=self.last + 1)
                while True:
                    response = await call.read(self.silence_timeout_s)
                    assert not response.canceled, response
                    for event in response.events:
                        assert event.kv.mod_revision == self.last + 1, (
                            f"a watch received revision {event.kv.mod_revision} after {self.last}"
                        )
                        self.writes.append(Write(event.kv.mod_revision, event.kv.key, event.kv.value))
            except (TimeoutError, StreamEnded, grpc.aio.AioRpcError, asyncio.InvalidStateError):
                await asyncio.sleep(0.05)
            finally:
                call.cancel()
