"""Order of syncs and messages: whatever depends on the disk waits for it, and nothing else waits."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

import pytest
from etcd.log_pb2 import HardState, Identity, LogEntry
from etcd.peer_pb2 import Answer, Entries, Envelope, Question, Stored, Vote, VoteRequest
from etcd.rpc_pb2 import Member, PutRequest

from store.errors import RequestTimeout
from store.membership import Members
from store.raft import proposer as kinds
from store.raft import pysyncobj_node as raft
from store.raft.log.journal import NO_OPERATION, DurableJournal
from store.raft.log.wal import WriteAheadLog
from store.raft.pysyncobj_node import LogApplier, PySyncObjNode, Timing
from store.raft.raft_proposer import RaftProposer
from store.raft.replication import BROADCAST_INTERVAL_S
from store.raft.transport import RaftTransport
from store.replica import Replica
from store.state_machine import StateMachine
from tests.support.eventually import eventually

CLUSTER = 5
ME, FRIEND, OTHER = 1, 2, 3
# Long enough that no timer expires during a test.
TIMING = Timing(heartbeat_s=100.0, election_s=1000.0)


class HeldSyncer:
    """Runs a sync only when the test releases it."""

    def __init__(self) -> None:
        self.held: list[tuple[Callable[[], object], Callable[[Exception | None], None]]] = []
        self.holds = False

    def run(self, work: Callable[[], object], done: Callable[[Exception | None], None]) -> None:
        self.held.append((work, done))
        if not self.holds:
            self.release()

    def release(self) -> None:
        work, done = self.held.pop(0)
        work()
        asyncio.get_running_loop().call_soon(done, None)

    def close(self) -> None:
        return


class Bench:
    """A member whose messages and syncs are controlled by the test."""

    def __init__(self, folder: Path, voters: tuple[int, ...]) -> None:
        self.syncer = HeldSyncer()
        self.now_s = 0.0
        self.sent: list[Envelope] = []
        self.replica = Replica(StateMachine(Members([Member(ID=number, name="m") for number in voters])))
        wal = WriteAheadLog(folder / "wal")
        wal.create(Identity(cluster_id=CLUSTER, member_id=ME))
        journal = DurableJournal(wal, [], HardState())
        journal.add(NO_OPERATION, 1, 0)
        journal.sync()
        transport = RaftTransport(
            cluster=CLUSTER, member=ME, peers=self, clock=time.monotonic, leader_timeout_s=0.0, wake=lambda: None
        )
        self.transport = transport

        def make_node(apply: LogApplier) -> PySyncObjNode:
            return PySyncObjNode(
                ME,
                members=lambda: self.replica.state_machine.members,
                journal=journal,
                applied=1,
                transport=transport,
                timing=TIMING,
                random=lambda: 0.5,
                apply=apply,
            )

        self.member = RaftProposer(
            member=ME,
            replica=self.replica,
            journal=journal,
            transport=transport,
            make_node=make_node,
            syncer=self.syncer,
            timing=TIMING,
            clock=lambda: self.now_s,
            first_batch=1,
            ask=self.ask,
        )
        self.node = self.member.node
        for voter in voters:
            if voter != ME:
                self.node.connected(voter)
        self.member.start()

    def transmit(self, _member: int, envelopes: list[Envelope]) -> None:
        self.sent += envelopes

    async def ask(self, _member: int, _question: Question) -> Answer:
        raise RequestTimeout

    def deliver(self, sender: int, term: int, **message: Any) -> None:
        self.transport.deliver(Envelope(cluster_id=CLUSTER, sender=sender, destination=ME, term=term, **message))

    def said(self, kind: str) -> list[Envelope]:
        return [envelope for envelope in self.sent if envelope.WhichOneof("message") == kind]

    def indexes_sent(self, member: int) -> list[int]:
        messages = [envelope.entries for envelope in self.said("entries") if envelope.destination == member]
        return [entry.index for message in messages for entry in message.entries]

    def acknowledge(self, member: int, index: int) -> None:
        self.deliver(member, 1, stored=Stored(next_index=index + 1, success=True))

    async def replicate(self, follower: int = FRIEND) -> int:
        """Commit a put with one follower's acknowledgement; return its index."""
        index = self.node.last_index + 1
        put = self.put()
        await eventually(lambda: index in self.indexes_sent(follower))
        self.acknowledge(follower, index)
        await put
        return index

    async def lead(self) -> None:
        """Make the member leader of the three, and commit the first entry of its term."""
        self.node.campaign()
        self.member.wake()
        await eventually(lambda: self.said("would_you_vote"))
        self.deliver(FRIEND, 0, would_vote=Vote(term=1))
        await eventually(lambda: self.said("vote_request"))
        self.deliver(FRIEND, 1, vote=Vote(term=1))
        await eventually(lambda: self.node.state == raft.LEADER)
        self.deliver(FRIEND, 1, stored=Stored(next_index=self.node.last_index + 1, success=True))
        await eventually(lambda: self.node.has_committed_in_term)
        await eventually(lambda: self.said("entries")[-1].entries.commit == self.node.last_index)
        self.sent.clear()
        self.now_s += 2 * BROADCAST_INTERVAL_S

    def put(self) -> asyncio.Task[Any]:
        request = PutRequest(key=b"k", value=b"marked value").SerializeToString()
        return asyncio.create_task(self.member.propose(kinds.PUT, request))


