"""Reads the metadata of the files in a directory."""

from __future__ import annotations

import errno
import os
import sqlite3
import stat
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from pathlib import Path
from typing import IO

from addons.backup.model import StepFailed
from addons.backup.mover.files.listing import Attributes, Entry, quote

VANISHED = (errno.ENOENT, errno.ENOTDIR)
# XFS shows each ACL a second time under these names.
ACL_COPIES = (b"trusted.SGI_ACL_FILE", b"trusted.SGI_ACL_DEFAULT")
_PATH_MAX = 4096


def unreadable(path: bytes, cause: str | None) -> StepFailed:
    """Return the error for a file that a backup would lack."""
    return StepFailed(f"cannot read {quote(path)}: {cause}; check the file and its disk")


class Tree:
    """A directory, with paths relative to it. Methods raise OSError unless they say otherwise."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self._prefix = os.fsencode(root) + b"/"

    def locate(self, path: bytes) -> AbstractContextManager[bytes]:
        """Provide a path for system calls. The length of the mount path must not decide whether a file is restored."""
        whole = self._prefix + path
        return nullcontext(whole) if len(whole) < _PATH_MAX else self._through_parent(path)

    @contextmanager
    def _through_parent(self, path: bytes) -> Iterator[bytes]:
        directory, name = os.path.split(path)
        root = os.open(self.root, os.O_PATH)
        try:
            parent = os.open(directory, os.O_PATH, dir_fd=root)
        finally:
            os.close(root)
        try:
            yield b"/proc/self/fd/%d/%s" % (parent, name)
        finally:
            os.close(parent)

    def open(self, path: bytes) -> IO[bytes]:
        """Open a file for reading. Do not hang if a pod has replaced it with a FIFO."""
        with self.locate(path) as place:
            return open(place, "rb", 0, opener=lambda name, flags: os.open(name, flags | os.O_NOFOLLOW | os.O_NONBLOCK))

    def describe(self, path: bytes) -> Entry:
        """Return the metadata of a file."""
        with self.locate(path) as place:
            status = os.lstat(place)
            mode = status.st_mode
            return Entry(
                path=path,
                target=os.readlink(place) if stat.S_ISLNK(mode) else b"",  # noqa: PTH115
                attributes=_read_attributes(place),
                mode=mode,
                uid=status.st_uid,
                gid=status.st_gid,
                mtime_ns=status.st_mtime_ns,
                size=status.st_size if stat.S_ISREG(mode) else 0,
                device=status.st_rdev,
                link_group=f"{status.st_dev}:{status.st_ino}" if status.st_nlink > 1 and not stat.S_ISDIR(mode) else "",
                is_sparse=status.st_blocks * 512 < status.st_size,
                inode=status.st_ino,
                ctime_ns=status.st_ctime_ns,
            )

    def scan(self, *, is_live: bool = False) -> Iterator[Entry]:
        """Yield all files in the order of a listing. Raises StepFailed."""
        pending = [(b"", b"")]
        while pending:
            directory, name = pending.pop()
            path = directory + b"/" + name if directory else name
            try:
                entry = self.describe(path)
                if stat.S_ISDIR(entry.mode):
                    with self.locate(path) as place:
                        names = os.listdir(place)  # noqa: PTH208
                    pending += ((path, each) for each in sorted(names, reverse=True))
            except OSError as error:
                if is_live and path and error.errno in VANISHED:
                    continue
                raise unreadable(path, error.strerror) from error
            yield entry


def _read_attributes(place: bytes) -> Attributes:
    try:
        names = sorted(map(os.fsencode, os.listxattr(place, follow_symlinks=False)))
    except OSError as error:
        # SMB answers ENODATA if it has no attributes.
        if error.errno in (errno.ENOTSUP, errno.ENODATA):
            return ()
        raise
    found = []
    for name in names:
        try:
            if name not in ACL_COPIES:
                found.append((name, os.getxattr(place, name, follow_symlinks=False)))
        except OSError as error:
            if error.errno != errno.ENODATA:
                raise OSError(error.errno, f"attribute {os.fsdecode(name)!r}: {error.strerror}") from error
    return tuple(found)


class HardLinks:
    """The first name of each file that has several. The table moves to a temporary file when it grows."""

    def __init__(self) -> None:
        self._table = sqlite3.connect("")
        self._table.execute("CREATE TABLE links (link_group TEXT PRIMARY KEY, path BLOB)")

    def earlier_name(self, entry: Entry) -> bytes | None:
        """Note an entry, and return the path of an earlier one for the same file. Raises StepFailed."""
        if not entry.link_group:
            return None
        try:
            for (path,) in self._table.execute("SELECT path FROM links WHERE link_group = ?", (entry.link_group,)):
                return bytes(path)
            self._table.execute("INSERT INTO links VALUES (?, ?)", (entry.link_group, entry.path))
        except sqlite3.Error as error:
            raise StepFailed(f"cannot write a temporary file: {error}; check the disk of the node") from error
        return None

    def close(self) -> None:
        """Delete the table."""
        self._table.close()
