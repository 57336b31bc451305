"""The data directory: lock, identity, and recovery of the state from snapshot and log."""

from __future__ import annotations

import fcntl
import os
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from etcd.log_pb2 import Identity, SnapshotHead
from steersman._base import atomic_file

from store.membership import Members
from store.raft.log.fsync import DataCorrupt
from store.raft.log.journal import NO_OPERATION, SNAPSHOT_PLACEHOLDER, DurableJournal
from store.raft.log.snapshot import SnapshotFile
from store.raft.log.wal import Entry, FrameRefused, WriteAheadLog
from store.state_machine import StateMachine


class DataDirInUse(Exception):
    """Another process holds the lock of the data directory."""


@dataclass
class Recovery:
    """The state of a member, as recovered from its data directory."""

    identity: Identity
    state_machine: StateMachine
    journal: DurableJournal
    wal: WriteAheadLog
    snapshot: SnapshotFile
    snapshot_index: int
    cut_bytes: int


class DataDir:
    """The data directory of one member, locked by one process at a time."""

    def __init__(self, path: Path) -> None:
        """Create the directory if it is missing, and lock it.

        Raises:
            DataDirInUse: another process holds the lock.
            OSError: the directory cannot be created or read.
        """
        self._member = path / "member"
        self._member.mkdir(parents=True, exist_ok=True, mode=0o700)
        self._lock = os.open(self._member / "lock", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            os.close(self._lock)
            raise DataDirInUse(f"{path} is locked by another process") from error

    @property
    def is_new(self) -> bool:
        """True if the directory holds no member yet."""
        return not WriteAheadLog.exists(self._member / "wal")

    @property
    def member_folder(self) -> Path:
        """Folder of the member's files."""
        return self._member

    def create(self, identity: Identity) -> None:
        """Initialize the directory for a new member. Raises OSError."""
        wal = WriteAheadLog(self._member / "wal")
        wal.create(identity)
        wal.close()
        # Sync the parent directories as well, so that the new folders themselves survive a power cut.
        atomic_file.sync_directory(self._member)
        atomic_file.sync_directory(self._member.parent)
        atomic_file.sync_directory(self._member.parent.parent)

    def recover(self) -> Recovery:
        """Load the snapshot, replay the log, and return the result.

        Raises:
            DataCorrupt: a file is corrupt.
            UnsupportedFormat: a newer release has written a file. Nothing was changed.
            OSError: a file cannot be read or written.
        """
        snapshot = SnapshotFile(self._member)
        # Before the log, whose recovery changes files.
        loaded = snapshot.load() if snapshot.exists() else None
        wal = WriteAheadLog(self._member / "wal")
        recovered = wal.recover()
        head: SnapshotHead | None = None
        if loaded is not None:
            head, state_machine = loaded
            if head.cluster_id != recovered.identity.cluster_id:
                raise DataCorrupt(snapshot.path, 0, "snapshot and log have different cluster IDs")
        else:
            state_machine = StateMachine(Members(recovered.identity.members), recovered.identity.first_revision or 1)
        entries, complete = assemble(recovered.entries, head, self._member)
        journal = DurableJournal(wal, entries if complete else [], recovered.state)
        if not complete:
            journal.clear()
            for entry in entries:
                journal.add(*entry)
            # On a full disk, the member writes them when there is space.
            with suppress(FrameRefused):
                journal.sync()
        return Recovery(
            recovered.identity, state_machine, journal, wal, snapshot, head.index if head else 0, recovered.cut_bytes
        )

    def close(self) -> None:
        """Release the lock."""
        os.close(self._lock)


def assemble(entries: list[Entry], head: SnapshotHead | None, folder: Path) -> tuple[list[Entry], bool]:
    """Combine the entries of the log files with the head of the snapshot into the log to continue with.

    The result begins with placeholders for the entry at the snapshot's index and the one before it or, without a
    snapshot, with the first entry of every log. The second value is False if the log files hold something else and must
    be rewritten with the result.

    Raises:
        DataCorrupt: entries are missing between the snapshot and the log.
    """
    if head is None:
        if not entries:
            return [(NO_OPERATION, 1, 0)], False
        if entries[0][1] != 1:
            raise DataCorrupt(folder / "wal", 0, f"the log starts at entry {entries[0][1]}, and there is no snapshot")
        return entries, True
    base: list[Entry] = [
        (SNAPSHOT_PLACEHOLDER, head.index - 1, head.previous_term),
        (SNAPSHOT_PLACEHOLDER, head.index, head.term),
    ]
    if not entries or entries[-1][1] < head.index:
        return base, False
    position = head.index - entries[0][1]
    if position < 0:
        raise DataCorrupt(
            folder / "wal", 0, f"the log starts at entry {entries[0][1]}, and the snapshot ends at {head.index}"
        )
    if entries[position][2] != head.term:
        # The snapshot is from a leader whose log has replaced this one.
        return base, False
    return base + entries[position + 1 :], True
