"""subPath mounts, safe against symbolic links that lead out of the volume.

Pods can change the links in their volumes at any time. Therefore the kernel resolves paths with the volume as root
(openat2 with RESOLVE_IN_ROOT), and the opened file is bind-mounted to a path that the pod cannot access.
"""

from __future__ import annotations

import ctypes
import errno
import os
import stat
from pathlib import Path, PurePosixPath

from component_base import mounts

_SYS_OPENAT2 = 437
_RESOLVE_NO_XDEV, _RESOLVE_NO_SYMLINKS, _RESOLVE_IN_ROOT = 0x01, 0x04, 0x10
# Of the folders around the bind mounts, which pods do not see.
_MODE = 0o750


class _OpenHow(ctypes.Structure):
    _fields_ = (("flags", ctypes.c_uint64), ("mode", ctypes.c_uint64), ("resolve", ctypes.c_uint64))


def open_inside(root: int, path: str, flags: int = os.O_PATH, *, follow: bool = True) -> int:
    """Open a path as if the open folder `root` were the root of all paths.

    Raises:
        OSError: it cannot be opened; ELOOP without `follow` if a part of the path is a symbolic link.
    """
    resolve = _RESOLVE_IN_ROOT | (0 if follow else _RESOLVE_NO_SYMLINKS | _RESOLVE_NO_XDEV)
    how = _OpenHow(flags | os.O_CLOEXEC | (0 if follow else os.O_NOFOLLOW), 0, resolve)
    libc = ctypes.CDLL(None, use_errno=True)
    result = libc.syscall(_SYS_OPENAT2, root, os.fsencode(path), ctypes.byref(how), ctypes.sizeof(how))
    if result < 0:
        code = ctypes.get_errno()
        raise OSError(code, os.strerror(code), path)
    return int(result)


def _open_or_make(root: int, parts: tuple[str, ...]) -> int:
    """Open a path below `root`. Missing directories get the mode of `root`, so that the same users can write there."""
    path = "."
    current = open_inside(root, path)
    mode = stat.S_IMODE(os.fstat(root).st_mode)
    for part in parts:
        path = f"{path}/{part}"
        try:
            following = open_inside(root, path)
        except FileNotFoundError:
            os.mkdir(part, _MODE, dir_fd=current)
            following = open_inside(root, path)
            os.chmod(f"/proc/thread-self/fd/{following}", mode)  # noqa: PTH101 (a descriptor)
        os.close(current)
        current = following
    return current


def _parts(subpath: str) -> tuple[str, ...]:
    path = PurePosixPath(subpath)
    if path.is_absolute() or ".." in path.parts:
        raise ValueError(f"{subpath!r} must be a relative path without '..'")
    return path.parts


def read(volume: Path, subpath: str, bytes_max: int) -> bytes:
    """Return the first `bytes_max` bytes of a regular file in a volume.

    Raises:
        OSError: the file does not exist, or is not a regular one.
        ValueError: the path is absolute or contains "..".
    """
    root = os.open(volume, os.O_PATH | os.O_CLOEXEC)
    try:
        found = open_inside(root, "/".join((".", *_parts(subpath))))
        try:
            if not stat.S_ISREG(os.fstat(found).st_mode):
                raise OSError(errno.EINVAL, "not a regular file", subpath)
            with Path(f"/proc/thread-self/fd/{found}").open("rb") as file:
                return file.read(bytes_max)
        finally:
            os.close(found)
    finally:
        os.close(root)


def bind(volume: Path, subpath: str, target: Path) -> Path:
    """Bind-mount `subpath` of a volume to `target` and return it; create missing directories. Idempotent.

    Raises:
        OSError: the path cannot be opened or bound.
        ValueError: the path is absolute or contains "..".
    """
    parts = _parts(subpath)
    root = os.open(volume, os.O_PATH | os.O_CLOEXEC)
    try:
        source = _open_or_make(root, parts)
        try:
            mounts.unmount(target)
            is_folder = stat.S_ISDIR(os.fstat(source).st_mode)
            target.parent.mkdir(mode=_MODE, parents=True, exist_ok=True)
            if is_folder:
                target.mkdir(mode=_MODE, exist_ok=True)
            else:
                target.touch(mode=0o640)
            mounts.bind(f"/proc/thread-self/fd/{source}", target)
        finally:
            os.close(source)
    finally:
        os.close(root)
    return target
