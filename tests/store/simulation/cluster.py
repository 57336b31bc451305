"""A simulated cluster in one process: virtual time, a network that loses and reorders, disks that lose unsynced data.

One seed determines everything. The members are the real ones; clock, disk and network are simulated.
"""

from __future__ import annotations

import asyncio
import contextlib
import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

from etcd.log_pb2 import Frame, HardState, Identity, MembershipChange
from etcd.peer_pb2 import Answer, Envelope, Question
from etcd.rpc_pb2 import Member, PutRequest

from store.data_dir import assemble
from store.errors import NotLeader, RequestTimeout, StoreError
from store.membership import Members
from store.raft import proposer as kinds
from store.raft import pysyncobj_node as raft
from store.raft.log import snapshot
from store.raft.log.journal import SNAPSHOT_PLACEHOLDER, DurableJournal
from store.raft.log.wal import FrameRefused, RecoveredLog, replay
from store.raft.pysyncobj_node import LogApplier, PySyncObjNode, Timing
from store.raft.raft_proposer import RaftProposer
from store.raft.transport import RaftTransport
from store.replica import Replica
from store.state_machine import StateMachine
from tests.store.linearizability import FOREVER, Operation

CLUSTER = 77
TIMING = Timing(heartbeat_s=0.1, election_s=0.5)


class InvariantViolated(AssertionError):
    """An invariant does not hold."""


class SimWal:
    """The log of a member on its simulated disk."""

    def __init__(self) -> None:
        self.frames: list[bytes] = []
        self.is_full = False
        # Number of frames that the reserve still takes; None: the disk has space.
        self.reserved_frames: int | None = None
        self.refusals = 0

    def reserve(self) -> None:
        self.is_full = self.reserved_frames is not None

    def forget(self, count: int) -> None:
        """Lose the newest frames, like a disk that reports syncs which it has not done."""
        del self.frames[max(1, len(self.frames) - count) :]

    def append(self, frame: Frame) -> None:
        self.reserve()
        if self.reserved_frames == 0:
            self.refusals += 1
            raise FrameRefused
        if self.reserved_frames is not None:
            self.reserved_frames -= 1
        self.frames.append(frame.SerializeToString())

    def recover(self) -> RecoveredLog:
        recovered = RecoveredLog(Identity(), HardState())
        for data in self.frames:
            replay(Frame.FromString(data), recovered)
        return recovered

    def close(self) -> None:
        return

    def remove_before(self, index: int) -> None:
        return