async def turns() -> None:
    """Let the event loop run everything that can run without waiting."""
    for _ in range(50):
        await asyncio.sleep(0)


@pytest.fixture
async def alone(tmp_path: Path) -> AsyncIterator[Bench]:
    bench = Bench(tmp_path, (ME,))
    await eventually(lambda: bench.node.has_committed_in_term)
    yield bench
    bench.member.stop()


@pytest.fixture
async def bench(tmp_path: Path) -> AsyncIterator[Bench]:
    made = Bench(tmp_path, (ME, FRIEND, OTHER))
    yield made
    made.member.stop()


async def test_a_single_member_acknowledges_after_the_sync(alone: Bench) -> None:
    alone.syncer.holds = True
    put = alone.put()
    await turns()
    assert alone.syncer.held and not put.done()
    assert alone.replica.state_machine.keyspace.get(b"k") is None
    alone.syncer.holds = False
    alone.syncer.release()
    assert (await asyncio.wait_for(put, 5)).error is None


async def test_a_leader_counts_itself_after_its_sync(bench: Bench) -> None:
    await bench.lead()
    bench.syncer.holds = True
    put = bench.put()
    await turns()
    # One follower has the entry, and the leader's own sync is under way: that is no majority.
    bench.deliver(FRIEND, 1, stored=Stored(next_index=bench.node.last_index + 1, success=True))
    await turns()
    assert bench.syncer.held and not put.done()
    assert bench.node.raftCommitIndex < bench.node.last_index
    bench.syncer.holds = False
    bench.syncer.release()
    assert (await asyncio.wait_for(put, 5)).error is None


async def test_a_durable_entry_is_committed_during_the_sync_of_the_next(bench: Bench) -> None:
    await bench.lead()
    index = bench.node.last_index + 1
    first = bench.put()
    await eventually(lambda: index in bench.indexes_sent(FRIEND))
    bench.syncer.holds = True
    second = bench.put()
    await eventually(lambda: bench.syncer.held)
    bench.acknowledge(FRIEND, index)
    bench.acknowledge(FRIEND, index + 1)
    assert (await asyncio.wait_for(first, 5)).error is None
    assert bench.node.raftCommitIndex == index and not second.done()
    bench.syncer.holds = False
    bench.syncer.release()
    assert (await asyncio.wait_for(second, 5)).error is None


async def test_a_follower_acknowledges_after_its_sync(bench: Bench) -> None:
    bench.syncer.holds = True
    message = Entries(term=1, commit=1, previous_index=1, previous_term=0)
    message.entries.append(LogEntry(index=2, term=1, command=b"\x01"))
    bench.deliver(FRIEND, 1, entries=message)
    await turns()
    assert bench.syncer.held and bench.said("stored") == []
    bench.syncer.holds = False
    bench.syncer.release()
    await eventually(lambda: bench.said("stored"))


async def test_a_follower_applies_entries_although_more_arrive_during_each_sync(bench: Bench) -> None:
    bench.syncer.holds = True
    for index in range(2, 7):
        message = Entries(term=1, commit=index - 1, previous_index=index - 1, previous_term=int(index > 2))
        message.entries.add(index=index, term=1, command=NO_OPERATION)
        bench.deliver(FRIEND, 1, entries=message)
        await turns()
        if index > 2:
            bench.syncer.release()
            await turns()
    assert (bench.node.last_index, bench.replica.state_machine.applied) == (6, 4)


async def test_a_vote_is_sent_after_its_sync(bench: Bench) -> None:
    bench.syncer.holds = True
    bench.deliver(FRIEND, 3, vote_request=VoteRequest(term=3, last_index=1, last_term=0))
    await turns()
    assert bench.syncer.held and bench.said("vote") == []
    bench.syncer.holds = False
    bench.syncer.release()
    await eventually(lambda: bench.said("vote"))


