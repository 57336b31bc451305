"""The guards against PySyncObj's hazards, as places in the store's code.

Without a guard, the tests named beside it must fail. `test_guards.py` removes one guard after the other in a copy and
checks that.
"""

from __future__ import annotations

from dataclasses import dataclass

HAZARDS = "tests/store/raft/test_hazards.py"
TURNS = "tests/store/raft/log/test_write_order.py"
WAL = "tests/store/raft/log/test_wal.py"
SNAPSHOT = "tests/store/raft/log/test_snapshot.py"
SNAPSHOTTER = "tests/store/raft/log/test_snapshotter.py"
BAD_INPUT = "tests/store/test_bad_input.py"
CLUSTER = "tests/store/test_cluster.py"


@dataclass(frozen=True)
class Guard:
    """One guard.

    Attributes:
        hazard: number in the table of store/README.md.
        name: what the guard ensures.
        file: path below store/.
        code: the code of the guard, which occurs exactly once in the file.
        without: its replacement when the guard is removed.
        tests: the tests that then fail, all of them.
    """

    hazard: str
    name: str
    file: str
    code: str
    without: str
    tests: tuple[str, ...]


@dataclass(frozen=True)
class Bug:
    """A bug to insert into a copy of the store, which the runs with faults must detect.

    Attributes:
        name: the consequence.
        file: path below store/.
        code: code that occurs exactly once in the file.
        replacement: what replaces it.
        message: the message with which the run fails.
    """

    name: str
    file: str
    code: str
    replacement: str
    message: str


BUGS = [
    Bug(
        "reads do not confirm leadership",
        "raft/raft_proposer.py",
        "        # A single voter applies every change before it acknowledges it.\n",
        "        return\n",
        "what clients saw cannot have happened",
    ),
    Bug(
        "watches continue after a snapshot as if nothing were missing",
        "watch/hub.py",
        "        groups = [*self._by_key.values()",
        "        return\n        groups = [*self._by_key.values()",
        "a watch received revision",
    ),
]

