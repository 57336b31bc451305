"""The write-ahead log: append-only segments of frames.

A frame is one group commit behind one checksum: after a crash, all of it is there or none. Term and vote are in the
same log as the entries. Each segment begins with identity, term and vote, so that older segments can be deleted,
and with the format version. Every future format has to keep that first frame readable.

The newest segment has RESERVE_BYTES allocated behind its end. When the disk cannot replenish them, the log is full: the
member stops to accept writes, and the reserve takes the entries in flight, terms and votes, also after a restart.
"""

from __future__ import annotations

import errno
import os
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path

from etcd.log_pb2 import Frame, HardState, Identity
from google.protobuf.message import DecodeError
from steersman._base import atomic_file, formats

from store.raft.log.allocation import NO_SPACE, allocate
from store.raft.log.fsync import DataCorrupt, write_all
from store.raft.log.record import Corruption, encode_record, read_records

SEGMENT_BYTES = 16 * 1024 * 1024
RESERVE_BYTES = 4 * 1024 * 1024
ALLOCATION_BYTES = 64 * 1024
# A full log needs this much beyond its reserve to resume, so that the next write does not fill it again.
RESUME_BYTES = 1024 * 1024
SUFFIX = ".wal"
UNFINISHED = ".wal-new"

# An entry in PySyncObj's format: command, index, term.
Entry = tuple[bytes, int, int]


class FrameRefused(OSError):
    """The disk has no space for a frame. The log is as before, and the frame may be appended again."""


@dataclass
class RecoveredLog:
    """Content of a log when it was opened."""

    identity: Identity
    state: HardState
    entries: list[Entry] = field(default_factory=list)
    cut_bytes: int = 0


def replay(frame: Frame, recovered: RecoveredLog) -> None:
    """Apply a frame to the result of the frames before it.

    Raises:
        ValueError: the entries of the frame do not continue the log.
    """
    entries = recovered.entries
    if frame.HasField("identity"):
        recovered.identity = frame.identity
    if frame.restart:
        entries.clear()
    if frame.cut_from and entries:
        del entries[max(0, frame.cut_from - entries[0][1]) :]
    for entry in frame.entries:
        if entries and entry.index != entries[-1][1] + 1:
            raise ValueError(f"entry {entry.index} follows entry {entries[-1][1]}")
        entries.append((entry.command, entry.index, entry.term))
    if frame.HasField("state"):
        recovered.state = frame.state


@dataclass
class _Segment:
    path: Path
    number: int
    last_index: int = 0


