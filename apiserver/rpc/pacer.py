"""Spreads the starts of watches over turns of the event loop.

After a restart all nodes open their watches together, about 70 each. Heartbeats would wait behind them for seconds.
"""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from collections.abc import Hashable

from apiserver import errors
from apiserver.flowcontrol import RETRY_S

STARTS_PER_TURN = 16
# Beyond this number of waiting starts, a flow that has one waiting is refused.
WAITING_MAX = 50_000


class Pacer:
    """Lets a few callers go on in each turn of the event loop, from each flow in rotation. It begins closed."""

    def __init__(self) -> None:
        self._flows: OrderedDict[Hashable, dict[asyncio.Future[None], None]] = OrderedDict()
        self._waiting = 0
        self._is_open = self._is_scheduled = False

    def open(self) -> None:
        """Begin to let callers go on."""
        self._is_open = True
        self._schedule()

    def enter(self, flow: Hashable) -> asyncio.Future[None]:
        """Return a future that is done when it is the caller's turn. The caller calls `leave` in any case.

        Raises:
            Overloaded: too many callers wait.
        """
        if self._waiting >= WAITING_MAX and flow in self._flows:
            raise errors.Overloaded("watch-start", RETRY_S)
        turn: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._flows.setdefault(flow, {})[turn] = None
        self._waiting += 1
        self._schedule()
        return turn

    def leave(self, flow: Hashable, turn: asyncio.Future[None]) -> None:
        """Give up a turn, if it has not come."""
        queue = self._flows.get(flow, {})
        if turn in queue:
            del queue[turn]
            self._waiting -= 1
            if not queue:
                del self._flows[flow]

    def _schedule(self) -> None:
        if self._is_open and self._flows and not self._is_scheduled:
            self._is_scheduled = True
            asyncio.get_running_loop().call_soon(self._release)

    def _release(self) -> None:
        released = 0
        while self._flows and released < STARTS_PER_TURN:
            flow, queue = self._flows.popitem(last=False)
            turn = next(iter(queue))
            del queue[turn]
            self._waiting -= 1
            if queue:
                self._flows[flow] = queue
            if not turn.done():
                turn.set_result(None)
                released += 1
        self._is_scheduled = False
        self._schedule()