GUARDS = [
    Guard(
        "1",
        "term and vote are written down",
        "raft/log/journal.py",
        """if votedForNodeId is not None else ""
        self._state_changed = True""",
        '''if votedForNodeId is not None else ""''',
        (f"{HAZARDS}::test_1_a_restarted_member_does_not_vote_twice",),
    ),
    Guard(
        "1",
        "the vote is read again at start",
        "raft/pysyncobj_node.py",
        "self._SyncObj__votedForNodeId = journal.getVotedForNodeId()",
        "self._SyncObj__votedForNodeId = None",
        (f"{HAZARDS}::test_1_a_restarted_member_does_not_vote_twice",),
    ),
    Guard(
        "2",
        "what is appended is synced",
        "raft/log/wal.py",
        "            self._sync(descriptor)\n",
        "",
        (
            f"{WAL}::test_files_and_frames_are_synced_before_they_are_used",
            f"{WAL}::test_after_a_failed_sync_the_log_is_not_used_again",
        ),
    ),
    Guard(
        "2",
        "the name of a new log file is synced",
        "raft/log/wal.py",
        "atomic_file.rename(unfinished, path)",
        "unfinished.replace(path)",
        (f"{WAL}::test_files_and_frames_are_synced_before_they_are_used",),
    ),
    Guard(
        "2",
        "a log whose sync failed is not used again",
        "raft/log/wal.py",
        "        if self._broken:\n",
        "        if False:\n",
        (f"{WAL}::test_after_a_failed_sync_the_log_is_not_used_again",),
    ),
    Guard(
        "2",
        "each frame has a checksum",
        "raft/log/record.py",
        "if zlib.crc32(payload) != checksum:",
        "if False:",
        (
            f"{WAL}::test_every_flipped_bit_is_noticed",
            f"{SNAPSHOT}::test_every_bit_and_every_byte_of_a_snapshot_counts",
        ),
    ),
    Guard(
        "2",
        "only a torn end is cut",
        "raft/log/wal.py",
        "if not (is_last and record.torn):",
        "if not is_last:",
        (f"{WAL}::test_every_flipped_bit_is_noticed",),
    ),
    Guard(
        "2",
        "a log file without its first frame is damage",
        "raft/log/wal.py",
        "if not end:",
        "if False:",
        (f"{WAL}::test_a_file_without_its_first_frame_is_damage",),
    ),
    Guard(
        "2",
        "term and vote outlive the files they were written to",
        "raft/log/wal.py",
        "head = Frame(identity=self.identity, state=self.state, ",
        "head = Frame(identity=self.identity, ",
        (f"{WAL}::test_deleting_old_segments_keeps_term_and_vote",),
    ),
    Guard(
        "2",
        "a snapshot is synced before it takes the place of another",
        "raft/log/snapshot.py",
        "            os.fsync(descriptor)\n",
        "            pass\n",
        (f"{WAL}::test_files_and_frames_are_synced_before_they_are_used",),
    ),
    Guard(
        "2",
        "a snapshot without its tail is refused",
        "raft/log/snapshot.py",
        "if len(UnknownFieldSet(tail)):",
        "if False:",
        (f"{SNAPSHOT}::test_every_bit_and_every_byte_of_a_snapshot_counts",),
    ),
    Guard(
        "2",
        "log files after the snapshot are kept",
        "raft/log/snapshotter.py",
        "min(keep_from, self.index - 1)",
        "keep_from",
        (f"{SNAPSHOTTER}::test_released_entries_after_a_snapshot_stay_on_the_disk",),
    ),
    Guard(
        "3",
        "nothing is counted before the disk has it",
        "raft/raft_proposer.py",
        "                self._commit_during_sync()\n",
        "                self._transport.process_inbox()\n                self._tick()\n",
        (f"{TURNS}::test_a_leader_counts_itself_after_its_sync",),
    ),
    Guard(
        "3",
        "during a sync, only acknowledgements of durable entries count",
        "raft/transport.py",
        " and envelope.stored.next_index <= durable_index + 1",
        "",
        (f"{TURNS}::test_a_leader_counts_itself_after_its_sync",),
    ),
    Guard(
        "3",
        "what rests on the disk leaves behind it",
        "raft/raft_proposer.py",
        """            if self._journal.is_dirty or self._is_space_check_due:
                self._start_sync()""",
        """            if self._journal.is_dirty or self._is_space_check_due:
                self._transport.flush()
                self._start_sync()""",
        (
            f"{TURNS}::test_a_follower_acknowledges_after_its_sync",
            f"{TURNS}::test_a_vote_is_sent_after_its_sync",
            f"{TURNS}::test_a_candidate_requests_votes_after_the_sync_of_its_own",
        ),
    ),
    Guard(
        "4",
        "messages of other clusters are dropped",
        "raft/transport.py",
        "if envelope.cluster_id != self._cluster:",
        "if False:",
        (f"{HAZARDS}::test_4_foreign_messages_are_dropped",),
    ),
    Guard(
        "4",
        "messages to other members are dropped",
        "raft/transport.py",
        "if envelope.destination != self._member:",
        "if False:",
        (f"{HAZARDS}::test_4_foreign_messages_are_dropped",),
    ),
    Guard(
        "4",
        "only voters vote",
        "raft/transport.py",
        'if kind in ("vote", "would_vote") and sender not in node.configuration.voters():',
        "if False:",
        (f"{HAZARDS}::test_4_a_vote_counts_once_and_only_from_a_voter",),
    ),
    Guard(
        "4",
        "a vote counts once",
        "raft/transport.py",
        "if sender in self._counted_votes[1]:",
        "if False:",
        (f"{HAZARDS}::test_4_a_vote_counts_once_and_only_from_a_voter",),
    ),
    Guard(
        "4",
        "an acknowledgement counts in its own term",
        "raft/transport.py",
        'if kind == "stored" and (node.state != raft.LEADER or envelope.term != node.raftCurrentTerm):',
        "if False:",
        (f"{HAZARDS}::test_4_an_acknowledgement_of_an_earlier_leadership_is_not_counted",),
    ),
    Guard(
        "4",
        "a newer stream of a member ends the older",
        "rpc/peer.py",
        "if not sender or self._streams.get(sender) is not token:",
        "if not sender:",
        (f"{BAD_INPUT}::test_a_newer_stream_of_a_member_ends_the_older",),
    ),
    Guard(
        "4",
        "streams of other clusters are ended",
        "rpc/peer.py",
        "if hello.cluster_id != identity.cluster_id or hello.destination != identity.member_id:",
        "if False:",
        (f"{BAD_INPUT}::test_messages_of_another_cluster_are_rejected",),
    ),
    Guard(
        "4",
        "questions of other clusters are refused",
        "rpc/peer.py",
        "if question.cluster_id != self._identity.cluster_id:",
        "if False:",
        (f"{BAD_INPUT}::test_messages_of_another_cluster_are_rejected",),
    ),
    Guard(
        "5",
        "who hears of a leader helps to elect no other",
        "raft/transport.py",
        'if kind == "vote_request" and not envelope.vote_request.transfer and self.hears_leader:',
        "if False:",
        (f"{HAZARDS}::test_5_a_flapping_member_does_not_depose_a_leader_that_is_heard",),
    ),
    Guard(
        "5",
        "who hears of a leader would vote for no other",
        "raft/transport.py",
        "            and not self.hears_leader\n",
        "",
        (f"{HAZARDS}::test_5_a_flapping_member_does_not_depose_a_leader_that_is_heard",),
    ),
    Guard(
        "5",
        "who is cut off does not raise its term",
        "raft/transport.py",
        "        node.postpone_election()\n",
        "        return\n",
        (f"{HAZARDS}::test_5_a_partitioned_member_keeps_its_term",),
    ),
    Guard(
        "6",
        "a majority has answered before a read does",
        "raft/transport.py",
        "return self.node.is_quorum({member for member, seen in self._acknowledged_rounds.items() if seen >= number})",
        "return True",
        (
            f"{HAZARDS}::test_6_a_read_index_round_ignores_earlier_responses",
            f"{TURNS}::test_a_read_waits_for_the_confirmation_of_a_quorum",
        ),
    ),
    Guard(
        "6",
        "answers of an earlier round do not count",
        "raft/transport.py",
        "if seen >= number})",
        "if seen >= number - 1})",
        (f"{HAZARDS}::test_6_a_read_index_round_ignores_earlier_responses",),
    ),
    Guard(
        "6",
        "a leader reads when it has committed an entry of its term",
        "raft/pysyncobj_node.py",
        "return noop is not None and self.raftCommitIndex >= noop",
        "return True",
        (f"{HAZARDS}::test_6_a_leader_serves_reads_after_committing_in_its_term",),
    ),
    Guard(
        "6",
        "every linearizable read asks",
        "raft/raft_proposer.py",
        "        deadline = self._clock() + REQUEST_TIMEOUT_S\n        while True:\n            try:\n"
        "                if node.has_committed_in_term:\n                    await self._confirm_leadership()",
        "        deadline = self._clock() + REQUEST_TIMEOUT_S\n        while True:\n            try:\n"
        "                if node.has_committed_in_term:\n                    pass",
        (f"{TURNS}::test_a_read_waits_for_the_confirmation_of_a_quorum",),
    ),
    Guard(
        "6",
        "learners get the log and do not vote",
        "raft/pysyncobj_node.py",
        "self._SyncObj__readonlyNodes = learners",
        "self._SyncObj__readonlyNodes = set()",
        (f"{CLUSTER}::test_a_member_is_added_as_learner_promoted_and_removed",),
    ),
    Guard(
        "7",
        "changes of members are not unpickled",
        "raft/pysyncobj_node.py",
        "def _SyncObj__parseChangeClusterRequest(",
        "def parse_change(",
        (f"{HAZARDS}::test_7_nothing_from_outside_reaches_pickle",),
    ),
    Guard(
        "7",
        "commands are not unpickled",
        "raft/pysyncobj_node.py",
        "def _SyncObj__applyLogEntries(",
        "def apply_entries(",
        (f"{HAZARDS}::test_7_nothing_from_outside_reaches_pickle",),
    ),
    Guard(
        "7",
        "large entries are not cut into pickled pieces",
        "raft/pysyncobj_node.py",
        "def _SyncObj__sendAppendEntries(",
        "def send_append_entries(",
        (f"{HAZARDS}::test_7_nothing_from_outside_reaches_pickle",),
    ),
    Guard(
        "8",
        "nothing forks",
        "raft/pysyncobj_node.py",
        "useFork=False,",
        "useFork=True,",
        (f"{HAZARDS}::test_8_no_process_is_forked",),
    ),
    Guard(
        "9",
        "a write is sent at once, without a timer",
        "raft/raft_proposer.py",
        "elif local_entries:",
        "elif False:",
        (f"{TURNS}::test_a_write_is_sent_to_followers_during_the_sync",),
    ),
    Guard(
        "10",
        "changes in the log count, and are undone with it",
        "raft/pysyncobj_node.py",
        "for change in self._pending_changes():",
        "for change in []:",
        (f"{HAZARDS}::test_10_membership_comes_from_the_log",),
    ),
    Guard(
        "10",
        "a snapshot says who is a member, and flags do not",
        "raft/log/snapshot.py",
        "machine = StateMachine(Members(head.members, head.removed_members))",
        "machine = StateMachine(Members())",
        (f"{CLUSTER}::test_membership_is_read_from_the_log_and_not_from_flags",),
    ),
    Guard(
        "late",
        "a late message removes nothing",
        "raft/pysyncobj_node.py",
        "if self._keep_suffix:",
        "if False:",
        (f"{HAZARDS}::test_a_late_message_does_not_truncate_acknowledged_entries",),
    ),
    Guard(
        "late",
        "what was not compared is not committed",
        "raft/pysyncobj_node.py",
        '"commit_index": min(message["commit_index"], compared),',
        '"commit_index": message["commit_index"],',
        (f"{HAZARDS}::test_entries_that_were_not_compared_are_not_committed",),
    ),
    Guard(
        "late",
        "what was applied is never replaced",
        "raft/pysyncobj_node.py",
        "if fromIDx <= self._SyncObj__raftLastApplied:",
        "if False:",
        (f"{HAZARDS}::test_applied_entries_are_never_replaced",),
    ),
]
