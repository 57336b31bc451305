"""PySyncObj with its unsafe parts replaced.

PySyncObj elects leaders and decides what is committed. Its storage, transport and serialization are overridden here,
because they lose data in a crash, unpickle what arrives, or fork. PySyncObj calls them by names private to its class
(`_SyncObj__...`), so the overrides have these names. `tests/store/raft` checks that the installed release still has all
of them.
"""

from __future__ import annotations

import functools
import logging
from collections.abc import Callable
from typing import Any, Protocol

from etcd.log_pb2 import MembershipChange, SnapshotHead
from google.protobuf.message import DecodeError
from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf
from pysyncobj import syncobj as pysyncobj_module
from pysyncobj.node import Node
from pysyncobj.transport import Transport
from typing_extensions import override

from store.membership import Members
from store.raft.log.journal import SNAPSHOT_PLACEHOLDER, DurableJournal
from store.raft.log.wal import Entry

REGULAR = 0
NO_OP = 1
MEMBERSHIP = 2

FOLLOWER = 0
CANDIDATE = 1
LEADER = 2

# Approximate size limit of one message, and number of entries that a follower is sent before it must acknowledge some.
MESSAGE_BYTES = 1024 * 1024
WINDOW_ENTRIES = 20_000


class LogConflict(Exception):
    """Messages of another member contradict entries that are committed here. The process must end."""


class Timing:
    """Heartbeat interval and minimum election timeout, in seconds.

    The timeout is drawn at random for each election, between `election_s` and twice that.
    """

    __slots__ = ("election_s", "heartbeat_s")

    def __init__(self, heartbeat_s: float, election_s: float) -> None:
        self.heartbeat_s = heartbeat_s
        self.election_s = election_s


class LogApplier(Protocol):
    """Applies committed entries: in order, each exactly once."""

    def __call__(self, index: int, term: int, kind: int, body: bytes) -> None:
        """Apply one entry. `kind` is the first byte of the command."""
        ...


class _NoPoller:
    """Replaces the poller that PySyncObj calls at the end of a tick: it has no sockets here."""

    def poll(self, _timeout: float) -> None:
        """Return at once."""


class _MemberNode(int, Node):  # type: ignore[misc]
    """A `Node` that is hashed and compared as its member ID. PySyncObj's own does both in Python, many times a tick."""


@functools.lru_cache(maxsize=64)
def node_of(member: int) -> Node:
    """Return PySyncObj's `Node` for a member ID."""
    return _MemberNode(member)


def member_of(node: Node) -> int:
    """Return the member ID of PySyncObj's `Node`."""
    return int(node)