class WriteAheadLog:
    """Appends frames and makes them durable.

    After an OSError other than FrameRefused from `append` the content of the file is unknown, and the log rejects
    further use: restart the process, which recovers what is there. That includes a sync that fails for lack of space.
    The kernel drops the pages then, so a second sync would report success for lost data.

    Attributes:
        is_full: whether the disk lacks the space for the reserve.
    """

    def __init__(self, folder: Path, sync: Callable[[int], None] = os.fdatasync) -> None:
        """Prepare the log in `folder`; call `create` or `recover` next. `sync` makes a file descriptor durable."""
        self._folder = folder
        self._sync = sync
        self._segments: list[_Segment] = []
        self._descriptor = -1
        self._size = 0
        self._allocated = 0
        self._rotate_at = SEGMENT_BYTES
        self._sequence = 0
        self._broken = False
        self._segment_version = formats.UNMARKED
        self.is_full = False
        self.identity = Identity()
        self.state = HardState()
        self.bytes_written = 0
        self.syncs = 0

    @staticmethod
    def exists(folder: Path) -> bool:
        """Return whether there is a log in `folder`."""
        return folder.is_dir() and any(folder.glob(f"*{SUFFIX}"))

    def create(self, identity: Identity) -> None:
        """Create a new log."""
        self._folder.mkdir(parents=True, exist_ok=True, mode=0o700)
        self.identity = identity
        self._open_segment(1)
        atomic_file.sync_directory(self._folder.parent)

    def recover(self) -> RecoveredLog:
        """Read the log, truncate a torn tail, and open it for appending.

        Raises:
            DataCorrupt: something other than the tail is corrupt.
            UnsupportedFormat: a newer release has written to the log. No file was changed.
            OSError: a file cannot be read.
        """
        paths = sorted(self._folder.glob(f"*{SUFFIX}"))
        recovered = RecoveredLog(Identity(), HardState())
        expected: int | None = None
        for position, path in enumerate(paths):
            segment = _Segment(path, int(path.stem, 16))
            self._segments.append(segment)
            is_last = position == len(paths) - 1
            data = path.read_bytes()
            end = 0
            for record in read_records(data):
                if isinstance(record, Corruption):
                    if not (is_last and record.torn):
                        raise DataCorrupt(path, record.offset, record.reason)
                    recovered.cut_bytes = len(data) - record.offset
                    break
                if expected is not None and record.sequence != expected:
                    raise DataCorrupt(path, record.start, f"expected record {expected}, found {record.sequence}")
                expected = record.sequence + 1
                self._replay_record(recovered, segment, record.payload, record.start)
                end = record.end
            if not end:
                # A crash cannot cause this: a segment is renamed to its final name only when its first frame is
                # durable.
                raise DataCorrupt(path, 0, "the first record of the file is incomplete")
            if is_last:
                self._open_for_append(segment, end, len(data))
        if expected is None or not recovered.identity.member_id:
            raise DataCorrupt(paths[0], 0, "the log has no member ID")
        for unfinished in self._folder.glob(f"*{UNFINISHED}"):
            unfinished.unlink()
        self._sequence = expected
        self.identity = recovered.identity
        self.state.CopyFrom(recovered.state)
        with suppress(FrameRefused):
            self._upgrade_format()
        self.reserve()
        return recovered

    def _upgrade_format(self) -> None:
        if self._segment_version != formats.STORE_LOG.version:
            # New frames must follow one that has their version.
            self.rotate()

    def _replay_record(self, recovered: RecoveredLog, segment: _Segment, payload: bytes, offset: int) -> None:
        try:
            frame = Frame.FromString(payload)
        except DecodeError as error:
            raise DataCorrupt(segment.path, offset, "the record cannot be decoded") from error
        if frame.format_version:
            self._segment_version = formats.STORE_LOG.check(frame.format_version, segment.path)
        try:
            replay(frame, recovered)
        except ValueError as error:
            raise DataCorrupt(segment.path, offset, str(error)) from error
        if frame.entries:
            segment.last_index = max(segment.last_index, frame.entries[-1].index)

    def _open_for_append(self, segment: _Segment, end: int, size: int) -> None:
        self._descriptor = os.open(segment.path, os.O_WRONLY | os.O_CLOEXEC)
        if end < size:
            os.ftruncate(self._descriptor, end)
            os.fsync(self._descriptor)
        os.lseek(self._descriptor, end, os.SEEK_SET)
        self._size = self._allocated = end

    def append(self, frame: Frame) -> None:
        """Write a frame and return when it is durable.

        Raises:
            FrameRefused: the frame fits neither into the reserve nor onto the disk.
            OSError: the log is unusable.
        """
        if self._broken:
            raise OSError("the log is unusable after a failed write or sync")
        try:
            self._upgrade_format()
            self._rotate_if_due()
            self._size += self._write(self._descriptor, self._size, frame)
        except FrameRefused:
            self.is_full = True
            raise
        if frame.HasField("state"):
            self.state.CopyFrom(frame.state)
        if frame.entries:
            segment = self._segments[-1]
            segment.last_index = max(segment.last_index, frame.entries[-1].index)
        self.reserve()

    def reserve(self) -> None:
        """Replenish the reserve, and update `is_full`."""
        wanted = self._size + RESERVE_BYTES + (RESUME_BYTES if self.is_full else 0)
        self._allocated = _allocate_until(self._descriptor, max(self._allocated, self._size), wanted)
        self.is_full = self._allocated < wanted

    def _write(self, descriptor: int, end: int, frame: Frame) -> int:
        """Write and sync a frame at the end of a file; return its size."""
        data = encode_record(self._sequence, frame.SerializeToString())
        is_written = False
        try:
            write_all(descriptor, data)
            is_written = True
            self._sync(descriptor)
        except OSError as error:
            # After a failed sync too: a restarted process would read the frame from the page cache, as if durable.
            is_removed = self._truncate(descriptor, end)
            if is_removed and not is_written and error.errno in NO_SPACE:
                raise FrameRefused(error.errno, error.strerror) from error
            self._broken = True
            raise
        self._sequence += 1
        self.bytes_written += len(data)
        self.syncs += 1
        return len(data)

    def _truncate(self, descriptor: int, end: int) -> bool:
        """Remove what a failed write has left; return whether that is durable."""
        try:
            if os.fstat(descriptor).st_size > end:
                os.ftruncate(descriptor, end)
                if descriptor == self._descriptor:
                    self._allocated = end
            os.lseek(descriptor, end, os.SEEK_SET)
            os.fsync(descriptor)
        except OSError:
            return False
        return True

    def _rotate_if_due(self) -> None:
        if self._size >= self._rotate_at:
            try:
                self._open_segment(self._segments[-1].number + 1, needs_reserve=True)
            except FrameRefused:
                # The old segment has a reserve, so stay in it.
                self._rotate_at = self._size + RESUME_BYTES

    def _open_segment(self, number: int, *, needs_reserve: bool = False) -> None:
        """Continue in a new segment. After FrameRefused the old one stays in use."""
        # Rename the segment only when its first frame is durable, so that no segment is ever empty.
        path = self._folder / f"{number:016x}{SUFFIX}"
        unfinished = path.with_suffix(UNFINISHED)
        with ExitStack() as undo:
            try:
                descriptor = os.open(unfinished, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)
            except OSError as error:
                if error.errno in NO_SPACE:
                    raise FrameRefused(error.errno, error.strerror) from error
                raise
            undo.callback(os.close, descriptor)
            undo.callback(unfinished.unlink, missing_ok=True)
            allocated = _allocate_until(descriptor, 0, RESERVE_BYTES)
            if needs_reserve and allocated < RESERVE_BYTES:
                raise FrameRefused(errno.ENOSPC, os.strerror(errno.ENOSPC))
            head = Frame(identity=self.identity, state=self.state, format_version=formats.STORE_LOG.version)
            size = self._write(descriptor, 0, head)
            try:
                atomic_file.rename(unfinished, path)
            except OSError:
                self._broken = True
                raise
            undo.pop_all()
        if self._descriptor >= 0:
            # Free the reserve of the old segment.
            with suppress(OSError):
                os.ftruncate(self._descriptor, self._size)
        self.close()
        self._segments.append(_Segment(path, number))
        self._descriptor, self._size, self._allocated = descriptor, size, allocated
        self._rotate_at, self._segment_version = SEGMENT_BYTES, formats.STORE_LOG.version

    def rotate(self) -> None:
        """Start a new segment, so that the older ones can be deleted."""
        self._open_segment(self._segments[-1].number + 1)

    def remove_before(self, index: int) -> None:
        """Delete segments that hold only entries below `index`. The newest segment always stays."""
        removed = False
        while len(self._segments) > 1 and self._segments[0].last_index < index:
            self._segments.pop(0).path.unlink()
            removed = True
        if removed:
            atomic_file.sync_directory(self._folder)

    def size(self) -> int:
        """Return the size on the disk."""
        return sum(segment.path.stat().st_size for segment in self._segments[:-1]) + self._size

    def close(self) -> None:
        """Close the file. Idempotent."""
        if self._descriptor >= 0:
            os.close(self._descriptor)
            self._descriptor = -1


def _allocate_until(descriptor: int, allocated: int, wanted: int) -> int:
    """Allocate a file from one offset to another, as far as the disk allows; return the offset reached."""
    # In steps, because tmpfs frees the whole range of a call that fails, even if a part was allocated before.
    while allocated < wanted and allocate(descriptor, allocated, ALLOCATION_BYTES):
        allocated += ALLOCATION_BYTES
    return allocated
