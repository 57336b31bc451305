"""The mounts of this process on Linux, and their removal. On other systems the table is empty."""

from __future__ import annotations

import errno
import os
import re
from dataclasses import dataclass
from pathlib import Path

_ESCAPE = re.compile(rb"\\([0-7]{3})")
_MNT_DETACH = 0x2
_UMOUNT_NOFOLLOW = 0x8
_MS_REC = 0x4000
_MS_SLAVE = 0x80000


class StillMounted(OSError):
    """A mount is in the way. `filename` is its path."""

    def __str__(self) -> str:
        return f"{self.filename} is still mounted ({self.strerror}); unmount it, and retry"


@dataclass(frozen=True)
class MountEntry:
    """A line of mountinfo.

    Attributes:
        device: "MAJOR:MINOR" of the file system.
        root: the mounted file or directory within its file system.
        target: the mount point, without symbolic links.
    """

    device: str
    root: str
    target: str


def entries() -> list[MountEntry]:
    """Return all mounts, the oldest first."""
    try:
        # Paths need not be UTF-8, and may contain every line separator but this one.
        lines = Path("/proc/self/mountinfo").read_bytes().split(b"\n")
    except FileNotFoundError:
        return []
    rows = (line.split(b" ", 5) for line in lines if line)
    return [MountEntry(row[2].decode(), _unescape(row[3]), _unescape(row[4])) for row in rows]


def below(path: Path) -> list[Path]:
    """Return the mount points at and below a path, the newest first.

    Links above the path are resolved. The path itself is not touched: it may be the mount of a dead server.
    """
    prefix = f"{Path(os.path.realpath(path.parent), path.name)}/"
    return [Path(each.target) for each in reversed(entries()) if f"{each.target}/".startswith(prefix)]


def unmount(target: Path, *, lazy: bool = True) -> None:
    """Unmount; by default even while in use. A missing mount is not an error.

    Raises:
        OSError: the system call failed; EBUSY if it is in use and `lazy` is False.
    """
    _call("umount2", target, os.fsencode(target), _UMOUNT_NOFOLLOW | (_MNT_DETACH if lazy else 0))


def unmount_below(path: Path) -> None:
    """Unmount everything at and below a path. Raises `StillMounted`."""
    left = below(path)
    while left:
        targets = set(left)
        parents = {parent for each in targets for parent in each.parents}
        for target in (each for each in left if targets.isdisjoint(each.parents)):
            try:
                if target in parents:
                    # Unmounting within a shared bind mount would also unmount the originals.
                    _call("mount", target, None, os.fsencode(target), None, _MS_REC | _MS_SLAVE, None)
                unmount(target)
            except OSError as error:
                raise StillMounted(error.errno, error.strerror, str(target)) from error
        before = len(left)
        # A mount may have covered others.
        left = below(path)
        if len(left) >= before:
            raise StillMounted(errno.EBUSY, "unmounting had no effect", str(left[0]))


def _call(function: str, target: Path, *arguments: bytes | int | None) -> None:
    # Imported late, because every command of steer imports this module.
    import ctypes

    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments) != 0:
        code = ctypes.get_errno()
        if code not in (errno.EINVAL, errno.ENOENT):
            raise OSError(code, os.strerror(code), str(target))


def _unescape(path: bytes) -> str:
    return os.fsdecode(_ESCAPE.sub(lambda found: bytes([int(found[1], 8)]), path) if b"\\" in path else path)
