"""Records writes after they have succeeded. No write waits for the history, or fails with it."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable

import structlog
from google.protobuf.message import DecodeError
from google.protobuf.timestamp_pb2 import Timestamp
from steersman.clock import Clock, to_timestamp
from steersman.history.v1.history_pb2 import Change
from steersman.kinds import Kind

from apiserver import errors
from apiserver.authn.user import User
from apiserver.history import policy, segments
from apiserver.history.log import HistoryLog
from apiserver.history.segments import DELETIONS, LOGS, UPDATES, Record
from apiserver.storage.interface import KeyChanged, KeyExists, Storage
from component_base.api_object import ApiObject

log = structlog.get_logger(__name__)

# Changes of this time share a transaction. They are lost if the process is killed meanwhile.
FLUSH_DELAY_S = 0.2
RETRY_S, LAST_FLUSH_S, EXPIRY_CHECK_S = 2.0, 1.0, 3600.0
AGE_MAX_S = 14 * 86400
# For each log, while the store is slow, full or unavailable.
PENDING_BYTES_MAX = 16 * 1024 * 1024
# The history takes at most one part in this many of the store's quota.
QUOTA_PARTS = 16
# A full log is trimmed to this share of its bound, so that most appends need no trimming.
TRIMMED_SHARE = 0.9
FAILURES = (errors.ApiserverError, KeyChanged, KeyExists, DecodeError)


class HistoryRecorder:
    """Queues changes, appends them in batches, and keeps the history within its bounds.

    Attributes:
        log: the history in the store.
        is_enabled: whether changes are recorded.
        namespace_uid: returns the UID of a namespace; empty if it is not known.
        count_dropped: called for each change that is dropped.
    """

    def __init__(self, storage: Storage, clock: Clock, bytes_max: int) -> None:
        """Record up to `bytes_max` bytes; 0: nothing."""
        self._storage = storage
        self._clock = clock
        self._bytes_max = bytes_max
        self._log_bytes_max: int | None = None
        self.log = HistoryLog(storage)
        self.is_enabled = bytes_max > 0
        self.namespace_uid: Callable[[str], str] = lambda _: ""
        self.count_dropped: Callable[[], None] = lambda: None
        self._pending: dict[str, deque[Record]] = {name: deque() for name in LOGS}
        self._pending_bytes = dict.fromkeys(LOGS, 0)
        self._gap_time: Timestamp | None = None
        self._wake = asyncio.Event()
        self._flushing = asyncio.Lock()

    def deleted(self, user: User, kind: Kind, obj: ApiObject, data: bytes, revision: int) -> None:
        """Record a request that has removed an object or marked it for deletion. `data` is the encoded `obj`."""
        if self.is_enabled and policy.records_deletion(kind.qualified_plural, obj):
            self._queue(DELETIONS, user, kind, obj, revision, data, b"")

    def updated(
        self, user: User, kind: Kind, old: ApiObject, new: ApiObject, data: tuple[bytes, bytes], revision: int
    ) -> None:
        """Record an update. `data` has the encoded `old` and `new`."""
        if self.is_enabled and policy.records_update(user, kind.qualified_plural, old, new):
            self._queue(UPDATES, user, kind, old, revision, *data)

    def _queue(
        self, name: str, user: User, kind: Kind, obj: ApiObject, revision: int, before: bytes, after: bytes
    ) -> None:
        metadata = obj.metadata
        # Also if the versions are too large to be stored: the metadata keeps its object in memory.
        size_bytes = segments.CHANGE_BYTES + len(before) + len(after)
        if size_bytes > segments.CHANGE_BYTES + segments.VERSIONS_BYTES_MAX:
            before = after = b""
        size = self._pending_bytes[name] + size_bytes
        if size > PENDING_BYTES_MAX:
            if self._gap_time is None:
                log.warning("dropping changes from the history: the store does not take them in time")
            self._gap_time = self.now()
            self.count_dropped()
            return
        namespace_uid, time_s = self.namespace_uid(metadata.namespace), self._clock.now().timestamp()
        self._pending[name].append(
            Record(user, kind, metadata, namespace_uid, revision, time_s, before, after, size_bytes)
        )
        self._pending_bytes[name] = size
        self._wake.set()

    async def flush(self) -> None:
        """Store the changes that are queued now. After an error they stay queued; raises one of `FAILURES`."""
        async with self._flushing:
            for name, pending in self._pending.items():
                left = len(pending)
                while left > 0:
                    batch, gap_time = segments.next_batch(pending), self._gap_time
                    await self.log.append(name, batch, gap_time)
                    if self._gap_time is gap_time:
                        self._gap_time = None
                    self._pending_bytes[name] -= sum(pending.popleft().size_bytes for _ in batch)
                    left -= len(batch)
                    if self.log.may_exceed(name, await self._bound()):
                        await self._trim(name, TRIMMED_SHARE)

    async def discard(self, is_purged: Callable[[Change], bool]) -> int:
        """Remove changes from the queue, and return their number."""
        async with self._flushing:
            removed = 0
            for name, pending in self._pending.items():
                kept = [record for record in pending if not is_purged(segments.describe(record, name, Change()))]
                removed += len(pending) - len(kept)
                self._pending[name] = deque(kept)
                self._pending_bytes[name] = sum(record.size_bytes for record in kept)
            return removed

    def now(self) -> Timestamp:
        """Return the current time."""
        return to_timestamp(self._clock.now())

    async def _bound(self) -> int:
        """Return the maximum size of one log."""
        if self._log_bytes_max is None:
            share = await self._storage.quota_bytes() // QUOTA_PARTS
            self._log_bytes_max = min(self._bytes_max, share or self._bytes_max) // len(LOGS)
        return self._log_bytes_max

    async def _trim(self, name: str, share: float) -> None:
        oldest_s = self._clock.now().timestamp() - AGE_MAX_S
        await self.log.trim(name, bytes_max=int(await self._bound() * share), oldest_s=oldest_s)

    async def run(self) -> None:
        """Store queued changes, and delete old ones, until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._flush_when_needed())
            if self.is_enabled:
                tasks.create_task(self._expire_regularly())

    async def _flush_when_needed(self) -> None:
        while True:
            await self._wake.wait()
            await self._clock.sleep(FLUSH_DELAY_S)
            self._wake.clear()
            try:
                await self.flush()
            except Exception as error:
                # Whatever is wrong with the history must not end the apiserver.
                log.warning("cannot store the history, retrying", error=repr(error))
                self._wake.set()
                await self._clock.sleep(RETRY_S)

    async def _expire_regularly(self) -> None:
        while True:
            await self._clock.sleep(EXPIRY_CHECK_S)
            # The quota may have changed.
            self._log_bytes_max = None
            try:
                for name in LOGS:
                    await self._trim(name, 1.0)
            except Exception as error:
                log.warning("cannot delete old changes from the history", error=repr(error))
