"""The history in the store. Any number of apiservers can append, trim and purge at once."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import suppress
from typing import NamedTuple

from google.protobuf.timestamp_pb2 import Timestamp
from steersman.history.v1.history_pb2 import Change, Versions
from steersman.history.v1.segment_pb2 import HistoryHead, HistoryObjects, HistorySegment

from apiserver.history import segments
from apiserver.history.segments import HEAD, LOGS, Record
from apiserver.storage.interface import KeyChanged, KeyExists, ReplaceKey, Storage, Stored

PAGE, TRIM_PAGE = 200, 8
DELETED_KEYS_MAX = 120


class Segment(NamedTuple):
    """A segment as it was read."""

    key: str
    revision: int
    offset: int
    changes: Sequence[Change]


def _decode(stored: Stored) -> Segment:
    segment = HistorySegment.FromString(stored.value)
    return Segment(stored.key, stored.revision, segment.offset, segment.changes)


class HistoryLog:
    """Both logs. Every method may raise the errors of the storage.

    Attributes:
        bytes_written: size of all segments that this process has appended.
    """

    def __init__(self, storage: Storage) -> None:
        self._storage = storage
        self.bytes_written = 0
        self._written: tuple[HistoryHead, int] | None = None
        # Offsets as last seen. Other apiservers only increase them.
        self._starts = dict.fromkeys(LOGS, 0)
        self._ends = dict.fromkeys(LOGS, 0)

    async def head(self) -> tuple[HistoryHead, int]:
        """Return the head and its revision, which is 0 before the first change."""
        stored = await self._storage.get(HEAD)
        return (HistoryHead.FromString(stored.value), stored.revision) if stored else (HistoryHead(), 0)

    async def append(self, log: str, records: Sequence[Record], gap_time: Timestamp | None) -> None:
        """Append one segment, and note the time at which changes were dropped, if any were."""
        # The head that this process wrote last saves a read, unless another one has appended since.
        known, self._written = self._written, None
        while True:
            head, revision = known or await self.head()
            offset = head.end_offsets.get(log, 0)
            keys = segments.encode(log, records, last_number=head.last_number, offset=offset)
            size = segments.size_of(keys)
            head.last_number += len(records)
            head.end_offsets[log] = offset + size
            if gap_time is not None:
                head.gap_time.CopyFrom(gap_time)
            first, *others = keys
            replaced = ReplaceKey(HEAD, head.SerializeToString(), revision)
            try:
                written = await self._storage.create(
                    first.key, first.value, also_create=others, also_replace=[replaced]
                )
            except (KeyChanged, KeyExists):
                known = await self.head()
                if known[1] == revision:
                    raise
                continue  # Another apiserver took these numbers.
            self._ends[log] = head.end_offsets[log]
            self._written = (head, written)
            self.bytes_written += size
            return

    def may_exceed(self, log: str, bytes_max: int) -> bool:
        """Return whether a log may be larger than a bound since the last append of this process."""
        return self._ends[log] - self._starts[log] > bytes_max

    async def trim(self, log: str, *, bytes_max: int, oldest_s: float) -> None:
        """Delete the oldest segments of a log that exceeds a bound, and those from before a Unix time."""
        end = (await self.head())[0].end_offsets.get(log, 0)
        while True:
            page = [_decode(each) for each in (await self._storage.list(log, limit=TRIM_PAGE)).items]
            keys: list[str] = []
            for segment in page:
                is_kept = end - segment.offset <= bytes_max and segment.changes[-1].time.seconds >= oldest_s
                own = [] if is_kept else [segment.key, *segments.objects_keys(segment.key, segment.changes)]
                if is_kept or len(keys) + len(own) > DELETED_KEYS_MAX:
                    break
                keys += own
            if not keys:
                self._starts[log] = page[0].offset if page else end
                return
            with suppress(KeyChanged):
                await self._storage.delete(keys[0], revision=page[0].revision, also_delete=keys[1:])

    async def scan(self, log: str, first_number: int = 0) -> AsyncGenerator[Segment, None]:
        """Yield the segments of a log, from the one that may have a change."""
        after = segments.segment_key(log, max(0, first_number - 1))
        while True:
            page = await self._storage.list(log, after=after, limit=PAGE)
            for stored in page.items:
                yield _decode(stored)
                after = stored.key
            if not page.more:
                return

    async def segment_with(self, number: int) -> Segment | None:
        """Return the segment that has a change; None if it is not kept."""
        for log in LOGS:
            page = await self._storage.list(log, after=segments.segment_key(log, max(0, number - 1)), limit=1)
            for segment in map(_decode, page.items):
                if any(change.number == number for change in segment.changes):
                    return segment
        return None

    async def versions(self, segment: Segment, resource: str) -> dict[int, Versions]:
        """Return the objects of one kind in a segment by the numbers of their changes; none if it was deleted since."""
        stored = await self._storage.get(segments.objects_key(segment.key, resource))
        return {each.number: each for each in HistoryObjects.FromString(stored.value).versions} if stored else {}

    async def purge(self, is_purged: Callable[[Change], bool]) -> int:
        """Remove changes with their objects, and return their number. Whole segments go even if the store is full."""
        removed = 0
        for log in LOGS:
            async for segment in self.scan(log):
                current: Segment | None = segment
                while current is not None:
                    try:
                        removed += await self._purge_segment(current, is_purged)
                        break
                    except KeyChanged:
                        stored = await self._storage.get(segment.key)
                        current = _decode(stored) if stored else None
        return removed

    async def _purge_segment(self, segment: Segment, is_purged: Callable[[Change], bool]) -> int:
        purged = [change for change in segment.changes if is_purged(change)]
        if not purged:
            return 0
        numbers = {change.number for change in purged}
        kept = [change for change in segment.changes if change.number not in numbers]
        touched = segments.objects_keys(segment.key, purged)
        if not kept:
            await self._storage.delete(segment.key, revision=segment.revision, also_delete=touched)
            return len(purged)
        shared = set(touched) & set(segments.objects_keys(segment.key, kept))
        replaced = []
        for key in sorted(shared):
            if (stored := await self._storage.get(key)) is not None:
                left = [each for each in HistoryObjects.FromString(stored.value).versions if each.number not in numbers]
                replaced.append(ReplaceKey(key, HistoryObjects(versions=left).SerializeToString(), stored.revision))
        await self._storage.update(
            segment.key,
            HistorySegment(offset=segment.offset, changes=kept).SerializeToString(),
            revision=segment.revision,
            also_delete=[key for key in touched if key not in shared],
            also_replace=replaced,
        )
        return len(purged)
