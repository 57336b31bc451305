"""Real read errors, from a loop device that ends before its file system does."""

from __future__ import annotations

import fcntl
import os
import struct
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from addons.local_volumes.transfer.extents import extents_of

_LOOP_SET_STATUS64 = 0x4C04
_LOOP_GET_STATUS64 = 0x4C05
_STATUS_BYTES = 232
_SIZE_LIMIT_OFFSET = 32


@contextmanager
def bad_blocks(path: Path, offset: int = 0) -> Iterator[None]:
    """Fail reads of a file from an offset on, and of all later blocks on its device, which is read-only meanwhile."""
    found = subprocess.check_output(["findmnt", "-fnro", "SOURCE,TARGET", "-T", path], text=True)
    device, mount = found.split()
    assert device.startswith("/dev/loop") and mount != "/", found
    subprocess.run(["mount", "-o", "remount,ro", mount], check=True)
    with path.open("rb", buffering=0) as file:
        place = offset + next(extents_of(file.fileno(), offset)).shift
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        # Cache the good part, which would otherwise fail with the request that reads ahead.
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        file.read(offset)
    _limit(Path(device), place)
    try:
        yield
    finally:
        _limit(Path(device), 0)
        subprocess.run(["mount", "-o", "remount,rw", mount], check=True)


def _limit(device: Path, size_bytes: int) -> None:
    status = bytearray(_STATUS_BYTES)
    with device.open("rb") as file:
        fcntl.ioctl(file, _LOOP_GET_STATUS64, status)
        struct.pack_into("=Q", status, _SIZE_LIMIT_OFFSET, size_bytes)
        fcntl.ioctl(file, _LOOP_SET_STATUS64, status)
