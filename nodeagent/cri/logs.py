"""Reader of container logs in the CRI format: "<time> <stream> <P|F> <text>" per line, P for a partial line."""

from __future__ import annotations

import asyncio
import fcntl
import os
import signal
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterator
from contextlib import aclosing, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import lru_cache
from pathlib import Path
from typing import BinaryIO

from nodeagent.container_files import ContainerFileThreads, open_regular

CHUNK_BYTES = 64 * 1024
# The runtime splits lines at 16 KiB. Drop longer lines, which it did not write, instead of buffering them.
LINE_BYTES_MAX = 1024 * 1024
POLL_S = 0.1
# Time for the runtime to close a log after a rotation or the end of the container, and the interval of checks.
CLOSE_S, CLOSE_POLL_S = 2.0, 0.005

LaterLogs = Callable[[os.stat_result, int], Iterator[bytes]]
"""Returns the content of the files of a log that follow an open one, except one inode."""


@dataclass(frozen=True)
class LogQuery:
    """Options for reading a log.

    Attributes:
        follow: continue with new output until the container terminates.
        tail_lines: number of lines from the end; None: all.
        since: earliest time of the output; None: all.
        timestamps: prefix each line with its time.
        limit_bytes: maximum size of the output; None: no limit.
    """

    follow: bool = False
    tail_lines: int | None = None
    since: datetime | None = None
    timestamps: bool = False
    limit_bytes: int | None = None


@dataclass(frozen=True)
class LogEntry:
    """One entry of a log.

    Attributes:
        time: its time, as text.
        full: True if it ends the line.
        text: its content.
        stderr: True for standard error.
    """

    time: bytes
    full: bool
    text: bytes
    stderr: bool = False


def parse(line: bytes) -> LogEntry | None:
    """Parse a line without its newline; return None if it is not in the CRI format."""
    parts = line.split(b" ", 3)
    if len(parts) < 3 or parts[1] not in (b"stdout", b"stderr"):
        return None
    return LogEntry(
        parts[0], parts[2].split(b":")[0] == b"F", parts[3] if len(parts) > 3 else b"", parts[1] == b"stderr"
    )


def moment(text: bytes) -> datetime:
    """Return the time of an entry, truncated to microseconds.

    Raises:
        ValueError: the text is not a time.
    """
    words = text.decode(errors="replace")
    if words.endswith("Z"):
        head, zone = words[:-1], "+00:00"
    else:
        head, zone = words[:-6], words[-6:]
    whole, _, fraction = head.partition(".")
    return datetime.fromisoformat(f"{whole}.{(fraction + '000000')[:6]}{zone}").astimezone(UTC)


def time_ns(text: bytes) -> int:
    """Return the time of an entry in nanoseconds since 1970.

    Raises:
        ValueError: the text is not a time.
    """
    whole, _, rest = text.partition(b".")
    zone = rest.lstrip(b"0123456789")
    digits = rest[: len(rest) - len(zone)][:9]
    return _seconds(whole + zone) * 10**9 + int(digits.ljust(9, b"0"))


@lru_cache(maxsize=1024)
def _seconds(text: bytes) -> int:
    """Return a time without fraction in seconds since 1970. Many lines have the same."""
    return int(moment(text).timestamp())


class _Shaper:
    """Formats entries and applies the query's limits."""

    def __init__(self, query: LogQuery) -> None:
        self._query = query
        self._line_begins = True
        self._left = query.limit_bytes
        self._since_passed = query.since is None

    @property
    def full(self) -> bool:
        """Return whether the limit is reached."""
        return self._left is not None and self._left <= 0

    def shape(self, lines: list[bytes]) -> bytes:
        """Return the output for some lines of the file."""
        result = bytearray()
        for line in lines:
            entry = parse(line)
            if entry is None or not self._wanted(entry):
                continue
            if self._query.timestamps and self._line_begins:
                result += entry.time + b" "
            result += entry.text
            if entry.full:
                result += b"\n"
            self._line_begins = entry.full
        if self._left is not None:
            del result[self._left :]
            self._left -= len(result)
        return bytes(result)

    def _wanted(self, entry: LogEntry) -> bool:
        if self._since_passed:
            return True
        assert self._query.since is not None
        try:
            self._since_passed = moment(entry.time) >= self._query.since
        except ValueError:
            return False
        return self._since_passed


