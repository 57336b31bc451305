"""Raft messages: envelopes around PySyncObj's messages, with the checks, PreVote and ReadIndex that PySyncObj lacks.

PySyncObj trusts every message. Its acknowledgements carry no term, its votes no voter; a message that is late,
duplicated, or from an old cluster at the same address counts like any other. The envelope names cluster, sender,
destination and term, and messages that do not match are dropped here.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Protocol

from etcd.peer_pb2 import DiskFull, Envelope, StaleTerm, Vote, VoteRequest
from pysyncobj.node import Node
from pysyncobj.transport import Transport
from typing_extensions import override

from store.raft import pysyncobj_node as raft
from store.raft.message_codec import Message, decode, encode
from store.raft.pysyncobj_node import PySyncObjNode, member_of, node_of


class EnvelopeSender(Protocol):
    """Sends envelopes to other members, each at most once and in order, until the connection breaks."""

    def transmit(self, member: int, envelopes: list[Envelope]) -> None:
        """Send as soon as possible. Envelopes are lost when the connection breaks."""
        ...


class RaftTransport(Transport):  # type: ignore[misc]
    """PySyncObj's `Transport` for one member."""

    def __init__(
        self,
        *,
        cluster: int,
        member: int,
        peers: EnvelopeSender,
        clock: Callable[[], float],
        leader_timeout_s: float,
        wake: Callable[[], None],
    ) -> None:
        """Create the transport. Set `node` before use.

        Args:
            cluster: cluster ID; envelopes of other clusters are dropped.
            member: ID of this member.
            peers: sends envelopes.
            clock: monotonic seconds.
            leader_timeout_s: a member that has heard from the leader within this time votes for no other.
            wake: called when a message has arrived.
        """
        super().__init__(None, None, [])
        self.node: PySyncObjNode
        self._cluster = cluster
        self._member = member
        self._peers = peers
        self._clock = clock
        self._leader_timeout_s = leader_timeout_s
        self.wake = wake
        self.on_disk_full: Callable[[int], None] = lambda _member: None
        self._entries: dict[int, list[Envelope]] = {}
        self._after_sync: dict[int, list[Envelope]] = {}
        self._inbox: list[Envelope] = []
        self._leader_contact = float("-inf")
        self._counted_votes: tuple[int, set[int]] = (0, set())
        self._pre_votes: tuple[int, set[int]] = (0, set())
        self._is_transfer_target = False
        self._read_index_round = 0
        self._round_to_acknowledge = 0
        self._acknowledged_rounds: dict[int, int] = {}
        self.dropped: Counter[str] = Counter()

    # -- sending -----------------------------------------------------------------------------------------------

    @override
    def send(self, node: Node, message: Message) -> bool:
        member = member_of(node)
        envelope = self._envelope(member)
        if not encode(message, envelope, transfer=self._is_transfer_target):
            return False
        if message["type"] == "append_entries":
            envelope.round = self._read_index_round
            self._entries.setdefault(member, []).append(envelope)
            return True
        if message["type"] == "next_node_idx":
            envelope.round = self._round_to_acknowledge
        self._enqueue(envelope)
        return True

    def _envelope(self, member: int) -> Envelope:
        return Envelope(
            cluster_id=self._cluster, sender=self._member, destination=member, term=self.node.raftCurrentTerm
        )

    def _enqueue(self, envelope: Envelope) -> None:
        self._after_sync.setdefault(envelope.destination, []).append(envelope)

    def flush_entries(self) -> None:
        """Send AppendEntries messages. They may leave before the local sync, so that all members write at once."""
        waiting, self._entries = self._entries, {}
        for member, envelopes in waiting.items():
            self._peers.transmit(member, envelopes)

    def flush(self) -> None:
        """Send everything. The journal must be durable."""
        self.flush_entries()
        waiting, self._after_sync = self._after_sync, {}
        for member, envelopes in waiting.items():
            self._peers.transmit(member, envelopes)

    def send_disk_full(self) -> None:
        """Tell all members that the disk of this one is full. The journal need not be durable."""
        for member in self.node.configuration.all():
            if self._member != member.ID:
                self._send_without_term(member.ID, DiskFull())

    def _send_without_term(self, member: int, disk_full: DiskFull | None) -> None:
        envelope = Envelope(cluster_id=self._cluster, sender=self._member, destination=member, disk_full=disk_full)
        self._peers.transmit(member, [envelope])

    # -- receiving ---------------------------------------------------------------------------------------------

    def deliver(self, envelope: Envelope) -> None:
        """Queue a received envelope for `process_inbox`."""
        if envelope.HasField("disk_full"):
            if self._rejection_reason(envelope, "disk_full", envelope.sender) is None:
                self.on_disk_full(envelope.sender)
                # The sender would close a stream that stays without a response.
                self._send_without_term(envelope.sender, None)
            return
        self._inbox.append(envelope)
        self.wake()

    def discard_inbox(self) -> None:
        """Drop received messages, while this member cannot write. Raft sends them again."""
        if self._inbox:
            self.dropped["disk full or stalled"] += len(self._inbox)
            self._inbox = []

    def process_inbox(self) -> None:
        """Pass received messages to the node, except those that are stale or invalid."""
        arrived, self._inbox = self._inbox, []
        self._process(arrived)

    def process_acknowledgements(self, durable_index: int) -> bool:
        """Process the acknowledgements of entries up to `durable_index` only; return whether there were any.

        They leave the log as it is, so it may be written meanwhile.
        """
        inbox, self._inbox = self._inbox, []
        acknowledgements: list[Envelope] = []
        for envelope in inbox:
            is_durable = envelope.stored.success and envelope.stored.next_index <= durable_index + 1
            (acknowledgements if is_durable else self._inbox).append(envelope)
        self._process(acknowledgements)
        return bool(acknowledgements)

    def _process(self, arrived: list[Envelope]) -> None:
        for envelope in arrived:
            kind, sender = envelope.WhichOneof("message"), envelope.sender
            reason = self._rejection_reason(envelope, kind, sender)
            if reason is not None:
                self.dropped[reason] += 1
                continue
            self._dispatch(envelope, kind, sender)

    def _rejection_reason(self, envelope: Envelope, kind: str | None, sender: int) -> str | None:
        """Return why an envelope must be dropped, or None."""
        node = self.node
        if envelope.cluster_id != self._cluster:
            return "wrong cluster"
        if envelope.destination != self._member:
            return "wrong destination"
        if sender in node.configuration.removed or sender == self._member:
            return "sender is not a member"
        if kind in ("vote", "would_vote") and sender not in node.configuration.voters():
            return "vote from a non-voter"
        if kind in ("entries", "vote_request") and envelope.term < node.raftCurrentTerm:
            stale = self._envelope(sender)
            stale.stale_term.CopyFrom(StaleTerm())
            self._enqueue(stale)
            return "stale term"
        if kind == "stored" and (node.state != raft.LEADER or envelope.term != node.raftCurrentTerm):
            return "acknowledgement from another term"
        if kind == "vote":
            if self._counted_votes[0] != node.raftCurrentTerm:
                self._counted_votes = (node.raftCurrentTerm, set())
            if sender in self._counted_votes[1]:
                return "duplicate vote"
            if envelope.vote.term == node.raftCurrentTerm:
                self._counted_votes[1].add(sender)
        if kind == "vote_request" and not envelope.vote_request.transfer and self.hears_leader:
            return "election while the leader is alive"
        return None

    @property
    def hears_leader(self) -> bool:
        """True if this member leads, or has lately heard from a leader."""
        if self.node.state == raft.LEADER:
            return True
        return self._clock() - self._leader_contact < self._leader_timeout_s

    def _dispatch(self, envelope: Envelope, kind: str | None, sender: int) -> None:
        node = self.node
        if kind == "stale_term":
            node.step_down(envelope.term)
        elif kind == "would_you_vote":
            self._on_pre_vote_request(sender, envelope.would_you_vote)
        elif kind == "would_vote":
            self._on_pre_vote(sender, envelope.would_vote.term)
        else:
            if kind == "entries":
                self._leader_contact = self._clock()
                self._round_to_acknowledge = envelope.round
            elif kind == "stored":
                self._acknowledged_rounds[sender] = max(self._acknowledged_rounds.get(sender, 0), envelope.round)
            message = decode(envelope)
            if message is not None:
                node.receive(node_of(sender), message)
            if kind == "entries" and envelope.entries.snapshot_follows:
                # PySyncObj does not answer this message, but the leader steps down if it does not hear from its
                # followers.
                self.send(
                    node_of(sender),
                    {
                        "type": "next_node_idx",
                        "next_node_idx": node.last_index + 1,
                        "reset": False,
                        "success": False,
                    },
                )

    # -- elections ---------------------------------------------------------------------------------------------

    def run_pre_vote(self) -> None:
        """Delay an election until a majority has said that it would vote for this member (Raft's PreVote).

        A member that returns from a partition therefore neither raises its term nor deposes the leader.
        """
        node = self.node
        self._is_transfer_target = node.is_transfer_target
        if not node.is_election_due or node.is_single_voter or self._is_transfer_target:
            return
        term = node.raftCurrentTerm + 1
        if self._pre_votes[0] == term and node.is_quorum(self._pre_votes[1]):
            self._pre_votes = (0, set())
            return
        node.postpone_election()
        if not node.is_voter:
            return
        self._pre_votes = (term, set())
        for member in node.configuration.voters():
            if member != self._member:
                envelope = self._envelope(member)
                envelope.would_you_vote.CopyFrom(
                    VoteRequest(term=term, last_index=node.last_index, last_term=node.last_term)
                )
                self._enqueue(envelope)

    def _on_pre_vote_request(self, sender: int, request: VoteRequest) -> None:
        node = self.node
        if (
            request.term > node.raftCurrentTerm
            and not self.hears_leader
            and node.is_log_up_to_date(request.last_index, request.last_term)
        ):
            envelope = self._envelope(sender)
            envelope.would_vote.CopyFrom(Vote(term=request.term))
            self._enqueue(envelope)

    def _on_pre_vote(self, sender: int, term: int) -> None:
        node = self.node
        if term != node.raftCurrentTerm + 1 or term != self._pre_votes[0] or self.hears_leader:
            return
        self._pre_votes[1].add(sender)
        if node.is_quorum(self._pre_votes[1]):
            node.campaign()

    # -- ReadIndex ---------------------------------------------------------------------------------------------

    def start_read_index(self) -> int:
        """Start a read round and return its number. The next AppendEntries messages carry it."""
        self._read_index_round += 1
        return self._read_index_round

    def is_read_confirmed(self, number: int) -> bool:
        """Return whether a majority has acknowledged round `number` or a later one in this term."""
        return self.node.is_quorum({member for member, seen in self._acknowledged_rounds.items() if seen >= number})
