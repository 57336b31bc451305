"""PySyncObj's `Journal`, backed by the write-ahead log.

PySyncObj calls the journal while it ticks and handles messages. Nothing is on the disk before `sync`, which must return
before any message leaves that depends on what was added: commits, acknowledgements, votes.
"""

from __future__ import annotations

from typing import Any, overload

from etcd.log_pb2 import Frame, HardState
from pysyncobj.journal import Journal
from typing_extensions import override

from store.raft.log.wal import Entry, WriteAheadLog

NO_OPERATION = b"\x01"
# Placeholder for an entry that a snapshot has replaced. It has the entry's index and term, and is never sent or
# applied.
SNAPSHOT_PLACEHOLDER = b"\x7f"


class DurableJournal(Journal):  # type: ignore[misc]
    """The log in memory, and the part of it that is not written yet.

    Attributes:
        entries: the log, for reading only.
    """

    def __init__(self, wal: WriteAheadLog, entries: list[Entry], state: HardState) -> None:
        """Create the journal from recovered state. `entries` must not be empty when PySyncObj starts."""
        self._wal = wal
        self.entries = entries
        self._state = state
        self._unwritten: list[Entry] = []
        self._cut_from = 0
        self._restart = False
        self._state_changed = False
        self.bytes_held = sum(len(entry[0]) for entry in entries)

    # -- overrides ---------------------------------------------------------------------------------------------

    @override
    def add(self, command: bytes, idx: int, term: int) -> None:
        entry = (command, idx, term)
        self.entries.append(entry)
        self._unwritten.append(entry)
        self.bytes_held += len(command)

    @override
    def clear(self) -> None:
        self.entries.clear()
        self._unwritten.clear()
        self._cut_from = 0
        self._restart = True
        self.bytes_held = 0

    @override
    def deleteEntriesFrom(self, entryFrom: int) -> None:
        if entryFrom >= len(self.entries):
            return
        index = self.entries[entryFrom][1]
        self.bytes_held -= sum(len(entry[0]) for entry in self.entries[entryFrom:])
        del self.entries[entryFrom:]
        self._unwritten = [entry for entry in self._unwritten if entry[1] < index]
        self._cut_from = min(self._cut_from, index) if self._cut_from else index

    @override
    def deleteEntriesTo(self, entryTo: int) -> None:
        self.bytes_held -= sum(len(entry[0]) for entry in self.entries[:entryTo])
        del self.entries[:entryTo]

    @overload
    def __getitem__(self, item: int) -> Entry: ...
    @overload
    def __getitem__(self, item: slice) -> list[Entry]: ...
    def __getitem__(self, item: Any) -> Any:
        return self.entries[item]

    @override
    def __len__(self) -> int:
        return len(self.entries)

    @override
    def setRaftCommitIndex(self, raftCommitIndex: int) -> None:
        self._state.commit = raftCommitIndex

    @override
    def getRaftCommitIndex(self) -> int:
        return max(1, min(self._state.commit, self.entries[-1][1])) if self.entries else 1

    @override
    def setCurrentTerm(self, term: int, votedForNodeId: int | None) -> None:
        self._state.term = term
        self._state.voted_for = f"{votedForNodeId:x}" if votedForNodeId is not None else ""
        self._state_changed = True

    @override
    def getCurrentTerm(self) -> int:
        return self._state.term

    @override
    def getVotedForNodeId(self) -> int | None:
        return int(self._state.voted_for, 16) if self._state.voted_for else None

    @override
    def onOneSecondTimer(self) -> None:
        return

    @override
    def _destroy(self) -> None:
        self._wal.close()

    # -- the write-ahead log -----------------------------------------------------------------------------------

    @property
    def is_dirty(self) -> bool:
        """True if anything must be synced before a message may leave."""
        return bool(self._unwritten or self._state_changed or self._cut_from or self._restart)

    @property
    def is_full(self) -> bool:
        """True if the disk lacked space at the last `sync`, which also finds out when it has some again."""
        return self._wal.is_full

    def sync(self) -> bool:
        """Write everything new as one frame. Return whether there was anything to write.

        Raises:
            FrameRefused: the disk is full. Everything new stays for the next call.
            OSError: the log is unusable.
        """
        if self._wal.is_full:
            self._wal.reserve()
        if not self.is_dirty:
            return False
        frame = Frame(restart=self._restart, cut_from=self._cut_from, state=self._state)
        for command, index, term in self._unwritten:
            frame.entries.add(index=index, term=term, command=command)
        self._wal.append(frame)
        self._unwritten.clear()
        self._cut_from = 0
        self._restart = False
        self._state_changed = False
        return True

    def bytes_since(self, index: int) -> int:
        """Return the approximate size of the entries after `index`."""
        if not self.entries:
            return 0
        behind = self.entries[-1][1] - index
        return int(self.bytes_held * min(1.0, behind / len(self.entries)))

    def first_index_within(self, index: int, size: int) -> int:
        """Return the first index from which the entries before `index` take at most `size` bytes."""
        for command, position, _ in reversed(self.entries):
            if position >= index:
                continue
            size -= len(command)
            if size < 0:
                return position + 1
        return self.entries[0][1] if self.entries else index

    def remove_files_before(self, index: int) -> None:
        """Delete log files that hold only entries below `index`. Raises OSError."""
        self._wal.remove_before(index)

    def rotate(self) -> None:
        """Start a new log file. Raises OSError."""
        self._wal.rotate()
