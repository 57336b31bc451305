"""The ranges in which two images differ, found without reading their data.

A snapshot shares its blocks with the volume, and XFS never writes to a shared block. So a range is unchanged if both
files have it at the same place in the pool:

    offset    0    4    8    12   16
    base      [ at 100  ][ at 200 ]
    current   [100][500]      [204][600]
    result         [data][hole]    [data]
"""

from __future__ import annotations

import ctypes
import fcntl
import os
import struct
from collections.abc import Iterable, Iterator
from typing import NamedTuple

_FIEMAP = 0xC020660B
# struct fiemap: start, length, flags, extents found and wanted. struct fiemap_extent: offset, place, length, flags.
_HEADER, _EXTENT = struct.Struct("=QQIII4x"), struct.Struct("=QQQ16xI12x")
_SYNC, _UNWRITTEN = 1, 0x800
_BATCH = 256
_PUNCH_HOLE_KEEP_SIZE = 3
_libc = ctypes.CDLL(None, use_errno=True)


class Extent(NamedTuple):
    """Data of a file from `start` to `end`, whose place in the pool is its offset plus `shift`."""

    start: int
    end: int
    shift: int


class Change(NamedTuple):
    """A range that has other data, or that became a hole."""

    start: int
    end: int
    is_hole: bool


def extents_of(descriptor: int, offset: int) -> Iterator[Extent]:
    """Yield the extents of a file that end after an offset, in order. Raises OSError."""
    while True:
        buffer = bytearray(_HEADER.pack(offset, 1 << 62, _SYNC, 0, _BATCH) + bytes(_BATCH * _EXTENT.size))
        fcntl.ioctl(descriptor, _FIEMAP, buffer)
        count = _HEADER.unpack_from(buffer)[3]
        if not count:
            return
        for start, place, length, flags in _EXTENT.iter_unpack(buffer[_HEADER.size :][: count * _EXTENT.size]):
            offset = start + length
            # Space that is allocated but not written reads as a hole.
            if not flags & _UNWRITTEN:
                yield Extent(start, offset, place - start)


def changes(base: Iterable[Extent], current: Iterable[Extent], offset: int, size: int) -> Iterator[Change]:
    """Yield the differences between `offset` and `size`, in order."""
    beyond = Extent(size, size + 1, 0)
    olds, news = iter(base), iter(current)
    old, new = next(olds, beyond), next(news, beyond)
    while offset < size:
        while old.end <= offset:
            old = next(olds, beyond)
        while new.end <= offset:
            new = next(news, beyond)
        had, has = old.start <= offset, new.start <= offset
        end = min(old.end if had else old.start, new.end if has else new.start, size)
        if had != has or (has and old.shift != new.shift):
            yield Change(offset, end, is_hole=not has)
        offset = end


def punch_hole(descriptor: int, offset: int, length: int) -> None:
    """Free a range of a file, which then reads as zeros. Raises OSError."""
    if _libc.fallocate64(descriptor, _PUNCH_HOLE_KEEP_SIZE, ctypes.c_int64(offset), ctypes.c_int64(length)):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
