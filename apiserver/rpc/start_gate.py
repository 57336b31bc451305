"""Holds requests back until an apiserver that has just started can serve them."""

from __future__ import annotations

import asyncio
from collections.abc import Hashable

from apiserver import errors
from apiserver.rpc.pacer import Pacer

# Maximum time that a request waits for an apiserver that has not read the store.
START_MAX_S = 5.0
_NOT_READ = "the apiserver has started, but has not read the store yet"


class StartGate:
    """Opens in two steps, because reading the pods of a large cluster takes longer than heartbeats can wait.

    Attributes:
        is_live: set when all kinds except pods and events are read. Heartbeats and leases can be served.
        is_ready: set when all requests can be authenticated and authorized.
    """

    def __init__(self) -> None:
        self.is_live, self.is_ready = asyncio.Event(), asyncio.Event()
        self._watches = Pacer()

    def open(self) -> None:
        """Let all requests pass."""
        self.is_live.set()
        self.is_ready.set()
        self._watches.open()

    async def wait(self, *, is_liveness: bool = False) -> None:
        """Wait until a request can be served: before, its caller might be refused.

        Raises:
            StorageUnavailable: it takes too long.
        """
        try:
            async with asyncio.timeout(START_MAX_S):
                await (self.is_live if is_liveness else self.is_ready).wait()
        except TimeoutError as error:
            raise errors.StorageUnavailable(_NOT_READ) from error

    async def wait_for_watch(self, flow: Hashable) -> None:
        """Wait until a watch may start. Once the store answers there is no time limit: retries would add to the load.

        Raises:
            StorageUnavailable: the store was not read in time.
            Overloaded: too many watches wait.
        """
        turn = self._watches.enter(flow)
        try:
            if not self.is_live.is_set():
                await asyncio.wait({turn}, timeout=START_MAX_S)
                if not self.is_live.is_set():
                    raise errors.StorageUnavailable(_NOT_READ)
            await turn
        finally:
            self._watches.leave(flow, turn)
