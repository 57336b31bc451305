"""The Proposer of a Raft cluster: drives PySyncObj from the event loop.

`_cycle` is the loop of a member: process received messages and new proposals, let PySyncObj tick, sync the journal,
then send. Proposals that arrive during a sync share the next log entry and the next sync.

A member whose disk is full refuses proposals and gives up leadership. It takes part in Raft as long as the reserve of
its log lasts. After that it is blocked: silent like a member that is down, until the refused frame can be written.
"""

from __future__ import annotations

import asyncio
import functools
from collections.abc import Awaitable, Callable

import structlog
from etcd.log_pb2 import Batch, MembershipChange, SnapshotHead
from etcd.peer_pb2 import Answer, Question
from etcd.rpc_pb2 import MemberListResponse
from google.protobuf.message import DecodeError
from pysyncobj import FAIL_REASON
from typing_extensions import override

from store import errors
from store.errors import (
    BadTransferee,
    LeaderChanged,
    LearnerNotReady,
    MemberDiskFull,
    NotLeader,
    NotSupportedForLearner,
    RequestTimeout,
    Stopped,
    StoreError,
    TooManyRequests,
)
from store.mvcc.version import field
from store.raft import pysyncobj_node as raft
from store.raft.full_disks import FullDisks
from store.raft.log.journal import DurableJournal
from store.raft.log.syncer import Syncer
from store.raft.log.wal import FrameRefused
from store.raft.proposal_queue import REQUEST_TIMEOUT_S, ProposalQueue
from store.raft.proposer import Proposer, RaftStatus
from store.raft.pysyncobj_node import PySyncObjNode, Timing, member_of, node_of
from store.raft.read_index import FollowerReads, LeaderReads
from store.raft.replication import Replication
from store.raft.transport import RaftTransport
from store.replica import Replica
from store.state_machine import ApplyResult, StateMachine

log = structlog.get_logger(__name__)

SINGLE_VOTER_TICK_S = 0.5
# A learner can be promoted when it has this share of the leader's log.
LEARNER_READY_RATIO = 0.9

_PROPOSALS = Batch.PROPOSALS_FIELD_NUMBER
_REJECTIONS: dict[int, type[StoreError]] = {
    FAIL_REASON.QUEUE_FULL: TooManyRequests,
    FAIL_REASON.MISSING_LEADER: RequestTimeout,
    FAIL_REASON.DISCARDED: LeaderChanged,
    FAIL_REASON.NOT_LEADER: LeaderChanged,
    FAIL_REASON.LEADER_CHANGED: LeaderChanged,
    FAIL_REASON.UNKNOWN_OUTCOME: RequestTimeout,
}

Ask = Callable[[int, Question], Awaitable[Answer]]


