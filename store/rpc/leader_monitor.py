"""etcd's `hasleader`: a client asks that its stream end when the member loses the leader, and so falls behind."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from store.errors import NoLeader

if TYPE_CHECKING:
    from grpcwire.server.server_call import ServerCall

REQUIRE_LEADER = ("hasleader", "true")
# Streams end after this many checks in a row without a leader. An ordinary election ends none.
CHECKS_MAX = 3


class LeaderMonitor:
    """Checks for a leader once in each election timeout, while a stream requires one."""

    def __init__(self, has_leader: Callable[[], bool], election_timeout_s: float) -> None:
        self._has_leader = has_leader
        self._period_s = election_timeout_s
        # An ordered set.
        self._listeners: dict[Callable[[], None], None] = {}
        self._timer: asyncio.TimerHandle | None = None

    @contextmanager
    def guard(self, context: ServerCall, on_loss: Callable[[], None]) -> Iterator[None]:
        """Call `on_loss` if the member loses its leader during a call whose metadata requires one.

        Raises:
            NoLeader: the call requires a leader, and the member has none.
        """
        if REQUIRE_LEADER not in map(tuple, context.invocation_metadata() or ()):
            yield
            return
        if not self._has_leader():
            raise NoLeader
        self._listeners[on_loss] = None
        if self._timer is None:
            self._schedule(0)
        try:
            yield
        finally:
            self._listeners.pop(on_loss, None)
            if not self._listeners and self._timer is not None:
                self._timer.cancel()
                self._timer = None

    def _schedule(self, missed: int) -> None:
        self._timer = asyncio.get_running_loop().call_later(self._period_s, self._check, missed)

    def _check(self, missed: int) -> None:
        missed = 0 if self._has_leader() else missed + 1
        self._schedule(missed)
        if missed >= CHECKS_MAX:
            for listener in list(self._listeners):
                listener()