class SimSyncer:
    """Takes a random time for a sync; a crash meanwhile loses the data."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._timer: asyncio.TimerHandle | None = None

    def run(self, work: Callable[[], object], done: Callable[[Exception | None], None]) -> None:
        def finish() -> None:
            try:
                work()
            except FrameRefused as error:
                done(error)
            else:
                done(None)

        delay = self._cluster.random.random() * 0.004
        self._timer = self._cluster.loop.call_later(delay, finish)

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()


class SimMember:
    """One member: its disk and, while it runs, its proposer."""

    def __init__(self, cluster: SimCluster, number: int) -> None:
        self.cluster = cluster
        self.number = number
        self.wal = SimWal()
        self.snapshot: bytes | None = None
        self.member: RaftProposer | None = None
        self.replica: Replica
        self.transport: RaftTransport
        self._starts = 0
        self._gone = False

    @property
    def up(self) -> bool:
        return self.member is not None

    @property
    def is_gone(self) -> bool:
        """True if the member was removed from the cluster, and learned of it before it stopped."""
        return self._gone

    def start(self) -> None:
        cluster = self.cluster
        self._starts += 1
        recovered = self.wal.recover()
        head, state_machine = None, StateMachine(Members(cluster.genesis))
        if self.snapshot is not None:
            head, state_machine = snapshot.parse(self.snapshot, Path("snapshot"))
        entries, complete = assemble(recovered.entries, head, Path("simulated"))
        journal = CheckedJournal(cluster, self.wal, entries if complete else [], recovered.state)
        if not complete:
            journal.clear()
            for entry in entries:
                journal.add(*entry)
            with contextlib.suppress(FrameRefused):
                journal.sync()
        self.replica = Replica(state_machine)
        self.transport = RaftTransport(
            cluster=CLUSTER,
            member=self.number,
            peers=self,
            clock=cluster.loop.time,
            leader_timeout_s=TIMING.election_s,
            wake=lambda: None,
        )

        def make_node(apply: LogApplier) -> PySyncObjNode:
            def checked(index: int, term: int, kind: int, body: bytes) -> None:
                cluster.check_applied(index, term, bytes([kind]) + body)
                apply(index, term, kind, body)
                cluster.check_state(index, self.replica.state_machine.keyspace.revision)

            return PySyncObjNode(
                self.number,
                members=lambda: self.replica.state_machine.members,
                journal=journal,
                applied=max(1, state_machine.applied),
                transport=self.transport,
                timing=TIMING,
                random=cluster.random.random,
                apply=checked,
            )

        self.member = RaftProposer(
            member=self.number,
            replica=self.replica,
            journal=journal,
            transport=self.transport,
            make_node=make_node,
            syncer=SimSyncer(cluster),
            timing=TIMING,
            clock=cluster.loop.time,
            first_batch=(self._starts << 20),
            ask=self._ask,
        )
        self.member.node.needs_snapshot = self._send_snapshot
        self.member.start()
        for other in cluster.members.values():
            if other.up and other is not self:
                cluster.connect(self, other)

    def crash(self) -> None:
        assert self.member is not None
        for other in self.cluster.members.values():
            if other.member is not None:
                other.member.node.disconnected(self.number)
        self._gone = self.member.removed.done()
        self.member.stop()
        self.member = None
        if self.cluster.disks_lie:
            self.wal.forget(self.cluster.random.randrange(8))

    # -- messages ------------------------------------------------------------------------------------------

    def transmit(self, member: int, envelopes: list[Envelope]) -> None:
        for envelope in envelopes:
            self.cluster.carry(self.number, member, envelope)

    async def _ask(self, member: int, question: Question) -> Answer:
        cluster = self.cluster
        other = cluster.members[member]
        await asyncio.sleep(cluster.random.random() * 0.01)
        if other.member is None or cluster.is_cut(self.number, member):
            await asyncio.sleep(1)
            raise RequestTimeout
        answer = Answer()
        try:
            if question.HasField("membership"):
                result = await other.member.change_members_as_leader(question.membership)
                if result.error is not None:
                    raise result.error
                answer.members.extend(result.response.members)
            else:
                answer.index = await other.member.read_index()
        except StoreError as error:
            answer.refusal = type(error).__name__
        await asyncio.sleep(cluster.random.random() * 0.01)
        if cluster.is_cut(self.number, member):
            raise RequestTimeout
        return answer

    # -- snapshots -------------------------------------------------------------------------------------------

    def take_snapshot(self) -> None:
        if self.member is None:
            return
        node, state_machine = self.member.node, self.replica.state_machine
        index = state_machine.applied
        if index < 3:
            return

        def take() -> None:
            if self.member is None or state_machine is not self.replica.state_machine or state_machine.applied != index:
                return
            head = snapshot.make_head(state_machine, CLUSTER, node.term_at(index), node.term_at(index - 1))
            self.snapshot = b"".join(snapshot.encode_snapshot(state_machine.keyspace, head))
            node.compact_log(index - 1)

        self.member.call_when_durable(take)

    def _send_snapshot(self, target: int) -> None:
        cluster = self.cluster
        data, term = self.snapshot, self.member.term if self.member else 0
        if data is None or (self.number, target) in cluster.transfers:
            return
        cluster.transfers.add((self.number, target))

        def arrive() -> None:
            cluster.transfers.discard((self.number, target))
            receiver = cluster.members[target]
            if receiver.member is None or cluster.is_cut(self.number, target):
                return
            head, state_machine = snapshot.parse(data, Path("snapshot"))
            member = receiver.member

            def install() -> None:
                if receiver.member is not member or term < member.term:
                    return
                if head.index > member.node.raftCommitIndex:
                    receiver.snapshot = data
                    member.install_snapshot(head, state_machine)
                index = member.node.raftCommitIndex
                if self.member is not None and self.member.term == term and self.member.node.state == raft.LEADER:
                    self.member.node.on_snapshot_installed(target, index)

            member.call_when_durable(install)

        cluster.loop.call_later(0.05 + cluster.random.random() * 0.2, arrive)


class CheckedJournal(DurableJournal):
    """Reports every entry to the cluster, which compares them."""

    def __init__(self, cluster: SimCluster, wal: Any, entries: list[Any], state: HardState) -> None:
        super().__init__(wal, entries, state)
        self._cluster = cluster

    def add(self, command: bytes, idx: int, term: int) -> None:
        super().add(command, idx, term)
        if command != SNAPSHOT_PLACEHOLDER:
            self._cluster.check_entry(command, idx, term)


class SimCluster:
    """Members, network and clients, with the invariants that must hold."""

    def __init__(self, seed: int, loop: Any, size: int = 3, *, changing: bool = False) -> None:
        self.seed = seed
        self.changing = changing
        self.changes_made = 0
        self.disks_lie = False
        self.disks_fill = False
        self.random = random.Random(seed)
        self.loop = loop
        numbers = range(1, size + 1)
        self.genesis = [Member(ID=number, name=f"m{number}", peerURLs=[f"http://m{number}:1"]) for number in numbers]
        self.members = {number: SimMember(self, number) for number in numbers}
        self.cuts: set[tuple[int, int]] = set()
        self.loss = 0.0
        self.duplicates = 0.0
        self.transfers: set[tuple[int, int]] = set()
        self.leaders: dict[int, int] = {}
        self.newest_term = 0
        self.applied: dict[int, bytes] = {}
        self.revisions: dict[int, int] = {}
        self.entries: dict[tuple[int, int], bytes] = {}
        self.history: list[Operation] = []
        self.broken: InvariantViolated | None = None
        self._last_arrival: dict[tuple[int, int], float] = {}

    # -- invariants ----------------------------------------------------------------------------------------

    def _break(self, message: str) -> None:
        self.broken = self.broken or InvariantViolated(f"seed {self.seed}: {message}")
        raise self.broken

    def check_applied(self, index: int, term: int, command: bytes) -> None:
        """State machine safety: no two members apply different entries at one index."""
        # If the leader of the term crashed at once, only the members that applied its entries have seen it.
        self.newest_term = max(self.newest_term, term)
        entry = term.to_bytes(8, "big") + command
        if self.applied.setdefault(index, entry) != entry:
            self._break(f"two entries were committed at index {index}")

    def check_state(self, index: int, revision: int) -> None:
        """Members that have applied the same entries have the same revision."""
        if self.revisions.setdefault(index, revision) != revision:
            self._break(f"members differ in revision at index {index}")

    def check_entry(self, command: bytes, index: int, term: int) -> None:
        """Log matching: an index and a term identify one entry."""
        if self.entries.setdefault((index, term), command) != command:
            self._break(f"two entries have index {index} and term {term}")

    def check_members(self) -> None:
        """Election safety and leader completeness."""
        leading = []
        for number, sim in self.members.items():
            if sim.member is None:
                continue
            if sim.member.failed.done() and self.broken is None:
                self._break(f"member {number} gave up: {sim.member.failed.exception()!r}")
            node = sim.member.node
            if node.state == raft.LEADER:
                leading.append((number, node))
                if self.leaders.setdefault(node.raftCurrentTerm, number) != number:
                    self._break(f"two leaders in term {node.raftCurrentTerm}")
        for number, node in leading:
            newest = node.raftCurrentTerm >= max(self.newest_term, *self.leaders)
            if newest and self.applied and node.last_index < max(self.applied):
                self._break(f"leader {number} lacks committed entries")
        if self.broken is not None:
            raise self.broken

    # -- network -------------------------------------------------------------------------------------------

    def is_cut(self, sender: int, receiver: int) -> bool:
        return (sender, receiver) in self.cuts

    def connect(self, one: SimMember, other: SimMember) -> None:
        assert one.member is not None and other.member is not None
        one.member.node.connected(other.number)
        other.member.node.connected(one.number)

    def carry(self, sender: int, receiver: int, envelope: Envelope) -> None:
        # Messages between two members use one stream, which loses everything after a loss, and never duplicates.
        is_command = envelope.WhichOneof("message") in ("command", "command_reply")
        copies = 1 if is_command or self.random.random() >= self.duplicates else 2
        data = envelope.SerializeToString()
        for _ in range(copies):
            if self.random.random() < self.loss:
                continue
            delay = 0.0005 + self.random.random() * 0.004
            if self.random.random() < 0.02:
                delay += self.random.random() * 0.3
            self.loop.call_later(delay, self._arrive, sender, receiver, data)

    def _arrive(self, sender: int, receiver: int, data: bytes) -> None:
        member = self.members[receiver].member
        if member is not None and not self.is_cut(sender, receiver) and self.broken is None:
            self.members[receiver].transport.deliver(Envelope.FromString(data))

    # -- clients -------------------------------------------------------------------------------------------

    async def client(self, name: int, keys: int, until: float) -> None:
        number = 0
        while self.loop.time() < until:
            await asyncio.sleep(self.random.random() * 0.05)
            sim = self.members[self.random.choice(sorted(self.members))]
            if sim.member is None:
                continue
            key = f"k{self.random.randrange(keys)}"
            begun = self.loop.time()
            number += 1
            if self.random.random() < 0.5:
                await self._write(sim, key, f"{name}-{number}", begun)
            else:
                await self._read(sim, key, begun)

    async def _write(self, sim: SimMember, key: str, value: str, begun: float) -> None:
        assert sim.member is not None
        request = PutRequest(key=key.encode(), value=value.encode()).SerializeToString()
        ended = FOREVER
        try:
            async with asyncio.timeout(2):
                await sim.member.propose(kinds.PUT, request)
            ended = self.loop.time()
        except (StoreError, TimeoutError):
            pass
        self.history.append(Operation(key, True, value, begun, ended))

    async def _read(self, sim: SimMember, key: str, begun: float) -> None:
        assert sim.member is not None
        replica = sim.replica
        try:
            async with asyncio.timeout(2):
                await sim.member.barrier()
        except (StoreError, TimeoutError):
            return
        version = replica.state_machine.keyspace.get(key.encode())
        value = version.value.decode() if version else None
        self.history.append(Operation(key, False, value, begun, self.loop.time()))

    # -- faults --------------------------------------------------------------------------------------------

    async def inject_faults(self, until: float) -> None:
        """Inject crashes, partitions, losses, snapshots and transfers at random."""
        while self.loop.time() < until:
            await asyncio.sleep(self.random.random() * 0.6)
            kind = self.random.random()
            if self.changing and self.random.random() < 0.3:
                await self._change_members()
                continue
            some = self.members[self.random.choice(sorted(self.members))]
            if self.disks_fill and self.random.random() < 0.4:
                some.wal.reserved_frames = self.random.choice([None, None, 0, 3, 50])
            elif kind < 0.25 and some.up:
                some.crash()
            elif kind < 0.5 and not some.up and not some.is_gone:
                some.start()
            elif kind < 0.65:
                self._cut(some.number)
            elif kind < 0.8:
                self.heal()
            elif kind < 0.9:
                some.take_snapshot()
            elif kind < 0.95:
                self.loss = self.random.choice([0.0, 0.05, 0.3])
                self.duplicates = self.random.choice([0.0, 0.2])
            elif some.member is not None:
                await self._transfer(some.member)

    async def _change_members(self) -> None:
        """Add, promote or remove a member, through a random member."""
        asked = self.members[self.random.choice(sorted(self.members))]
        if asked.member is None:
            return
        known = asked.replica.state_machine.members.all()
        learners = [member.ID for member in known if member.isLearner]
        kind = self.random.random()
        change = MembershipChange()
        if kind < 0.4 and len(self.members) < 6:
            number = max(self.members) + 1
            change.member.CopyFrom(Member(ID=number, name=f"m{number}", peerURLs=[f"http://m{number}:1"]))
            change.kind = self.random.choice([MembershipChange.ADD_LEARNER, MembershipChange.ADD_VOTER])
        elif kind < 0.7 and learners:
            change.kind, change.member.ID = MembershipChange.PROMOTE, self.random.choice(learners)
        else:
            change.kind = MembershipChange.REMOVE
            change.member.ID = self.random.choice([member.ID for member in known])
        adds = change.kind in (MembershipChange.ADD_LEARNER, MembershipChange.ADD_VOTER)
        if adds:
            # Start the member whether or not the change succeeds: one that was not added does no harm.
            joining = SimMember(self, change.member.ID)
            self.members[change.member.ID] = joining
            joining.start()
        try:
            async with asyncio.timeout(2):
                await asked.member.change_members(change)
            self.changes_made += 1
        except (StoreError, TimeoutError):
            return

    async def _transfer(self, member: RaftProposer) -> None:
        try:
            async with asyncio.timeout(1):
                await member.transfer_leadership(self.random.choice(sorted(self.members)))
        except (StoreError, NotLeader, TimeoutError):
            return

    def _cut(self, number: int) -> None:
        others = [other for other in self.members if other != number]
        way = self.random.randrange(3)
        for other in others:
            if way in (0, 1):
                self.cuts.add((number, other))
            if way in (0, 2):
                self.cuts.add((other, number))

    def heal(self) -> None:
        self.cuts.clear()

    async def watch_over(self) -> None:
        while True:
            self.check_members()
            for sim in self.members.values():
                # Members that are connected to a removed member tell it so.
                if sim.member is not None and self._is_removed(sim.number):
                    sim.member.mark_removed()
                if sim.member is not None and sim.member.removed.done():
                    sim.crash()
            await asyncio.sleep(0.02)

    def _is_removed(self, number: int) -> bool:
        return any(
            sim.member is not None
            and number in sim.replica.state_machine.members.removed
            and not self.is_cut(sim.number, number)
            for sim in self.members.values()
        )

    def _current(self) -> list[SimMember]:
        """Return the members according to the newest state."""
        newest = max(
            (sim for sim in self.members.values() if sim.member is not None),
            key=lambda sim: sim.replica.state_machine.applied,
        )
        return [self.members[member.ID] for member in newest.replica.state_machine.members.all()]

    async def settle(self) -> None:
        """Repair everything and wait until all members run, agree, and accept writes."""
        self.heal()
        self.loss = self.duplicates = 0.0
        for sim in self.members.values():
            sim.wal.reserved_frames = None
            if not sim.up and not sim.is_gone:
                sim.start()
        deadline = self.loop.time() + 30
        while True:
            self.check_members()
            sim = self.random.choice([sim for sim in self.members.values() if sim.up])
            assert sim.member is not None
            try:
                async with asyncio.timeout(3):
                    await sim.member.propose(kinds.PUT, PutRequest(key=b"end").SerializeToString())
                break
            except (StoreError, TimeoutError):
                if self.loop.time() > deadline:
                    self._break("the cluster did not come back")
                await asyncio.sleep(0.1)
        while len({sim.replica.state_machine.applied for sim in self._current()}) > 1:
            if self.loop.time() > deadline:
                self._break("a member did not catch up")
            await asyncio.sleep(0.1)
        states = {
            tuple(version.encoded for version in sim.replica.state_machine.keyspace.live.values())
            for sim in self._current()
        }
        if len(states) != 1:
            self._break("members hold different keys")


async def simulate(cluster: SimCluster, seconds: float) -> None:
    """Run the cluster with faults for `seconds` of virtual time, then let it settle."""
    for sim in cluster.members.values():
        sim.start()
    until = cluster.loop.time() + seconds
    overseer = asyncio.create_task(cluster.watch_over())
    clients = [asyncio.create_task(cluster.client(name, 2, until)) for name in range(4)]
    inject_faults = asyncio.create_task(cluster.inject_faults(until))
    try:
        waiting: set[asyncio.Task[None]] = {*clients, inject_faults}
        while waiting:
            done, waiting = await asyncio.wait({*waiting, overseer}, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                task.result()
            waiting.discard(overseer)
        await cluster.settle()
    finally:
        for task in (overseer, inject_faults, *clients):
            task.cancel()
        await asyncio.gather(overseer, inject_faults, *clients, return_exceptions=True)
        for sim in cluster.members.values():
            if sim.member is not None:
                sim.member.stop()
                if sim.member.failed.done():
                    sim.member.failed.exception()
