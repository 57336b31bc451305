"""When the leader sends AppendEntries, and to which followers.

A message costs the leader and a follower more than several puts in it, and a commit needs a quorum only. In a burst of
writes the other followers therefore get several entries in one message. With followers A and B, of which A is quicker:

    time    event      message to A    message to B
    0 ms    entry 7    7               7
    3 ms    entry 8    8
    7 ms    entry 9    9
    11 ms   entry 10   10              8, 9, 10        BROADCAST_INTERVAL_S after the last broadcast
    13 ms   entry 11   11
    18 ms   timer      commit index    11              BROADCAST_DELAY_S after the last message

If A stalls, the timer sends the entry to B, which then has the longest log and takes A's place.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from store.raft.pysyncobj_node import PySyncObjNode

# Entries that follow a broadcast within this time go to a quorum only.
BROADCAST_INTERVAL_S = 0.01
# Longest silence of the leader while a follower lacks entries or the commit index.
BROADCAST_DELAY_S = 0.005


class Replication:
    """The leader's messages between heartbeats.

    Attributes:
        is_broadcast_due: whether the next tick must call `broadcast`.
    """

    def __init__(self, node: PySyncObjNode, clock: Callable[[], float], wake: Callable[[], None]) -> None:
        """`clock` returns monotonic seconds, and `wake` schedules a tick."""
        self._node = node
        self._clock = clock
        self._wake = wake
        self._loop = asyncio.get_running_loop()
        self._last_broadcast = float("-inf")
        self._timer: asyncio.TimerHandle | None = None
        self.is_broadcast_due = False

    def broadcast(self) -> None:
        """Send entries and the commit index to all followers."""
        self._cancel_timer()
        self.is_broadcast_due = False
        self._last_broadcast = self._clock()
        self._node.send_entries()

    def replicate(self) -> None:
        """Send new entries to a quorum now, and to all followers soon."""
        if self._node.is_single_voter or self._clock() - self._last_broadcast >= BROADCAST_INTERVAL_S:
            self.broadcast()
            return
        self._node.send_entries_to_quorum()
        self._cancel_timer()
        self.schedule_broadcast()

    def schedule_broadcast(self) -> None:
        """Broadcast soon, unless new entries do so before."""
        if self._timer is None:
            self._timer = self._loop.call_later(BROADCAST_DELAY_S, self._on_timer)

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _on_timer(self) -> None:
        self._timer = None
        self.is_broadcast_due = True
        self._wake()
