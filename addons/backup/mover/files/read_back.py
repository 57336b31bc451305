"""Compares a new snapshot with the listing and the content of its volume."""

from __future__ import annotations

import stat
from collections.abc import Iterator
from contextlib import closing
from typing import IO

from addons.backup.model import StepFailed
from addons.backup.mover.files.archive import Archive, Member, data_ranges
from addons.backup.mover.files.capacity import Usage
from addons.backup.mover.files.listing import Entry, join, quote
from addons.backup.mover.files.tree import ACL_COPIES, VANISHED, HardLinks, Tree, unreadable


class ContentDiffers(StepFailed):
    """A file has other content in the snapshot, although its size and times have not changed."""


class ReadBack:
    """One comparison. A file of a live volume may differ only if it has changed since it was listed.

    Attributes:
        usage: the space that the files need.
        size_bytes: the sum of their sizes.
        has_changes: whether the listing in the snapshot is outdated.
    """

    def __init__(self, tree: Tree, archive: Archive, *, is_live: bool, compares_content: bool) -> None:
        self.usage = Usage()
        self.size_bytes = 0
        self.has_changes = False
        self._tree = tree
        self._archive = archive
        self._is_live = is_live
        self._compares_content = compares_content
        # Of the current file, without its holes.
        self._data_bytes = 0
        self._extents = 0

    def compare(self, listed: Iterator[Entry]) -> Iterator[Entry]:
        """Yield the listing of what the snapshot has. Raises StepFailed."""
        # The last directory that the snapshot lacks, with a slash.
        lost = b"/"
        with closing(HardLinks()) as links:
            for path, before, member in join(listed, self._archive):
                entry = self._check(path, before, member)
                if path.startswith(lost):
                    continue
                if before and stat.S_ISDIR(before.mode) and not (entry and stat.S_ISDIR(entry.mode)):
                    lost = path + b"/"
                if entry is None:
                    continue
                self.size_bytes += entry.size
                self.usage.add_name(entry)
                if links.earlier_name(entry) is None:
                    self.usage.add_inode(entry, self._data_bytes if entry.is_sparse else entry.size, self._extents)
                yield entry

    def _check(self, path: bytes, listed: Entry | None, member: Member | None) -> Entry | None:
        self._data_bytes = 0
        self._extents = 0
        if member is None and listed is not None and not listed.is_archived:
            return listed
        difference: StepFailed | None
        if member is None:
            difference = StepFailed(f"the backup lacks {quote(path)}; run restic check --read-data")
        else:
            chunks = self._measure() if listed is None or listed.is_sparse else self._archive.content()
            if listed is None or not member.stands_for(listed):
                difference = StepFailed(f"{quote(path)} changed during the backup; run the backup again")
            else:
                difference = self._compare_content(path, chunks) if member.size and self._compares_content else None
            for _ in chunks:
                pass
        if self._is_live:
            current = self._describe(path)
            if listed is None or current != listed:
                self.has_changes = True
                return _changed_entry(member, listed, current) if member is not None else None
        if difference is not None:
            raise difference
        return listed

    def _measure(self) -> Iterator[bytes]:
        for chunk in self._archive.content():
            for start, end in data_ranges(chunk):
                self._data_bytes += end - start
                self._extents += 1
            yield chunk

    def _compare_content(self, path: bytes, chunks: Iterator[bytes]) -> StepFailed | None:
        try:
            with self._tree.open(path) as file:
                if has_content(file, chunks):
                    return None
        except OSError as error:
            return unreadable(path, error.strerror)
        return ContentDiffers(f"{quote(path)} has other content in the backup; check the disk and memory of the node")

    def _describe(self, path: bytes) -> Entry | None:
        try:
            return self._tree.describe(path)
        except OSError as error:
            if error.errno in VANISHED:
                return None
            raise unreadable(path, error.strerror) from error


def has_content(file: IO[bytes], chunks: Iterator[bytes]) -> bool:
    """Return whether a file continues with some chunks. Raises OSError."""
    for chunk in chunks:
        data = file.read(len(chunk))
        # A read stops short before a bad block, and only the next one reports it.
        while len(data) < len(chunk) and (more := file.read(len(chunk) - len(data))):
            data += more
        if data != chunk:
            return False
    return True


def _changed_entry(member: Member, listed: Entry | None, current: Entry | None) -> Entry:
    """Describe a file that restic read at some time between two observations."""
    saved = member.to_entry()
    is_sparse = listed is None or listed.is_sparse
    known = [each for each in (current, listed) if each and stat.S_IFMT(each.mode) == member.file_type]
    if not known:
        attributes = tuple(each for each in saved.attributes if each[0] not in ACL_COPIES)
        return saved._replace(attributes=attributes, is_sparse=is_sparse)
    entry = known[0]
    if entry.link_group and not (listed and current and listed.inode == current.inode):
        # The number of a deleted inode is used again, and the saved content may be that of either file.
        entry = entry._replace(link_group=f"{entry.link_group}:{entry.ctime_ns}:{saved.mtime_ns}:{saved.size}")
    is_as_saved = abs(entry.mtime_ns - saved.mtime_ns) <= 10**9 // 2
    return entry._replace(size=saved.size, is_sparse=is_sparse, mtime_ns=(entry if is_as_saved else saved).mtime_ns)
