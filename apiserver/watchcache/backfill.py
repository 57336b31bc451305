"""Reads the changes from before an apiserver started from the store, so that its clients can resume their watches."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import aclosing

import structlog
from google.protobuf.message import DecodeError

from apiserver import errors
from apiserver.storage.interface import Compacted, ProgressRequest, Storage, StorageBatch, StorageEvent, Stored
from apiserver.watchcache.freshness import RevisionReader
from apiserver.watchcache.history import BYTES_MAX, EVENTS_MAX, EventHistory
from apiserver.watchcache.watcher import CacheEntry, CacheEvent

log = structlog.get_logger(__name__)

PAGE = 1000
PROGRESS_S, TIMEOUT_S = 0.05, 20.0


class Backfill:
    """Extends the history of a cache into the past: once, when the first watcher needs it.

    The cache's objects and observers never see these changes.

    Attributes:
        until: the revision at which the cache was first filled.
        is_allowed: false after a purge, whose versions must not come back.
    """

    def __init__(
        self,
        history: EventHistory,
        storage: Storage,
        prefix: str,
        entry_of: Callable[[Stored], CacheEntry],
        freshness: RevisionReader,
    ) -> None:
        self.until = 0
        self.is_allowed = True
        self._history = history
        self._storage = storage
        self._prefix = prefix
        self._entry_of = entry_of
        self._freshness = freshness
        self._is_wanted, self._is_done = asyncio.Event(), asyncio.Event()

    async def reach(self, revision: int) -> None:
        """Wait until the history goes back to a revision, or as far as it can."""
        if self.is_allowed and revision < self._history.oldest == self.until:
            self._is_wanted.set()
            await self._is_done.wait()

    async def run(self) -> None:
        """Wait for the first caller of `reach`, and extend the history. If that fails, watchers list again."""
        try:
            await self._is_wanted.wait()
            async with asyncio.timeout(TIMEOUT_S):
                # Without exact progress the end of the changes cannot be told.
                if await self._freshness.is_exact():
                    since, changes = await self._read_changes()
                    # Otherwise the history has lost its beginning meanwhile, and there would be a gap.
                    if self.is_allowed and self._history.oldest == self.until:
                        self._history.prepend(since, changes)
        except (errors.ApiserverError, Compacted, DecodeError, UnicodeDecodeError, TimeoutError) as error:
            log.info("cannot read earlier changes, watchers list again", prefix=self._prefix, error=repr(error))
        finally:
            self._is_done.set()

    async def _read_changes(self) -> tuple[int, list[CacheEvent]]:
        """Return a revision, and all changes after it: as many as the store has and the history holds."""
        try:
            since, events = await self._read_events(max(1, self.until - EVENTS_MAX))
        except Compacted as error:
            if not 0 < error.oldest <= self.until:
                raise
            since, events = await self._read_events(error.oldest)
        keys = {event.key for event in events}
        entries = {item.key: self._entry_of(item) async for item in self._read_values(keys, since)}
        changes = []
        for number, (key, value, revision) in enumerate(events, 1):
            old, new = entries.pop(key, None), None
            if value is not None:
                new = entries[key] = self._entry_of(Stored(key, value, revision))
            changes.append(CacheEvent(revision, old, new))
            if not number % PAGE:
                await asyncio.sleep(0)
        return since, changes

    async def _read_events(self, since: int) -> tuple[int, Iterable[StorageEvent]]:
        """Return the latest events that fit into the history, and the revision after which they are complete."""
        events: deque[StorageEvent] = deque()
        size = 0
        async for batch in self._watch(since):
            for event in batch.events:
                if event.revision <= self.until:
                    events.append(event)
                    size += len(event.value or b"")
            while events and (size > BYTES_MAX or events[0].revision <= since):
                dropped = events.popleft()
                since, size = dropped.revision, size - len(dropped.value or b"")
        return since, events

    async def _watch(self, since: int) -> AsyncIterator[StorageBatch]:
        """Yield the batches of a watch of the store until it has passed `until`."""
        progress = ProgressRequest()

        async def request_progress() -> None:
            while True:
                await asyncio.sleep(PROGRESS_S)
                progress.send()

        requesting = asyncio.create_task(request_progress())
        try:
            watch = self._storage.watch(self._prefix, revision=since, progress_request=progress)
            async with aclosing(watch) as batches:  # type: ignore[type-var]
                async for batch in batches:
                    yield batch
                    if batch.revision >= self.until:
                        return
        finally:
            requesting.cancel()

    async def _read_values(self, keys: set[str], revision: int) -> AsyncIterator[Stored]:
        """Yield the values that some keys had at a revision."""
        after, last = "", max(keys, default="")
        while after < last:
            page = await self._storage.list(self._prefix, after=after, limit=PAGE, revision=revision)
            for item in page.items:
                if item.key in keys:
                    yield item
            after = page.items[-1].key if page.more else last