def tail_offset(file: BinaryIO, lines: int) -> int:
    """Return the offset of the last `lines` lines of a log; partial lines count once."""
    end = file.seek(0, 2)
    if lines <= 0:
        return end
    position, found, kept = end, 0, b""
    while position > 0:
        step = min(CHUNK_BYTES, position)
        position -= step
        file.seek(position)
        block = file.read(step) + kept
        pieces = block.split(b"\n")
        # The first entry may have started in the previous block.
        kept = pieces[0]
        offset = position + len(block)
        if block.endswith(b"\n"):
            pieces.pop()
            offset -= 1
        for piece in reversed(pieces[1:] if position > 0 else pieces):
            offset -= len(piece)
            entry = parse(piece)
            if entry is not None and entry.full:
                found += 1
                if found > lines:
                    return offset + len(piece) + 1
            offset -= 1
    return 0


def _open(path: Path, query: LogQuery) -> BinaryIO:
    file = open_regular(path)
    if query.tail_lines is not None:
        file.seek(tail_offset(file, query.tail_lines))
    return file


async def read(
    path: Path,
    query: LogQuery,
    alive: Callable[[], bool],
    files: ContainerFileThreads,
    later: LaterLogs = lambda _file, _inode: iter(()),
) -> AsyncIterator[bytes]:
    """Yield the output for a query.

    Args:
        path: the current file of the log.
        query: the options.
        alive: returns whether a followed log may still grow.
        files: threads for reading.
        later: finds the files that were rotated away while the reader of a followed log was busy with an older one.

    Raises:
        FileNotFoundError: the log does not exist.
        OSError: the log is not a regular file, or cannot be read (in time).
    """
    shaper = _Shaper(query)
    rest = b""
    async with aclosing(_blocks(path, query, alive, files, later)) as blocks:
        async for block in blocks:
            *lines, rest = (rest + block).split(b"\n")
            rest = rest if len(rest) <= LINE_BYTES_MAX else b""
            if shaped := shaper.shape(lines):
                yield shaped
            if shaper.full:
                return


async def _blocks(
    path: Path, query: LogQuery, alive: Callable[[], bool], files: ContainerFileThreads, later: LaterLogs
) -> AsyncGenerator[bytes, None]:
    """Yield the content of the current file; with `follow`, also its growth and the files after it."""
    file: BinaryIO | None = await files.run(_open, path, query)
    try:
        while file is not None:
            has_ended = not alive()
            if block := await files.run(file.read, CHUNK_BYTES):
                yield block
            elif not query.follow:
                return
            elif has_ended or _is_replaced(path, file):
                await wait_until_written(file)
                while block := await files.run(file.read, CHUNK_BYTES):
                    yield block
                finished = file
                with finished:
                    file, missed = await files.run(_successors, path, finished, later)
                while block := await files.run(next, missed, b""):
                    for at in range(0, len(block), CHUNK_BYTES):
                        yield block[at : at + CHUNK_BYTES]
            else:
                await asyncio.sleep(POLL_S)
    finally:
        if file is not None:
            file.close()


def _is_replaced(path: Path, file: BinaryIO) -> bool:
    """Return whether another file has the path."""
    try:
        return not os.path.samestat(path.stat(), os.fstat(file.fileno()))
    except FileNotFoundError:
        return False


def _successors(path: Path, file: BinaryIO, later: LaterLogs) -> tuple[BinaryIO | None, Iterator[bytes]]:
    """Return the file that has replaced another, if any, and the content of the files between the two."""
    current = None
    if _is_replaced(path, file):
        with suppress(FileNotFoundError):
            current = open_regular(path)
    return current, later(os.fstat(file.fileno()), os.fstat((current or file).fileno()).st_ino)


async def wait_until_written(file: BinaryIO) -> None:
    """Wait until the runtime has closed a log, at most `CLOSE_S` seconds. Its logger runs behind its answers."""
    with suppress(TimeoutError):
        async with asyncio.timeout(CLOSE_S):
            while _has_writer(file):  # noqa: ASYNC110 - another process closes it, without an event
                await asyncio.sleep(CLOSE_POLL_S)


def _has_writer(file: BinaryIO) -> bool:
    """Return whether a process has a file open for writing, in which case the kernel refuses a read lease."""
    try:
        # A writer that comes during the lease causes a signal. The default, SIGIO, would end this process.
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_UNLCK)
    except OSError as error:
        # Other errors mean that the file system has no leases.
        return isinstance(error, BlockingIOError)
    return False


async def entries(path: Path, files: ContainerFileThreads) -> AsyncIterator[LogEntry]:
    """Yield the current entries of a log.

    Raises:
        OSError: see `read`.
    """
    file = await files.run(open_regular, path)
    rest = b""
    try:
        while block := await files.run(file.read, CHUNK_BYTES):
            *lines, rest = (rest + block).split(b"\n")
            rest = rest if len(rest) <= LINE_BYTES_MAX else b""
            for line in lines:
                if (entry := parse(line)) is not None:
                    yield entry
    finally:
        file.close()
