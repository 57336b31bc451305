"""The consensus interface: everything that changes the replicated state goes through a `Proposer`."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

from etcd.log_pb2 import MembershipChange, Proposal
from etcd.peer_pb2 import Answer, Question

from store.state_machine import ApplyResult

# Field numbers of `Proposal`. They name the type of a request that is passed on in serialized form.
PUT = Proposal.PUT_FIELD_NUMBER
DELETE_RANGE = Proposal.DELETE_RANGE_FIELD_NUMBER
TXN = Proposal.TXN_FIELD_NUMBER
COMPACTION = Proposal.COMPACTION_FIELD_NUMBER
LEASE_GRANT = Proposal.LEASE_GRANT_FIELD_NUMBER
LEASE_REVOKE = Proposal.LEASE_REVOKE_FIELD_NUMBER
LEASE_CHECKPOINT = Proposal.LEASE_CHECKPOINT_FIELD_NUMBER
LEASE_EXPIRY = Proposal.LEASE_EXPIRY_FIELD_NUMBER
ALARM = Proposal.ALARM_FIELD_NUMBER
MEMBER_ATTRIBUTES = Proposal.MEMBER_ATTRIBUTES_FIELD_NUMBER


@dataclass(frozen=True)
class RaftStatus:
    """Raft status of a member.

    Attributes:
        leader: 0 if unknown.
        index: the last committed entry that this member knows.
        full_disks: the members whose disks are full.
    """

    member: int
    leader: int
    term: int
    index: int
    applied: int
    full_disks: frozenset[int] = frozenset()

    @property
    def is_leader(self) -> bool:
        """True if this member believes that it leads."""
        return self.leader == self.member


class Proposer(Protocol):
    """Replicates changes in one order for all members.

    After `RequestTimeout` and `LeaderChanged` the change may have been applied, or may still be. After any other error
    it was not and will not be.
    """

    def status(self) -> RaftStatus:
        """Return the status of this member."""
        ...

    @property
    def term(self) -> int:
        """Current term of this member."""
        ...

    async def propose(self, kind: int, request: bytes) -> ApplyResult:
        """Replicate a request, apply it here, and return the result.

        Args:
            kind: field number of the request in `Proposal`.
            request: the serialized request.

        Raises:
            NotSupportedForLearner: this member is a learner.
            DiskFull, MemberDiskFull: the cluster, or this member, has no space for it.
            TooManyRequests, RequestTimeout, LeaderChanged, Stopped: see the class.
        """
        ...

    async def barrier(self) -> None:
        """Return when every change that was acknowledged by any member before the call is applied here.

        Raises:
            NotSupportedForLearner: this member is a learner.
            MemberDiskFull: this member cannot follow the log.
            RequestTimeout, LeaderChanged, Stopped: this could not be confirmed.
        """
        ...

    async def change_members(self, change: MembershipChange) -> ApplyResult:
        """Replicate a membership change. A follower forwards it to the leader.

        Raises:
            MemberExists, PeerURLExists, TooManyLearners, MemberNotFound, MemberNotLearner: the change is invalid.
            LearnerNotReady: the log of the learner to promote is too far behind.
            NotEnoughStartedMembers: the started members would be no quorum.
            RequestTimeout, LeaderChanged, Stopped: see the class.
        """
        ...

    async def ask_leader(self, question: Question) -> Answer:
        """Send the leader a question that only it can answer. For members that do not lead.

        Raises:
            NotLeader: no other member is known to lead.
            RequestTimeout: the leader does not answer.
            StoreError: the error with which the leader answered.
        """
        ...

    async def transfer_leadership(self, target: int) -> None:
        """Transfer leadership to member `target`.

        Raises:
            NotLeader: this member does not lead.
            BadTransferee: `target` is no voter.
            RequestTimeout: `target` did not take over in time.
        """
        ...

    def on_leadership(self, listener: Callable[[bool], None]) -> None:
        """Call `listener` with True when this member becomes leader, and with False when it loses leadership."""
        ...
