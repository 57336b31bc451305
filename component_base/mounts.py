"""Mounting and unmounting, by system call: a subprocess for each would cost more than the mount."""

from __future__ import annotations

import ctypes
import os
import stat
from collections.abc import Iterable
from functools import cache
from pathlib import Path

from steersman._base.mount_table import below as below
from steersman._base.mount_table import entries
from steersman._base.mount_table import unmount as unmount

MS_RDONLY = 0x1
MS_NOSUID = 0x2
MS_NODEV = 0x4
MS_REMOUNT = 0x20
MS_BIND = 0x1000
# Mount options that are flags of the system call: bits to clear and bits to set. The others go to the file system.
_OPTIONS = {
    "defaults": (0, 0),
    "remount": (0, MS_REMOUNT),
    "rw": (MS_RDONLY, 0),
    "ro": (0, MS_RDONLY),
    "suid": (MS_NOSUID, 0),
    "nosuid": (0, MS_NOSUID),
    "dev": (MS_NODEV, 0),
    "nodev": (0, MS_NODEV),
    "exec": (0x8, 0),
    "noexec": (0, 0x8),
    "async": (0x10, 0),
    "sync": (0, 0x10),
    "dirsync": (0, 0x80),
    "atime": (0x400, 0),
    "noatime": (0, 0x400),
    "diratime": (0x800, 0),
    "nodiratime": (0, 0x800),
    "relatime": (0, 0x200000),
    "norelatime": (0x200000, 0),
    "strictatime": (0, 0x1000000),
    "lazytime": (0, 0x2000000),
}
# nosuid, nodev, noexec, noatime and nodiratime: equal bits in statvfs and mount.
_KEPT = MS_NOSUID | MS_NODEV | 0x8 | 0x400 | 0x800


@cache
def _libc() -> ctypes.CDLL:
    return ctypes.CDLL(None, use_errno=True)


def _check(result: int, path: Path) -> None:
    if result != 0:
        code = ctypes.get_errno()
        raise OSError(code, os.strerror(code), str(path))


def mount(source: str, target: Path, file_system: str, options: Iterable[str] = ()) -> None:
    """Mount a file system on an existing folder, with options as `mount -o` takes them.

    Raises:
        OSError: the system call failed; EINVAL for an unknown option.
    """
    flags = 0
    data: list[str] = []
    for option in options:
        if option in _OPTIONS:
            clear, add = _OPTIONS[option]
            flags = flags & ~clear | add
        else:
            data.append(option)
    arguments = (os.fsencode(source), os.fsencode(target), file_system.encode(), flags, ",".join(data).encode())
    _check(_libc().mount(*arguments), target)


def mount_tmpfs(target: Path, *, size_bytes: int = 0) -> None:
    """Mount a file system in memory on an existing folder; size 0: half of the machine's memory.

    Raises:
        OSError: the system call failed.
    """
    mount("tmpfs", target, "tmpfs", ["nosuid", "nodev", *([f"size={size_bytes}"] if size_bytes else [])])


def bind(source: str, target: Path, *, read_only: bool = False) -> None:
    """Bind-mount `source` to `target`, which exists and has the same type.

    Raises:
        OSError: the system call failed; nothing is mounted.
    """
    _check(_libc().mount(os.fsencode(source), os.fsencode(target), None, MS_BIND, None), target)
    if read_only:
        # The kernel ignores the flag in the first call, and the second one replaces all flags of the mount.
        try:
            flags = MS_BIND | MS_REMOUNT | MS_RDONLY | os.statvfs(target).f_flag & _KEPT
            _check(_libc().mount(None, os.fsencode(target), None, flags, None), target)
        except OSError:
            unmount(target)
            raise


def is_mount(path: Path) -> bool:
    """Return whether another file system, or a device, is mounted at a path."""
    try:
        found = path.stat()
        return stat.S_ISBLK(found.st_mode) or found.st_dev != path.parent.stat().st_dev
    except FileNotFoundError:
        return False


def of_device(number: int) -> list[Path]:
    """Return where the file system of a device is mounted, the oldest mount first."""
    wanted = f"{os.major(number)}:{os.minor(number)}"
    return [Path(each.target) for each in entries() if each.device == wanted]


def of_file(path: Path) -> list[Path]:
    """Return where a file, such as a device, is bind-mounted."""
    number = path.stat().st_dev
    wanted = f"{os.major(number)}:{os.minor(number)}"
    return [Path(each.target) for each in entries() if each.device == wanted and Path(each.root).name == path.name]


def sync(target: Path) -> None:
    """Write everything to the device that programs have written to a file system.

    Raises:
        OSError: the device failed.
    """
    descriptor = os.open(target, os.O_RDONLY)
    try:
        _check(_libc().syncfs(descriptor), target)
    finally:
        os.close(descriptor)
