"""The size of a new local volume that holds a set of files.

The old size proves nothing: the old volume may have had another file system, a smaller journal, or shared blocks.
A larger volume may even hold less, because the journal grows in steps, and XFS replaces ext4 at 300 MiB.
"""

from __future__ import annotations

import math
import stat
from dataclasses import dataclass

from addons.backup.mover.files.archive import BLOCK_BYTES
from addons.backup.mover.files.listing import Entry

MIB = 1 << 20
_XFS_MIB_MIN = 300
# Ranges of sizes with the size of their journal, in MiB, the largest first.
_EXT4_JOURNALS = ((128, _XFS_MIB_MIN, 16), (8, 128, 4), (4, 8, 0))
# The rest is inode tables, and reserves of the kernel.
_EXT4_USABLE = 0.90
_XFS_USABLE = 0.96
_XFS_LOG_MIB = 64
_XFS_RESERVE_MIB_MAX = 32
_XFS_INODE_BYTES = 512
# XFS limits inodes to a quarter of the volume.
_XFS_INODE_SHARE = 0.22
# An inode has room for this many extents, and for a target or attributes of this length.
_INLINE_EXTENTS = 4
_INLINE_BYTES = 59
_EXTENT_BYTES = 16
_RECORD_OVERHEAD_BYTES = 24


@dataclass
class Usage:
    """An upper bound of the space of files. Directories and trees of extents count as half empty."""

    inodes: int = 0
    used_bytes: int = 0
    needs_xfs: bool = False

    def add_name(self, entry: Entry) -> None:
        """Count the record of a file in its directory."""
        self.used_bytes += 2 * (len(entry.path.rpartition(b"/")[2]) + _RECORD_OVERHEAD_BYTES)

    def add_inode(self, entry: Entry, data_bytes: int, extents: int) -> None:
        """Count a file, once for all its names."""
        self.inodes += 1
        self.used_bytes += _whole_blocks(data_bytes)
        if extents > _INLINE_EXTENTS:
            self.used_bytes += _whole_blocks(2 * extents * _EXTENT_BYTES)
        if stat.S_ISDIR(entry.mode) or len(entry.target) > _INLINE_BYTES:
            self.used_bytes += BLOCK_BYTES
        attributes = sum(len(name) + len(value) + _RECORD_OVERHEAD_BYTES for name, value in entry.attributes)
        if attributes > _INLINE_BYTES:
            self.used_bytes += _whole_blocks(2 * attributes)
        # ext4 has one block for all attributes of a file.
        self.needs_xfs |= attributes > BLOCK_BYTES + _INLINE_BYTES

    def required_bytes(self) -> int:
        """Return the size from which on every volume of the default class holds the files."""
        used_mib = self.used_bytes / MIB
        inodes_mib = self.inodes * _XFS_INODE_BYTES / MIB
        xfs_mib = (used_mib + inodes_mib + _XFS_LOG_MIB) / _XFS_USABLE
        xfs_mib = max(xfs_mib + min(xfs_mib / 19, _XFS_RESERVE_MIB_MAX), inodes_mib / _XFS_INODE_SHARE)
        if xfs_mib > _XFS_MIB_MIN or self.needs_xfs:
            return max(math.ceil(xfs_mib), _XFS_MIB_MIN) * MIB
        for start_mib, end_mib, journal_mib in _EXT4_JOURNALS:
            # A small ext4 has an inode for each block.
            ext4_mib = (max(used_mib + journal_mib, self.inodes * BLOCK_BYTES / MIB) + 0.25) / _EXT4_USABLE
            if ext4_mib > start_mib:
                return min(math.ceil(ext4_mib), end_mib) * MIB
        return _EXT4_JOURNALS[-1][0] * MIB


def _whole_blocks(size_bytes: int) -> int:
    return size_bytes + -size_bytes % BLOCK_BYTES