# Over 250 lines: PySyncObj can be changed by inheritance only, so all overrides are methods of this class.
class PySyncObjNode(SyncObj):  # type: ignore[misc]
    """The PySyncObj instance of one member.

    It is passive: the caller runs `tick` and `receive`, and must sync the journal between them and before messages
    leave.
    """

    def __init__(
        self,
        member: int,
        *,
        members: Callable[[], Members],
        journal: DurableJournal,
        applied: int,
        transport: Transport,
        timing: Timing,
        random: Callable[[], float],
        apply: LogApplier,
    ) -> None:
        """Continue from `journal`, with a state machine that has applied everything up to `applied`.

        Args:
            member: ID of this member.
            members: returns the applied membership. Changes in the log that are not applied yet are added to it.
            journal: the log, with at least one entry; after a snapshot, from `applied` - 1 on.
            applied: index of the last applied entry; 1 is the first entry of every log.
            transport: sends messages, but not before the journal is synced.
            timing: heartbeat interval and election timeout.
            random: returns random numbers in [0, 1).
            apply: applies committed entries.
        """
        # PySyncObj's constructor reads every attribute of this object, so whatever the properties need must be set
        # before.
        self._timing = timing
        self._random = random
        self._apply = apply
        self._members = members
        self._journal = journal
        self._transport = transport
        self.member = member
        self.is_voter = False
        self._keep_suffix = False
        self._may_append = True
        self._config_changed = False
        self._configuration: Members = members()
        self.on_configuration: Callable[[Members], None] = lambda _members: None
        self.needs_snapshot: Callable[[int], None] = lambda _member: None
        conf = SyncObjConf(
            autoTick=False,
            # With PySyncObj's own batching, a write would wait for the next heartbeat. We batch, and call
            # `send_entries`.
            appendEntriesUseBatch=True,
            appendEntriesPeriod=timing.heartbeat_s,
            raftMinTimeout=timing.election_s,
            raftMaxTimeout=timing.election_s * 2,
            connectionTimeout=timing.election_s * 4,
            leaderFallbackTimeout=timing.election_s * 2,
            dynamicMembershipChange=True,
            useFork=False,
            commandsQueueSize=0,
        )
        super().__init__(node_of(member), [], conf, transport=transport)
        # PySyncObj warns of truncations that `_SyncObj__deleteEntriesFrom` prevents; a real conflict raises
        # LogConflict.
        logging.getLogger("pysyncobj").setLevel(logging.CRITICAL + 1)
        self._poller = _NoPoller()
        self._restore(journal, applied)
        self.reconfigure()

    def _restore(self, journal: DurableJournal, applied: int) -> None:
        """Replace the journal that PySyncObj has created for itself, and the state that it has read from that."""
        self._SyncObj__raftLog = journal
        self._SyncObj__raftCurrentTerm = max(journal.getCurrentTerm(), journal[-1][2])
        self._SyncObj__votedForNodeId = journal.getVotedForNodeId()
        self._SyncObj__raftCommitIndex = max(journal.getRaftCommitIndex(), applied)
        self._SyncObj__raftLastApplied = applied

    # -- calls of the proposer ---------------------------------------------------------------------------------

    def tick(self) -> None:
        """Commit what a quorum has, apply it, append queued commands, and start an election if one is due.

        The journal must be durable when this is called; otherwise use `commit`.
        """
        self._onTick(0.0)
        self._refresh_configuration()

    def commit(self) -> None:
        """Commit and apply what a quorum has, and append nothing. For a leader with other voters, during a sync.

        The leader counts itself for every entry, so it must have received acknowledgements of durable entries only.
        """
        self._may_append = False
        try:
            self.tick()
        finally:
            self._may_append = True

    def receive(self, sender: Node, message: dict[str, Any]) -> None:
        """Handle a message of another member. Raises LogConflict."""
        if message["type"] == "append_entries":
            if "entries" in message:
                message = self._skip_known_entries(message)
            else:
                # A heartbeat while a snapshot is being transferred. PySyncObj would commit entries that it has not
                # compared.
                message = {**message, "commit_index": min(message["commit_index"], self.raftCommitIndex)}
        elif message["type"] == "next_node_idx":
            self._receive_acknowledgement(sender, message)
            return
        self._SyncObj__onMessageReceived(sender, message)
        self._keep_suffix = False
        self._refresh_configuration()

    def _receive_acknowledgement(self, sender: Node, message: dict[str, Any]) -> None:
        next_index, match_index = self._SyncObj__raftNextIndex, self._SyncObj__raftMatchIndex
        if sender not in match_index:
            return
        sent, matched = next_index[sender], match_index[sender]
        self._SyncObj__onMessageReceived(sender, message)
        if match_index[sender] > matched:
            # PySyncObj goes back to the acknowledged entry, and would send the entries in flight a second time.
            next_index[sender] = max(next_index[sender], sent)
            # Keep the followers in the order of their acknowledgements, for `send_entries_to_quorum`.
            match_index[sender] = match_index.pop(sender)

    def _skip_known_entries(self, message: dict[str, Any]) -> dict[str, Any]:
        """Return the message without the entries that are already in the journal.

        PySyncObj truncates its log behind the first entry of each message, and commits entries that it has not
        compared. A late or duplicate message would therefore remove entries that have been acknowledged since.
        """
        journal = self._journal.entries
        first = journal[0][1]
        previous, previous_term = message["prevLogIdx"], message["prevLogTerm"]
        entries = message["entries"]
        known = 0
        position = previous + 1 - first
        if position > 0 and previous <= journal[-1][1] and journal[position - 1][2] == previous_term:
            while (
                known < len(entries)
                and position + known < len(journal)
                and (journal[position + known][2] == entries[known][2])
            ):
                known += 1
        if known:
            _, previous, previous_term = entries[known - 1]
            entries = entries[known:]
        if not entries:
            self._keep_suffix = True
        compared = previous + len(entries)
        return {
            **message,
            "prevLogIdx": previous,
            "prevLogTerm": previous_term,
            "entries": entries,
            "commit_index": min(message["commit_index"], compared),
        }

    def submit(self, kind: int, body: bytes, failed: Callable[[Any, int], None]) -> None:
        """Queue a command. `failed(None, reason)` is called with a non-zero reason if PySyncObj drops it."""
        self._applyCommand(body, failed, kind)

    def send_entries(self) -> None:
        """Send the other members the entries that they lack."""
        self._SyncObj__sendAppendEntries()

    def send_entries_to_quorum(self) -> None:
        """Send entries to as few followers as a commit needs: those that acknowledged the most, and did so first."""
        voters, match_index = self._SyncObj__otherNodes, self._SyncObj__raftMatchIndex
        reachable = [node for node in match_index if node in voters and node in self._SyncObj__connectedNodes]
        reachable.sort(key=match_index.get, reverse=True)
        for node in reachable[: (len(voters) + 1) // 2]:
            self._send_entries_to(node)

    # -- elections ---------------------------------------------------------------------------------------------

    @property
    def is_election_due(self) -> bool:
        """True if the election timeout has expired, so that the next tick would start an election."""
        deadline = self._SyncObj__raftElectionDeadline
        return self.state != LEADER and bool(deadline < pysyncobj_module.monotonicTime())

    @property
    def is_transfer_target(self) -> bool:
        """True if the leader has asked this member to take over leadership, and it has not campaigned since."""
        return bool(self._SyncObj__transferInProgress)

    def campaign(self) -> None:
        """Make the next tick start an election."""
        self._SyncObj__raftElectionDeadline = 0

    def postpone_election(self) -> None:
        """Restart the election timeout."""
        self._SyncObj__raftElectionDeadline = pysyncobj_module.monotonicTime() + self._SyncObj__generateRaftTimeout()

    def step_down(self, term: int) -> None:
        """Become a follower in `term` if that is newer than the current term."""
        if term > self.raftCurrentTerm:
            self._SyncObj__setCurrentTerm(term, None)
            self._SyncObj__setState(FOLLOWER)
            self._SyncObj__raftLeader = None
            self.postpone_election()

    def is_log_up_to_date(self, last_index: int, last_term: int) -> bool:
        """Return whether a log with this last entry is at least as up to date as the local one."""
        return (last_term, last_index) >= (self._journal[-1][2], self.last_index)

    @property
    def state(self) -> int:
        """FOLLOWER, CANDIDATE or LEADER."""
        return int(self._SyncObj__raftState)

    @property
    def leader(self) -> Node | None:
        """The leader, if known."""
        node: Node | None = self._SyncObj__raftLeader
        return node

    @property
    def last_index(self) -> int:
        """Index of the last entry in the log."""
        return self._journal.entries[-1][1]

    @property
    def last_term(self) -> int:
        """Term of the last entry in the log."""
        return self._journal.entries[-1][2]

    @property
    def is_single_voter(self) -> bool:
        """True if this member is the only voter."""
        return self.is_voter and not self._SyncObj__otherNodes

    @property
    def has_committed_in_term(self) -> bool:
        """True if this member leads and has committed an entry of its term, so that its commit index is up to date."""
        if self.state != LEADER:
            return False
        noop = self._SyncObj__noopIDx
        return noop is not None and self.raftCommitIndex >= noop

    def is_quorum(self, members: set[int]) -> bool:
        """Return whether `members` and this member together are a majority of the voters."""
        voters = self._SyncObj__otherNodes
        count = sum(member_of(node) in members for node in voters) + self.is_voter
        return bool(count > (len(voters) + self.is_voter) / 2)

    def match_index(self, member: int) -> int:
        """Return the index up to which `member` has acknowledged the log, 0 if unknown. For the leader."""
        return int(self._SyncObj__raftMatchIndex.get(node_of(member), 0))

    # -- the log -----------------------------------------------------------------------------------------------

    def term_at(self, index: int) -> int:
        """Return the term of the entry at `index`, which must be in the log."""
        return int(self._journal[index - self._journal[0][1]][2])

    def compact_log(self, index: int) -> None:
        """Drop entries below `index`, which a snapshot covers, from memory."""
        self._journal.deleteEntriesTo(max(0, index - self._journal[0][1]))

    def install_snapshot(self, head: SnapshotHead) -> None:
        """Continue from a snapshot of the leader that is newer than the local commit index.

        Entries after the snapshot are kept if they continue it, because they may have been acknowledged.
        """
        journal = self._journal
        position = head.index - journal[0][1]
        follows = 0 <= position < len(journal) and journal[position][2] == head.term
        rest = journal[position + 1 :] if follows else []
        journal.clear()
        journal.add(SNAPSHOT_PLACEHOLDER, head.index - 1, head.previous_term)
        journal.add(SNAPSHOT_PLACEHOLDER, head.index, head.term)
        for entry in rest:
            journal.add(*entry)
        self._SyncObj__raftLastApplied = head.index
        self._SyncObj__raftCommitIndex = max(self._SyncObj__raftCommitIndex, head.index)
        journal.setRaftCommitIndex(self._SyncObj__raftCommitIndex)
        self.reconfigure()

    def on_snapshot_installed(self, member: int, index: int) -> None:
        """Record that a follower has installed a snapshot and has everything up to `index`. For the leader."""
        node = node_of(member)
        if node in self._SyncObj__raftMatchIndex:
            self._SyncObj__raftMatchIndex[node] = max(self._SyncObj__raftMatchIndex[node], index)
            self._SyncObj__raftNextIndex[node] = self._SyncObj__raftMatchIndex[node] + 1
            self._SyncObj__lastResponseTime[node] = pysyncobj_module.monotonicTime()

    # -- membership --------------------------------------------------------------------------------------------

    @property
    def configuration(self) -> Members:
        """The members according to the log, including changes that are not committed yet."""
        return self._configuration

    @property
    def has_pending_change(self) -> bool:
        """True if the log has a membership change that is not applied."""
        return bool(self._pending_changes())

    def connected(self, member: int) -> None:
        """Record that `member` can be reached. Messages sent before may be lost."""
        node = node_of(member)
        self._SyncObj__connectedNodes.add(node)
        matched = self._SyncObj__raftMatchIndex.get(node, 0)
        if matched:
            self._SyncObj__raftNextIndex[node] = matched + 1

    def is_reachable(self, member: int) -> bool:
        """Return whether `member` is connected, or is this member."""
        return member == self.member or node_of(member) in self._SyncObj__connectedNodes

    def disconnected(self, member: int) -> None:
        """Record that `member` cannot be reached."""
        self._SyncObj__connectedNodes.discard(node_of(member))

    def _pending_changes(self) -> list[MembershipChange]:
        applied = self._SyncObj__raftLastApplied
        first = self._journal[0][1]
        changes = []
        for command, _, _ in self._journal[max(0, applied + 1 - first) :]:
            if command[0] == MEMBERSHIP:
                changes.append(MembershipChange.FromString(command[1:]))
        return changes

    def reconfigure(self) -> None:
        """Recompute the configuration from the applied membership and the changes in the log after it."""
        current = self._members()
        members = Members(current.all(), current.removed)
        for change in self._pending_changes():
            members.apply(change)
        # An uncommitted removal may be undone, and the removed member may be the leader that undoes it. Do not reject
        # its messages.
        members.removed = set(current.removed)
        self._configuration = members
        voters = set(members.voters())
        self.is_voter = self.member in voters
        others = {node_of(voter) for voter in voters - {self.member}}
        learners = {node_of(member.ID) for member in members.all() if member.isLearner and self.member != member.ID}
        now = pysyncobj_module.monotonicTime()
        for node in others | learners:
            self._SyncObj__raftNextIndex.setdefault(node, self.last_index + 1)
            self._SyncObj__raftMatchIndex.setdefault(node, 0)
            self._SyncObj__lastResponseTime.setdefault(node, now)
        for removed_member in set(self._SyncObj__raftMatchIndex) - others - learners:
            for known in (
                self._SyncObj__raftNextIndex,
                self._SyncObj__raftMatchIndex,
                self._SyncObj__lastResponseTime,
            ):
                known.pop(removed_member, None)
        self._SyncObj__otherNodes = others
        self._SyncObj__readonlyNodes = learners
        self.on_configuration(members)

    def _refresh_configuration(self) -> None:
        if self._config_changed:
            self._config_changed = False
            self.reconfigure()

    # -- overrides ---------------------------------------------------------------------------------------------

    @override
    def _SyncObj__generateRaftTimeout(self) -> float:
        return self._timing.election_s * (1 + self._random())

    @override
    def _SyncObj__getCurrentLogIndex(self) -> int:
        return self._journal.entries[-1][1]

    @override
    def _checkCommandsToApply(self) -> None:
        # PySyncObj finds an empty queue by two readings of the clock, a lock and an exception.
        if self._may_append and self._SyncObj__commandsQueue._FastQueue__queue:
            super()._checkCommandsToApply()

    @override
    def _SyncObj__applyLogEntries(self) -> bool:
        journal = self._journal.entries
        while self._SyncObj__raftLastApplied < self._SyncObj__raftCommitIndex:
            index = self._SyncObj__raftLastApplied + 1
            command, _, term = journal[index - journal[0][1]]
            waiting = self._SyncObj__commandsWaitingCommit.pop(index, ())
            self._apply(index, term, command[0], command[1:])
            self._SyncObj__raftLastApplied = index
            self._config_changed |= command[0] == MEMBERSHIP
            for waiting_term, callback in waiting:
                if waiting_term != term:
                    callback(None, FAIL_REASON.DISCARDED)
        return False

    @override
    def _SyncObj__sendAppendEntries(self) -> None:
        self._SyncObj__newAppendEntriesTime = pysyncobj_module.monotonicTime() + self._timing.heartbeat_s
        for node in self._SyncObj__otherNodes | self._SyncObj__readonlyNodes:
            if node in self._SyncObj__connectedNodes:
                self._send_entries_to(node)

    def _send_entries_to(self, node: Node) -> None:
        journal = self._journal.entries
        first, last = journal[0][1], journal[-1][1]
        following: int = self._SyncObj__raftNextIndex[node]
        message: dict[str, Any] = {
            "type": "append_entries",
            "term": self._SyncObj__raftCurrentTerm,
            "commit_index": self._SyncObj__raftCommitIndex,
        }
        if following <= first or (following <= last and journal[following - first][0] == SNAPSHOT_PLACEHOLDER):
            self._transport.send(node, message)
            self.needs_snapshot(member_of(node))
            return
        window = self._SyncObj__raftMatchIndex[node] + WINDOW_ENTRIES
        while True:
            position = following - first
            entries: list[Entry] = []
            size = 0
            while position < len(journal) and size < MESSAGE_BYTES and following + len(entries) <= window:
                entries.append(journal[position])
                size += len(journal[position][0])
                position += 1
            self._transport.send(
                node,
                {
                    **message,
                    "prevLogIdx": following - 1,
                    "prevLogTerm": journal[following - 1 - first][2],
                    "entries": entries,
                },
            )
            following += len(entries)
            self._SyncObj__raftNextIndex[node] = following
            if not entries or following > last:
                return

    @override
    def _SyncObj__deleteEntriesFrom(self, fromIDx: int) -> None:
        if self._keep_suffix:
            return
        if fromIDx <= self._SyncObj__raftLastApplied:
            raise LogConflict(
                f"a leader replaces entry {fromIDx}, but entries up to {self._SyncObj__raftLastApplied} are "
                "applied here"
            )
        self._config_changed = True
        self._journal.deleteEntriesFrom(fromIDx - self._journal[0][1])

    @override
    def _SyncObj__tryLogCompaction(self) -> None:
        """Do nothing: `store.raft.log.snapshotter` takes the snapshots."""

    @override
    def _SyncObj__parseChangeClusterRequest(self, command: bytes) -> MembershipChange | None:
        if command[0] != MEMBERSHIP:
            return None
        try:
            return MembershipChange.FromString(command[1:])
        except DecodeError:
            return None

    @override
    def _SyncObj__changeCluster(self, request: MembershipChange) -> bool:
        # One change at a time, and none before the leader knows everything that was committed before its term.
        if not self.has_committed_in_term or self.has_pending_change:
            return False
        self._config_changed = True
        return True

    @override
    def _SyncObj__doChangeCluster(self, request: MembershipChange, reverse: bool = False) -> bool:
        self._config_changed = True
        return True

    @override
    def _SyncObj__loadDumpFile(self, clearJournal: bool) -> None:
        raise LogConflict("PySyncObj's dump files are not supported")

    @override
    def _SyncObj__doApplyCommand(self, command: bytes) -> None:
        raise LogConflict("PySyncObj's pickled commands are not supported")
