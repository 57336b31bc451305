"""Disk space that is allocated to a file before it is written, so that other programs cannot take it."""

from __future__ import annotations

import ctypes
import errno
import os
import sys

NO_SPACE = frozenset({errno.ENOSPC, errno.EDQUOT})
_KEEP_SIZE = 1

if sys.platform == "linux":
    # `os.posix_fallocate` would extend the file, whose size marks the end of the log.
    _libc = ctypes.CDLL(None, use_errno=True)
    _fallocate = getattr(_libc, "fallocate64", None) or _libc.fallocate
    _fallocate.argtypes = (ctypes.c_int, ctypes.c_int, ctypes.c_int64, ctypes.c_int64)


def allocate(descriptor: int, offset: int, size: int) -> bool:
    """Allocate `size` bytes at `offset` without changing the size of the file; return False if the disk is full.

    On a file system that cannot allocate in advance, check that the disk has room to extend the file that far.
    """
    if sys.platform == "linux":
        if _fallocate(descriptor, _KEEP_SIZE, offset, size) == 0:
            return True
        if ctypes.get_errno() in NO_SPACE:
            return False
    disk = os.fstatvfs(descriptor)
    # Some file systems report no size.
    return not disk.f_blocks or disk.f_bavail * disk.f_frsize >= offset + size - os.fstat(descriptor).st_size