async def test_a_candidate_requests_votes_after_the_sync_of_its_own(bench: Bench) -> None:
    bench.node.campaign()
    bench.member.wake()
    await eventually(lambda: bench.said("would_you_vote"))
    bench.syncer.holds = True
    bench.deliver(FRIEND, 0, would_vote=Vote(term=1))
    await turns()
    assert bench.syncer.held and bench.said("vote_request") == []
    bench.syncer.holds = False
    bench.syncer.release()
    await eventually(lambda: bench.said("vote_request"))


async def test_a_write_is_sent_to_followers_during_the_sync(bench: Bench) -> None:
    """The write waits for no timer, and the followers store it at the same time as the leader."""
    await bench.lead()
    bench.syncer.holds = True
    put = bench.put()
    await turns()
    commands = [entry.command for envelope in bench.said("entries") for entry in envelope.entries.entries]
    # To each of the two followers.
    assert sum(b"marked value" in command for command in commands) == 2
    bench.syncer.holds = False
    bench.syncer.release()
    bench.deliver(FRIEND, 1, stored=Stored(next_index=bench.node.last_index + 1, success=True))
    assert (await asyncio.wait_for(put, 5)).error is None


async def test_entries_in_flight_are_not_sent_again_after_an_acknowledgement(bench: Bench) -> None:
    await bench.lead()
    first, second = await bench.replicate(), await bench.replicate()
    await eventually(lambda: second in bench.indexes_sent(OTHER))
    bench.acknowledge(OTHER, first)
    third = await bench.replicate()
    await eventually(lambda: third in bench.indexes_sent(OTHER))
    assert bench.indexes_sent(OTHER) == [first, second, third]


async def test_a_stalled_follower_does_not_block_a_burst(bench: Bench) -> None:
    await bench.lead()
    index = await bench.replicate() + 1
    bench.syncer.holds = True
    put = bench.put()
    await eventually(lambda: index in bench.indexes_sent(OTHER))
    bench.syncer.release()
    bench.acknowledge(OTHER, index)
    assert (await asyncio.wait_for(put, 5)).error is None


@pytest.mark.parametrize(("quick", "slow"), [(FRIEND, OTHER), (OTHER, FRIEND)])
async def test_in_a_burst_the_slower_follower_gets_entries_together(
    bench: Bench, monkeypatch: pytest.MonkeyPatch, quick: int, slow: int
) -> None:
    await bench.lead()
    monkeypatch.setattr("store.raft.replication.BROADCAST_DELAY_S", TIMING.heartbeat_s)
    first = await bench.replicate(quick)
    bench.acknowledge(slow, first)
    second = await bench.replicate(quick)
    assert bench.indexes_sent(slow) == [first]
    bench.now_s += 2 * BROADCAST_INTERVAL_S
    third = await bench.replicate(quick)
    assert bench.indexes_sent(slow) == [first, second, third]


async def test_followers_learn_of_the_last_commit_before_the_next_heartbeat(bench: Bench) -> None:
    await bench.lead()
    await bench.replicate()
    last = await bench.replicate()

    def informed() -> set[int]:
        return {envelope.destination for envelope in bench.said("entries") if envelope.entries.commit == last}

    await eventually(lambda: informed() == {FRIEND, OTHER})


async def test_a_read_waits_for_the_confirmation_of_a_quorum(bench: Bench) -> None:
    await bench.lead()
    read_records = asyncio.create_task(bench.member.barrier())
    await turns()
    assert not read_records.done()
    question = bench.said("entries")[-1].round
    answer = Stored(next_index=bench.node.last_index + 1, success=True)
    bench.deliver(FRIEND, 1, round=question - 1, stored=answer)
    await turns()
    assert not read_records.done()
    bench.deliver(FRIEND, 1, round=question, stored=answer)
    await asyncio.wait_for(read_records, 5)


async def test_a_leader_that_was_deposed_answers_no_read(bench: Bench) -> None:
    await bench.lead()
    read_records = asyncio.create_task(bench.member.barrier())
    await turns()
    bench.deliver(OTHER, 2, entries=Entries(term=2, commit=1, previous_index=1, previous_term=0))
    await turns()
    assert bench.node.state == raft.FOLLOWER and not read_records.done()
    read_records.cancel()


async def test_a_leader_whose_sync_hangs_reports_no_leader(tmp_path: Path) -> None:
    bench = Bench(tmp_path, (ME, FRIEND, OTHER))
    await bench.lead()
    bench.syncer.holds = True
    put = bench.put()
    await eventually(lambda: bench.syncer.held)
    assert bench.member.status().is_leader
    bench.now_s += 3 * TIMING.election_s
    assert not bench.member.status().leader
    bench.acknowledge(FRIEND, bench.node.last_index)
    await turns()
    assert bench.transport.dropped["disk full or stalled"] == 1
    put.cancel()
    bench.member.stop()
