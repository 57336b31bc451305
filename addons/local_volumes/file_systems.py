"""File systems in images: made, mounted and made larger."""

from __future__ import annotations

import errno
import fcntl
import stat
import struct
import subprocess
from collections.abc import Sequence
from pathlib import Path

from addons.local_volumes.loop_devices import SECTOR_BYTES, LoopDevice
from component_base import mounts

MIB = 1024 * 1024
XFS, EXT4, BLOCK = "xfs", "ext4", "block"
# mkfs.xfs refuses less.
XFS_BYTES_MIN = 300 * MIB
EXT4_BYTES_MIN = 4 * MIB
# A clone has the UUID of its original, and both may be mounted. Freed blocks go back to the pool.
_MOUNT_OPTIONS = {XFS: ("nouuid", "discard"), EXT4: ("discard",)}
_TIMEOUT_S = 300.0
_GET_ATTRIBUTES = 0x801C581F
_SET_ATTRIBUTES = 0x401C5820
# struct fsxattr: flags, ..., the extent size for copy on write.
_ATTRIBUTES = struct.Struct("=I12sI8x")
_COW_EXTENT_SIZE = 0x10000


class FileSystemError(Exception):
    """A program for file systems failed. The message has its output."""


def run(*command: str | Path, accepted: Sequence[int] = (0,)) -> None:
    """Run a program.

    Raises:
        FileSystemError: it failed, or is missing.
    """
    try:
        done = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise FileSystemError(f"{command[0]}: {error}") from error
    if done.returncode not in accepted:
        raise FileSystemError(f"{command[0]}: {(done.stderr.strip() or done.stdout.strip())[-500:]}")


def make(kind: str, image: Path, *, root_mode: int = 0o755) -> None:
    """Make a file system in a new, empty image. Its root directory belongs to root, and has the permissions given."""
    if kind == XFS:
        # A prototype file of mkfs.xfs: two unused lines, the root directory, and the end of its entries.
        prototype = image.with_suffix(".prototype")
        prototype.write_text(f"unused\n0 0\nd--{root_mode:03o} 0 0\n$\n")
        try:
            run("mkfs.xfs", "-q", "-K", "-s", f"size={SECTOR_BYTES}", "-m", "reflink=1", "-p", prototype, image)
        finally:
            prototype.unlink()
    elif kind == EXT4:
        lazy = "lazy_itable_init=1,lazy_journal_init=1,nodiscard"
        run("mkfs.ext4", "-q", "-F", "-b", str(SECTOR_BYTES), "-m", "0", "-E", lazy, image)
        # Debian 12's mkfs.ext4 has no option for the mode.
        run("debugfs", "-w", "-R", f"set_inode_field / mode 0{stat.S_IFDIR | root_mode:o}", image)


def mount(kind: str, device: LoopDevice, target: Path, options: Sequence[str] = ()) -> None:
    """Mount a device on an existing folder.

    Raises:
        OSError: it cannot be mounted.
    """
    mounts.mount(str(device.path), target, kind, [*_MOUNT_OPTIONS[kind], *options])


def grow_unmounted(kind: str, device: LoopDevice) -> None:
    """Make a file system as large as its device, if that has to happen before it is mounted."""
    if kind == EXT4:
        # 1: errors were corrected.
        run("e2fsck", "-f", "-p", device.path, accepted=(0, 1))
        run("resize2fs", device.path)


def grow_mounted(kind: str, device: LoopDevice, target: Path) -> None:
    """Make a mounted file system as large as its device.

    Raises:
        FileSystemError: it did not work.
        PermissionError: the machine does not allow it for this kind; it works before the next mount.
    """
    if kind == XFS:
        run("xfs_growfs", "-d", target)
    elif kind == EXT4:
        try:
            run("resize2fs", device.path)
        except FileSystemError as error:
            if "Permission denied" in str(error) or "Operation not permitted" in str(error):
                raise PermissionError(errno.EPERM, str(error)) from error
            raise


def set_preallocation(image: Path, *, is_enabled: bool) -> None:
    """Choose whether XFS takes 128 KiB around each write to a shared block. That default avoids fragmentation."""
    with image.open("rb") as file:
        flags, others, _ = _ATTRIBUTES.unpack(fcntl.ioctl(file, _GET_ATTRIBUTES, bytes(_ATTRIBUTES.size)))
        flags = flags & ~_COW_EXTENT_SIZE if is_enabled else flags | _COW_EXTENT_SIZE
        fcntl.ioctl(file, _SET_ATTRIBUTES, _ATTRIBUTES.pack(flags, others, 0 if is_enabled else SECTOR_BYTES))
