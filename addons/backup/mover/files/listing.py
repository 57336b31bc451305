"""The metadata of the files of a volume.

A stored listing is lines of JSON: `{"version": 1}`, and then an array for each file with the fields of `Entry`.
A directory precedes its files, and names are sorted by their bytes, as in restic. Bytes are stored as Latin-1.
"""

from __future__ import annotations

import json
import stat
from collections.abc import Iterable, Iterator
from typing import IO, NamedTuple, Protocol, TypeVar

from addons.backup.model import StepFailed

# It sorts before the name of any claim, so it comes first in an archive.
FILE_NAME = ".steersman-listing"
VERSION = 1
_PATH_CHARACTERS_MAX = 200

Attributes = tuple[tuple[bytes, bytes], ...]


class Entry(NamedTuple):
    """A file of any type.

    Attributes:
        path: relative to the volume; empty for its root.
        target: of a symbolic link.
        attributes: the sorted extended attributes, which include ACLs and capabilities.
        mode: the type and the permissions.
        link_group: the same for all hard links to a file; empty if it has one name.
        is_sparse: whether blocks of zeros are restored as holes. Other files keep the space that they reserved.
        inode: with `ctime_ns`, shows whether a live file has changed. Neither is restored.
    """

    path: bytes
    target: bytes
    attributes: Attributes
    mode: int
    uid: int
    gid: int
    mtime_ns: int
    size: int = 0
    device: int = 0
    link_group: str = ""
    is_sparse: bool = True
    inode: int = 0
    ctime_ns: int = 0

    @property
    def is_archived(self) -> bool:
        """True if `restic dump` has files of this type."""
        return stat.S_IFMT(self.mode) in (stat.S_IFREG, stat.S_IFDIR, stat.S_IFLNK)


def write(file: IO[bytes], entries: Iterable[Entry]) -> None:
    """Store a listing in an empty file."""
    file.write(json.dumps({"version": VERSION}).encode() + b"\n")
    for each in entries:
        attributes = [(name.decode("latin-1"), value.decode("latin-1")) for name, value in each.attributes]
        row = (each.path.decode("latin-1"), each.target.decode("latin-1"), attributes, *each[3:])
        file.write(json.dumps(row).encode() + b"\n")
    file.flush()


def read(file: IO[bytes]) -> Iterator[Entry]:
    """Yield the entries from the start of a file. Raises StepFailed for a later format."""
    file.seek(0)
    version = json.loads(file.readline())["version"]
    if version != VERSION:
        raise StepFailed(f"the listing of the files has the format {version}; upgrade Steersman to restore it")
    for line in file:
        path, target, pairs, *rest = json.loads(line.decode())
        attributes = tuple((name.encode("latin-1"), value.encode("latin-1")) for name, value in pairs)
        yield Entry(path.encode("latin-1"), target.encode("latin-1"), attributes, *rest)


class _HasPath(Protocol):
    @property
    def path(self) -> bytes: ...


T = TypeVar("T", bound=_HasPath)


def join(entries: Iterator[Entry], others: Iterator[T]) -> Iterator[tuple[bytes, Entry | None, T | None]]:
    """Pair two sorted streams by path. An item is the last one taken from its stream while it is yielded."""
    entry = next(entries, None)
    for other in others:
        while entry is not None and entry.path != other.path and entry.path.split(b"/") < other.path.split(b"/"):
            yield entry.path, entry, None
            entry = next(entries, None)
        if entry is not None and entry.path == other.path:
            yield other.path, entry, other
            entry = next(entries, None)
        else:
            yield other.path, None, other
    while entry is not None:
        yield entry.path, entry, None
        entry = next(entries, None)


def quote(path: bytes) -> str:
    """Return a path within a volume for a message: printable, and without the middle of a long one."""
    text = repr("/" + path.decode(errors="surrogateescape")).replace("\\udc", "\\x")
    half = _PATH_CHARACTERS_MAX // 2
    return text if len(text) <= _PATH_CHARACTERS_MAX else f"{text[:half]}...{text[-half:]}"
