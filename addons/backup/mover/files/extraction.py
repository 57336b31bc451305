"""Creates the files of a listing with the content of an archive, and compares the result with both."""

from __future__ import annotations

import errno
import os
import stat
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from typing import IO

from addons.backup.model import StepFailed
from addons.backup.mover.files.archive import CHUNK_BYTES, Archive, data_ranges
from addons.backup.mover.files.listing import Entry, join, quote
from addons.backup.mover.files.tree import HardLinks, Tree

# A node or a type of file system gives these attributes to every file. They are set where the new volume has them.
_PLATFORM_ATTRIBUTES = (b"security.selinux", b"system.nfs4_", b"btrfs.")
_COMPARED = ("mode", "uid", "gid", "size", "mtime_ns", "target", "device")
_CHECKSUM_BYTES = 4


class WriteFailed(Exception):
    """The volume refused a file."""

    def __init__(self, path: bytes, cause: OSError) -> None:
        super().__init__(f"cannot restore {quote(path)}: {cause.strerror}")
        self.errno = cause.errno


@contextmanager
def writing(path: bytes) -> Iterator[None]:
    """Turn an OSError into WriteFailed."""
    try:
        yield
    except OSError as error:
        raise WriteFailed(path, error) from error


def extract(tree: Tree, entries: Iterator[Entry], archive: Archive, checksums: IO[bytes]) -> None:
    """Fill an empty directory, and note checksums for `verify`. Raises StepFailed or WriteFailed."""
    # A directory gets its metadata last: new files would change its time and inherit its ACL.
    parents: list[Entry] = []
    with closing(HardLinks()) as links:
        for path, entry, member in join(entries, archive):
            if entry is None or not (member.stands_for(entry) if member else not entry.is_archived):
                raise StepFailed(f"the backup of {quote(path)} is missing or damaged; run restic check --read-data")
            directory, _, name = path.rpartition(b"/")
            while parents and parents[-1].path != directory:
                _set_metadata(tree, parents.pop())
            if path and (not parents or path.startswith(b"/") or name in (b"", b".", b"..")):
                raise StepFailed(f"the backup has {quote(path)} outside its directories; restore another backup")
            if (earlier := links.earlier_name(entry)) is not None:
                with writing(path), tree.locate(earlier) as source, tree.locate(path) as place:
                    os.link(source, place, follow_symlinks=False)
                continue
            checksums.write(_create(tree, entry, archive).to_bytes(_CHECKSUM_BYTES))
            if stat.S_ISDIR(entry.mode):
                parents.append(entry)
            else:
                _set_metadata(tree, entry)
    while parents:
        _set_metadata(tree, parents.pop())


def _create(tree: Tree, entry: Entry, archive: Archive) -> int:
    """Create a file, and return the checksum of its content."""
    with writing(entry.path), tree.locate(entry.path) as place:
        if not entry.path:
            for name in _own_attributes(tree.describe(b"")):
                os.removexattr(place, name)
        elif stat.S_ISREG(entry.mode):
            return _write_content(place, entry, archive.content())
        elif stat.S_ISDIR(entry.mode):
            os.mkdir(place, 0o700)  # noqa: PTH102
        elif stat.S_ISLNK(entry.mode):
            os.symlink(entry.target, place)  # noqa: PTH211
        else:
            os.mknod(place, stat.S_IFMT(entry.mode) | 0o600, entry.device)
    return 0


def _write_content(place: bytes, entry: Entry, chunks: Iterable[bytes]) -> int:
    checksum = 0
    with os.fdopen(os.open(place, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
        # First, because XFS allocates ahead of a growing file, and those blocks would stay in its holes.
        file.truncate(entry.size)
        for chunk in chunks:
            checksum = zlib.crc32(chunk, checksum)
            if entry.is_sparse:
                write_sparsely(file, chunk)
            else:
                file.write(chunk)
    return checksum


def write_sparsely(file: IO[bytes], chunk: bytes) -> None:
    """Write a chunk over zeros, and skip its blocks of zeros. Raises OSError."""
    offset = file.tell()
    for start, end in data_ranges(chunk):
        file.seek(offset + start)
        file.write(chunk[start:end])
    file.seek(offset + len(chunk))


def _set_metadata(tree: Tree, entry: Entry) -> None:
    with writing(entry.path), tree.locate(entry.path) as place:
        # First, because it clears capabilities and the setuid bit.
        os.lchown(place, entry.uid, entry.gid)
        for name, value in entry.attributes:
            try:
                os.setxattr(place, name, value, follow_symlinks=False)
            except OSError as error:
                if error.errno != errno.ENOTSUP or not name.startswith(_PLATFORM_ATTRIBUTES):
                    raise OSError(error.errno, f"attribute {os.fsdecode(name)!r}: {error.strerror}") from error
        if not stat.S_ISLNK(entry.mode):
            os.chmod(place, stat.S_IMODE(entry.mode))  # noqa: PTH101
        os.utime(place, ns=(entry.mtime_ns, entry.mtime_ns), follow_symlinks=False)


def verify(tree: Tree, entries: Iterator[Entry], checksums: IO[bytes], report: Callable[[int], None]) -> None:
    """Compare a synced directory with its listing, since file systems round or drop some values. Raises StepFailed."""
    checksums.seek(0)
    done = 0
    with closing(HardLinks()) as links:
        for path, entry, found in join(entries, tree.scan()):
            if entry is None or found is None:
                raise StepFailed(f"another program created or deleted {quote(path)} during the restore; stop it")
            if links.earlier_name(entry) is not None:
                continue
            if difference := _difference(entry, found):
                raise StepFailed(f"the restored {quote(path)} has {difference}; use another storage class")
            checksum = 0
            if entry.size:
                with writing(path), tree.open(path) as file:
                    for chunk in read_from_disk(file, entry.size):
                        checksum = zlib.crc32(chunk, checksum)
                        done += len(chunk)
                        report(done)
            if checksums.read(_CHECKSUM_BYTES) != checksum.to_bytes(_CHECKSUM_BYTES):
                raise StepFailed(f"the restored {quote(path)} has other content; check the disk of the node")


def read_from_disk(file: IO[bytes], size_bytes: int) -> Iterator[bytes]:
    """Yield the start of a synced file, and not that of its cache. Raises OSError."""
    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    file.seek(0)
    while chunk := file.read(min(size_bytes, CHUNK_BYTES)):
        size_bytes -= len(chunk)
        yield chunk


def _difference(entry: Entry, found: Entry) -> str:
    for field in _COMPARED:
        if getattr(entry, field) != getattr(found, field):
            show: Callable[[int], str] = oct if field == "mode" else repr
            return f"the {field} {show(getattr(found, field))} instead of {show(getattr(entry, field))}"
    differing = _own_attributes(entry).items() ^ _own_attributes(found).items()
    return f"another value of the attribute {os.fsdecode(min(differing)[0])!r}" if differing else ""


def _own_attributes(entry: Entry) -> dict[bytes, bytes]:
    return {name: value for name, value in entry.attributes if not name.startswith(_PLATFORM_ATTRIBUTES)}
