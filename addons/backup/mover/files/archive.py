"""Reads the tar archive that `restic dump` prints.

The module tarfile keeps every header in memory, and copies the data of a pipe several times.
If restic cannot load a directory, it ends the archive properly and exits with 0. Callers must notice the missing files.
"""

from __future__ import annotations

import stat
from collections.abc import Callable, Iterator
from typing import IO, NamedTuple

from addons.backup.model import StepFailed
from addons.backup.mover.files.listing import Entry, quote

BLOCK_BYTES = 4096
CHUNK_BYTES = 64 * BLOCK_BYTES
_RECORD_BYTES = 512
_ZEROS = bytes(CHUNK_BYTES)
_ZERO_BLOCK = bytes(BLOCK_BYTES)
_TYPES = {b"0": stat.S_IFREG, b"2": stat.S_IFLNK, b"5": stat.S_IFDIR}
_ATTRIBUTE = b"SCHILY.xattr."


class Member(NamedTuple):
    """A file in an archive. `top` is the first part of its name, and `path` is the rest."""

    top: bytes
    path: bytes
    file_type: int
    size: int
    header: bytes
    extended: dict[bytes, bytes]

    def to_entry(self) -> Entry:
        """Return the metadata, which lacks hard links, ACLs and fractions of seconds."""
        pairs = sorted(self.extended.items())
        return Entry(
            path=self.path,
            target=self.extended.get(b"linkpath") or self.header[157:257].rstrip(b"\0"),
            attributes=tuple((key[len(_ATTRIBUTE) :], value) for key, value in pairs if key.startswith(_ATTRIBUTE)),
            mode=self.file_type | _number(self.header[100:108]),
            uid=_number(self.header[108:116], self.extended.get(b"uid")),
            gid=_number(self.header[116:124], self.extended.get(b"gid")),
            mtime_ns=_number(self.header[136:148], self.extended.get(b"mtime")) * 10**9,
            size=self.size,
        )

    def stands_for(self, entry: Entry) -> bool:
        """Return whether type and size match an entry."""
        return self.file_type == stat.S_IFMT(entry.mode) and self.size == entry.size


class Archive(Iterator[Member]):
    """The members of a stream. Methods raise EOFError, with the path that was reached, if the stream is cut off.

    Attributes:
        files: the number of regular files so far.
    """

    def __init__(self, stream: IO[bytes], report: Callable[[int], None]) -> None:
        self.files = 0
        self._stream = stream
        self._report = report
        self._path = b""
        self._left = 0
        self._padding = 0
        self._done = 0

    def __next__(self) -> Member:
        for _ in self.content():
            pass
        header = self._read(self._padding + _RECORD_BYTES)[self._padding :]
        self._padding = 0
        if _ZEROS.startswith(header):
            raise StopIteration
        extended = {}
        if header[156:157] == b"x":
            length = _number(header[124:136])
            extended = _parse_pax(self._read(length + -length % _RECORD_BYTES)[:length])
            header = self._read(_RECORD_BYTES)
        file_type = _TYPES.get(header[156:157])
        if file_type is None:
            raise StepFailed(f"restic dump printed the unknown tar type {header[156:157]!r}; use restic 0.14 to 0.18")
        name = extended.get(b"path") or header[345:500].rstrip(b"\0") + b"/" + header[:100].rstrip(b"\0")
        top, _, self._path = name.strip(b"/").partition(b"/")
        if file_type == stat.S_IFREG:
            self.files += 1
            self._left = _number(header[124:136], extended.get(b"size"))
            self._padding = -self._left % _RECORD_BYTES
        return Member(top, self._path, file_type, self._left, header, extended)

    def content(self) -> Iterator[bytes]:
        """Yield the unread content of the current member. Each chunk starts at a multiple of the block size."""
        while self._left:
            chunk = self._read(min(self._left, CHUNK_BYTES))
            self._left -= len(chunk)
            self._done += len(chunk)
            self._report(self._done)
            yield chunk

    def _read(self, length: int) -> bytes:
        data = self._stream.read(length)
        if len(data) < length:
            raise EOFError(f"at or after {quote(self._path)}")
        return data


def check_archivable(entry: Entry) -> Entry:
    """Return an entry, or raise StepFailed if `restic dump` would stop at it."""
    for name, _ in entry.attributes:
        if b"=" in name and entry.is_archived:
            raise StepFailed(
                f"restic cannot read back the attribute {name.decode(errors='replace')!r} of {quote(entry.path)}; "
                "give it a name without '='"
            )
    return entry


def data_ranges(chunk: bytes) -> Iterator[tuple[int, int]]:
    """Yield the start and the end of each run of blocks that are not all zeros."""
    if _ZEROS.startswith(chunk):
        return
    start = 0
    for offset in range(0, len(chunk), BLOCK_BYTES):
        if chunk.startswith(_ZERO_BLOCK[: len(chunk) - offset], offset):
            if start < offset:
                yield start, offset
            start = offset + BLOCK_BYTES
    if start < len(chunk):
        yield start, len(chunk)


def _number(octal: bytes, decimal: bytes | None = None) -> int:
    return int(decimal.partition(b".")[0]) if decimal else int(octal.rstrip(b"\0 "), 8)


def _parse_pax(data: bytes) -> dict[bytes, bytes]:
    """Parse lines of the form `LENGTH KEY=VALUE`, whose values may be binary."""
    found = {}
    start = 0
    while start < len(data):
        space = data.index(b" ", start)
        start += int(data[start:space])
        key, _, value = data[space + 1 : start - 1].partition(b"=")
        found[key] = value
    return found
