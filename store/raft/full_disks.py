"""The members whose disks are full.

An alarm in the log, as for the quota, would need the space that is missing, and would stop the writes of all members.
So a member with a full disk keeps telling the others, and its alarm ends when it stops.
"""

from __future__ import annotations

from collections.abc import Callable

import structlog

from store.errors import DiskFull, MemberDiskFull, StoreError
from store.raft.pysyncobj_node import PySyncObjNode
from store.raft.transport import RaftTransport

log = structlog.get_logger(__name__)

# Interval in which a member with a full disk tries to get space, and notifies the others.
CHECK_S = 0.5
NOTICE_TTL_S = 4 * CHECK_S


class FullDisks:
    """Knows which members can write.

    Attributes:
        is_own_full: whether the disk of this member is full.
    """

    def __init__(self, node: PySyncObjNode, transport: RaftTransport, clock: Callable[[], float]) -> None:
        """`clock` returns monotonic seconds."""
        self._node = node
        self._transport = transport
        self._clock = clock
        self._noticed_at: dict[int, float] = {}
        self._check_at = 0.0
        self.is_own_full = False
        transport.on_disk_full = self._record_notice

    def _record_notice(self, member: int) -> None:
        self._noticed_at[member] = self._clock()

    def set_own(self, is_full: bool) -> None:
        """Record the state of this member's disk."""
        if is_full and not self.is_own_full:
            log.error("disk is full, refusing writes until there is space; free some on the disk of the data directory")
        elif self.is_own_full and not is_full:
            log.info("disk has space again, accepting writes")
        self.is_own_full = is_full

    def notify_if_due(self) -> bool:
        """Notify the other members if this member's disk is full and CHECK_S have passed; return whether it did."""
        if not self.is_own_full or self._clock() < self._check_at:
            return False
        self._check_at = self._clock() + CHECK_S
        self._transport.send_disk_full()
        return True

    def members(self) -> frozenset[int]:
        """Return the members whose disks are full, including this one."""
        if self._noticed_at:
            oldest = self._clock() - NOTICE_TTL_S
            self._noticed_at = {member: at for member, at in self._noticed_at.items() if at > oldest}
        return frozenset([*self._noticed_at, *([self._node.member] if self.is_own_full else [])])

    def writable_quorum(self) -> list[int]:
        """Return the reachable voters that have space, if they are a majority; otherwise none."""
        voters, full = self._node.configuration.voters(), self.members()
        writable = [voter for voter in voters if voter not in full and self._node.is_reachable(voter)]
        return writable if len(writable) > len(voters) / 2 else []

    def refusal(self) -> StoreError | None:
        """Return the error for a write at this member, or None if it can go ahead."""
        if not self.is_own_full and not self._noticed_at:
            return None
        if not self.writable_quorum() and not self.members().isdisjoint(self._node.configuration.voters()):
            return DiskFull()
        return MemberDiskFull() if self.is_own_full else None