# Over 250 lines: one loop with one set of flags decides what may happen while the journal is being written. Proposals,
# reads and replication have state of their own, and are in `proposal_queue`, `read_index` and `replication`.
class RaftProposer(Proposer):
    """The Proposer over PySyncObj.

    Attributes:
        failed: done when the member cannot continue, because its disk failed or a log entry cannot be applied. The
            process must end. Nothing was acknowledged that is not durable.
        removed: done when this member has been removed from the cluster.
    """

    def __init__(
        self,
        *,
        member: int,
        replica: Replica,
        journal: DurableJournal,
        transport: RaftTransport,
        make_node: Callable[[raft.LogApplier], PySyncObjNode],
        syncer: Syncer,
        timing: Timing,
        clock: Callable[[], float],
        first_batch: int,
        ask: Ask,
    ) -> None:
        """Create a member that is idle until `start`.

        Args:
            member: ID of this member.
            replica: applies committed entries.
            journal: the journal of the node.
            transport: the transport of the node.
            make_node: creates the node, given the function that applies its entries.
            syncer: runs the syncs of the journal.
            timing: the timing of the node.
            clock: monotonic seconds.
            first_batch: see `ProposalQueue`.
            ask: sends a question to another member.
        """
        self._member = member
        self._replica = replica
        self._journal = journal
        self._transport = transport
        self.node = make_node(self._apply)
        transport.node = self.node
        transport.wake = self.wake
        self._syncer = syncer
        self._timing = timing
        self._clock = clock
        self._ask = ask
        self._loop = asyncio.get_running_loop()
        self._queue = ProposalQueue(member, first_batch, clock, self.wake)
        self._replication = Replication(self.node, clock, self.wake)
        self._leader_reads = LeaderReads(self.node, transport)
        self._follower_reads = FollowerReads(self._ask_read_index, lambda: replica.state_machine.applied)
        self._leadership_listeners: list[Callable[[bool], None]] = []
        self._membership_lock = asyncio.Lock()
        self._transferring = False
        self._is_leader = False
        self._cycle_scheduled = False
        self._was_woken_during_sync = False
        self._was_tick_skipped = False
        self._syncing = False
        self._sync_began = 0.0
        self._disks = FullDisks(self.node, transport, clock)
        self._is_blocked = False
        self._is_space_check_due = False
        self._handover: asyncio.Task[None] | None = None
        self._durable_index = 0
        self._when_durable: list[Callable[[], None]] = []
        self._stopped = False
        self._timer: asyncio.TimerHandle | None = None
        self.failed: asyncio.Future[None] = self._loop.create_future()
        self.removed: asyncio.Future[None] = self._loop.create_future()

    # -- Proposer ----------------------------------------------------------------------------------------------

    @override
    def status(self) -> RaftStatus:
        # With PreVote, a follower that is cut off starts no election, and PySyncObj never forgets the leader.
        leader = self.node.leader if self._transport.hears_leader else None
        # A leader that waits for its disk does not learn of its successor.
        if not self.node.is_single_voter and self._is_stalled_for(2 * self._timing.election_s):
            leader = None
        return RaftStatus(
            self._member,
            member_of(leader) if leader is not None else 0,
            self.node.raftCurrentTerm,
            self.node.raftCommitIndex,
            self._replica.state_machine.applied,
            self._disks.members(),
        )

    def _is_stalled_for(self, seconds: float) -> bool:
        return self._is_blocked or (self._syncing and self._clock() - self._sync_began > seconds)

    @property
    @override
    def term(self) -> int:
        return int(self.node.raftCurrentTerm)

    @override
    async def propose(self, kind: int, request: bytes) -> ApplyResult:
        if not self.node.is_voter:
            raise NotSupportedForLearner
        return await self.propose_as_member(kind, request)

    def propose_as_member(self, kind: int, request: bytes) -> Awaitable[ApplyResult]:
        """Propose as `propose` does, but also from a learner: for requests of the member itself."""
        if self._stopped:
            raise Stopped
        if (refusal := self._disks.refusal()) is not None:
            raise refusal
        # A `Proposal` inside a `Batch`, encoded by hand because the request is serialized already.
        return self._queue.add(field(_PROPOSALS, field(kind, request)))

    @override
    async def barrier(self) -> None:
        if self._stopped:
            raise Stopped
        node = self.node
        if not node.is_voter:
            raise NotSupportedForLearner
        # A single voter applies every change before it acknowledges it.
        if node.is_single_voter and node.has_committed_in_term:
            return
        if self._is_blocked:
            raise MemberDiskFull
        deadline = self._clock() + REQUEST_TIMEOUT_S
        while True:
            try:
                if node.has_committed_in_term:
                    await self._confirm_leadership()
                else:
                    await self._follower_reads.wait()
                return
            except (NotLeader, LeaderChanged):
                if self._clock() > deadline:
                    raise RequestTimeout from None
                await asyncio.sleep(self._timing.heartbeat_s / 2)

    async def read_index(self) -> int:
        """Return the index up to which a follower must apply the log to serve a linearizable read. Raises NotLeader."""
        if not self.node.has_committed_in_term or self._is_blocked:
            raise NotLeader
        # Taken before the round, whose messages carry it: the follower need not wait for a later one.
        index = int(self.node.raftCommitIndex)
        if not self.node.is_single_voter:
            await self._confirm_leadership()
        return index

    async def _confirm_leadership(self) -> None:
        confirmed = self._leader_reads.confirm()
        self.wake()
        await confirmed

    async def _ask_read_index(self) -> int:
        return (await self.ask_leader(Question(read_index=True))).index

    @override
    async def ask_leader(self, question: Question) -> Answer:
        leader = self.node.leader
        if leader is None or member_of(leader) == self._member:
            raise NotLeader
        answer = await self._ask(member_of(leader), question)
        if answer.refusal:
            refusal = getattr(errors, answer.refusal, LeaderChanged)
            raise refusal()
        return answer

    @override
    def on_leadership(self, listener: Callable[[bool], None]) -> None:
        self._leadership_listeners.append(listener)
        if self._is_leader:
            listener(True)

    # -- membership and leadership -----------------------------------------------------------------------------

    @override
    async def change_members(self, change: MembershipChange) -> ApplyResult:
        deadline = self._clock() + REQUEST_TIMEOUT_S
        while True:
            try:
                if self.node.has_committed_in_term:
                    return await self.change_members_as_leader(change)
                answer = await self.ask_leader(Question(membership=change))
                return ApplyResult(MemberListResponse(members=answer.members), None, answer.revision)
            except NotLeader:
                if self._clock() > deadline:
                    raise RequestTimeout from None
                await asyncio.sleep(self._timing.heartbeat_s)

    async def change_members_as_leader(self, change: MembershipChange) -> ApplyResult:
        """Change the members, one change at a time.

        Raises:
            NotLeader: this member does not lead, or has just given up leadership because the change removes it.
            StoreError: as `change_members`.
        """
        if not self.node.has_committed_in_term:
            raise NotLeader
        async with self._membership_lock:
            self._check_change(change)
            if change.kind == MembershipChange.REMOVE and self._member == change.member.ID:
                await self._transfer_to_any()
                raise NotLeader
            number, result = self._queue.track()
            change.origin, change.number = self._member, number
            self.node.submit(raft.MEMBERSHIP, change.SerializeToString(), functools.partial(self._on_rejected, number))
            self.wake()
            return await result

    def _check_change(self, change: MembershipChange) -> None:
        members = self._replica.state_machine.members
        members.check(change)
        members.check_quorum(change)
        ready_index = LEARNER_READY_RATIO * self.node.last_index
        if change.kind == MembershipChange.PROMOTE and self.node.match_index(change.member.ID) < ready_index:
            raise LearnerNotReady

    @override
    async def transfer_leadership(self, target: int) -> None:
        if self.node.state != raft.LEADER:
            raise NotLeader
        if target == self._member:
            return
        if target not in self.node.configuration.voters():
            raise BadTransferee
        deadline = self._clock() + REQUEST_TIMEOUT_S
        # Proposals wait for the next leader, because the target must have the whole log.
        self._transferring = True
        retry_at = 0.0
        try:
            while (leader := self.node.leader) is None or member_of(leader) != target:
                now = self._clock()
                if now > deadline:
                    raise RequestTimeout
                if self.node.state == raft.LEADER and now >= retry_at and not self._syncing:
                    self.node.transferLeadership(node_of(target))
                    retry_at = now + self._timing.election_s
                self.wake()
                await asyncio.sleep(self._timing.heartbeat_s / 5)
        finally:
            self._transferring = False

    async def _transfer_to_any(self) -> None:
        """Transfer leadership to the voter that is best placed. Raises BadTransferee if there is no other voter."""
        others = [voter for voter in self.node.configuration.voters() if voter != self._member]
        if not others:
            raise BadTransferee
        full, node = self._disks.members(), self.node
        await self.transfer_leadership(
            max(others, key=lambda voter: (node.is_reachable(voter), voter not in full, node.match_index(voter)))
        )

    def mark_removed(self) -> None:
        """Complete `removed`: another member, or the log, says that the cluster has removed this member."""
        if not self.removed.done():
            self.removed.set_result(None)

    # -- the cycle ---------------------------------------------------------------------------------------------

    def start(self) -> None:
        """Join the cluster. A single voter elects itself at once.

        It commits its log in the same tick, before the first sync, and so serves reads even if the disk is full.
        """
        self._disks.set_own(self._journal.is_full)
        if self.node.is_single_voter:
            self.node.campaign()
        self._cycle()
        self._on_timer()

    async def resign(self) -> None:
        """Transfer leadership, if another voter can take it."""
        if self.node.state == raft.LEADER and not self.node.is_single_voter and not self._is_blocked:
            try:
                async with asyncio.timeout(self._timing.election_s * 2):
                    await self._transfer_to_any()
            except (StoreError, TimeoutError) as error:
                log.info("leadership transfer failed", reason=type(error).__name__)

    def stop(self) -> None:
        """Leave the event loop; callers that wait get Stopped."""
        self._stopped = True
        if self._timer is not None:
            self._timer.cancel()
        if self._handover is not None:
            self._handover.cancel()
        self._fail_callers()
        self._syncer.close()
        self.node.destroy()

    def wake(self) -> None:
        """Schedule a cycle for the next iteration of the event loop."""
        if not self._cycle_scheduled:
            self._cycle_scheduled = True
            self._loop.call_soon(self._cycle)

    def _on_timer(self) -> None:
        if self._stopped:
            return
        # A single voter sends no heartbeats.
        idle = self.node.is_single_voter and self._is_leader
        self._timer = self._loop.call_later(
            SINGLE_VOTER_TICK_S if idle else self._timing.heartbeat_s / 2, self._on_timer
        )
        self._queue.expire()
        if self._disks.notify_if_due():
            self._is_space_check_due = True
            if self._is_leader and (self._handover is None or self._handover.done()) and self._disks.writable_quorum():
                self._handover = asyncio.create_task(self.resign())
        self.wake()

    def _cycle(self) -> None:
        """Process messages and proposals, tick, sync, send.

        While a sync is under way, proposals and all messages but acknowledgements wait for the next cycle.
        """
        self._cycle_scheduled = False
        if self._stopped or self.failed.done():
            return
        try:
            if self._is_stalled_for(REQUEST_TIMEOUT_S):
                self._wait_for_disk()
                return
            if self._syncing:
                self._was_woken_during_sync = True
                self._commit_during_sync()
                return
            # The skipped tick comes first. A follower that gets entries during each sync would never apply them.
            if not self._was_tick_skipped:
                self._transport.process_inbox()
            # Received entries and votes must be durable before a tick counts them.
            self._was_tick_skipped = self._journal.is_dirty
            if not self._was_tick_skipped:
                self._tick()
                self._transport.flush_entries()
            if self._journal.is_dirty or self._is_space_check_due:
                self._start_sync()
            else:
                self._on_durable()
        except Exception as error:
            self._fail_member(error)

    def _start_sync(self) -> None:
        self._syncing, self._sync_began, self._is_space_check_due = True, self._clock(), False
        self._syncer.run(self._journal.sync, self._on_synced)

    def _wait_for_disk(self) -> None:
        """Keep memory bounded while nothing can be written, and try a refused frame again."""
        self._transport.discard_inbox()
        if self._is_space_check_due and not self._syncing:
            self._start_sync()

    def _on_frame_refused(self) -> None:
        # The entries stay in the journal, because other members may have them. Their outcome is unknown.
        self._queue.fail_all(RequestTimeout())
        self._follower_reads.fail(MemberDiskFull())
        self._leader_reads.fail(MemberDiskFull())

    def _commit_during_sync(self) -> None:
        """Answer the callers of earlier entries, which would otherwise wait for the sync of later ones."""
        node = self.node
        if not node.has_committed_in_term or node.is_single_voter:
            return
        committed = node.raftCommitIndex
        if self._transport.process_acknowledgements(self._durable_index):
            node.commit()
            self._notify_leadership()
            if node.raftCommitIndex != committed:
                self._replication.schedule_broadcast()
        if self._replication.is_broadcast_due and node.state == raft.LEADER:
            self._replication.broadcast()
        self._transport.flush_entries()

    def _tick(self) -> None:
        node = self.node
        last, committed = node.last_index, node.raftCommitIndex
        local_entries = self._submit_batches()
        self._transport.run_pre_vote()
        node.tick()
        self._notify_leadership()
        if node.state != raft.LEADER:
            self._leader_reads.fail(LeaderChanged())
            return
        # Entries of other members go to all, because their callers wait until that member has applied them.
        has_forwarded_entries = node.last_index > last + local_entries
        if self._leader_reads.start_round() or has_forwarded_entries or self._replication.is_broadcast_due:
            self._replication.broadcast()
        elif local_entries:
            self._replication.replicate()
        elif node.raftCommitIndex != committed and not node.is_single_voter:
            # No caller is waiting, so let the next AppendEntries carry the commit index.
            self._replication.schedule_broadcast()
        self._leader_reads.complete()
        if self._leader_reads.can_start_round:
            self.wake()

    def _on_synced(self, error: Exception | None) -> None:
        self._syncing = False
        self._is_blocked = isinstance(error, FrameRefused)
        if error is not None and not self._is_blocked:
            self._fail_member(error)
            return
        if self._stopped:
            return
        try:
            self._disks.set_own(self._journal.is_full)
            if (refusal := self._disks.refusal()) is not None:
                self._queue.fail_queued(refusal)
            if self._is_blocked:
                self._on_frame_refused()
                return
            self._on_durable()
        except Exception as raised:
            self._fail_member(raised)
            return
        # With other voters, the leader's own sync commits nothing.
        if self._was_tick_skipped or self.node.is_single_voter:
            self._cycle()
        if self._was_woken_during_sync:
            self._was_woken_during_sync = False
            self.wake()

    def _on_durable(self) -> None:
        self._durable_index = self.node.last_index
        self._transport.flush()
        while self._when_durable:
            self._when_durable.pop()()

    def call_when_durable(self, action: Callable[[], None]) -> None:
        """Call `action` soon, at a moment when the journal is durable and is not being written."""
        self._when_durable.append(action)
        self.wake()

    def install_snapshot(self, head: SnapshotHead, state_machine: StateMachine) -> bool:
        """Replace the state by the leader's snapshot, which must be durable here; False if it is not newer.

        Call it from `call_when_durable` only.
        """
        if head.index <= self.node.raftCommitIndex:
            return False
        self._replica.replace(state_machine)
        self.node.install_snapshot(head)
        self._follower_reads.notify_applied()
        self.wake()
        return True

    # -- entries -----------------------------------------------------------------------------------------------

    def _submit_batches(self) -> int:
        """Hand the batches that are due to the next tick; return their number."""
        if not self._queue.is_batch_due or self.node.leader is None or self._transferring:
            return 0
        batches = list(self._queue.take_batches())
        for number, body in batches:
            self.node.submit(raft.REGULAR, body, functools.partial(self._on_rejected, number))
        return len(batches)

    def _on_rejected(self, number: int, _result: None, reason: int) -> None:
        self._queue.fail(number, _REJECTIONS.get(reason, LeaderChanged)())

    def _apply(self, index: int, term: int, kind: int, body: bytes) -> None:
        try:
            if kind == raft.REGULAR:
                batch = Batch.FromString(body)
                results = self._replica.apply(index, term, batch.proposals)
                # The callers of another member wait for it to learn that the entry is committed.
                self._replication.is_broadcast_due |= batch.origin != self._member
                self._queue.complete(batch.origin, batch.number, results)
            elif kind == raft.MEMBERSHIP:
                change = MembershipChange.FromString(body)
                result = self._replica.apply_membership(index, change)
                self._queue.complete(change.origin, change.number, [result])
                if self._member in self._replica.state_machine.members.removed:
                    self.mark_removed()
            else:
                self._replica.skip(index)
        except DecodeError as error:
            raise RuntimeError(f"log entry {index} cannot be decoded") from error
        self._follower_reads.notify_applied()

    def _notify_leadership(self) -> None:
        is_leader = self.node.has_committed_in_term
        if is_leader != self._is_leader:
            self._is_leader = is_leader
            log.info("became leader" if is_leader else "lost leadership", term=self.node.raftCurrentTerm)
            for listener in self._leadership_listeners:
                listener(is_leader)

    def _fail_member(self, error: Exception) -> None:
        log.error("member failed", error=str(error), exc_info=not isinstance(error, OSError))
        self._fail_callers()
        if not self.failed.done():
            self.failed.set_exception(error)

    def _fail_callers(self) -> None:
        self._queue.fail_all(Stopped())
        self._follower_reads.fail(Stopped())
        self._leader_reads.fail(Stopped())
