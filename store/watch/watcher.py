"""One watch."""

from __future__ import annotations

from collections.abc import Callable

from store.errors import Compacted
from store.mvcc.key_range import KeyRange
from store.mvcc.keyspace import Keyspace
from store.mvcc.version import Change, varint

# Size limit of queued events. A watcher that exceeds it becomes unsynced and reads from the keyspace's log.
PENDING_BYTES_MAX = 1024 * 1024
# Limits of one response: size, and number of revisions to scan for it.
ANSWER_BYTES = 1024 * 1024
ANSWER_REVISIONS = 1000


class Watcher:
    """Tracks the events that a client has not received, in bounded memory however slow the client is.

    Events of a synced watcher are queued here. If the queue exceeds its limit, the watcher drops it, keeps only the
    revision to continue from, and catches up from the keyspace's log. If that revision is compacted first, the watch is
    cancelled.
    """

    __slots__ = (
        "_pending",
        "_pending_bytes",
        "_pending_revision",
        "identifier",
        "key_range",
        "name",
        "next_revision",
        "no_deletes",
        "no_puts",
        "queued",
        "synced",
        "wake",
        "with_prev_kv",
    )

    def __init__(
        self,
        identifier: int,
        key_range: KeyRange,
        next_revision: int,
        *,
        with_prev_kv: bool,
        no_puts: bool,
        no_deletes: bool,
        wake: Callable[[Watcher], None],
    ) -> None:
        """Watch `key_range` from `next_revision` on; `wake(self)` is called when there are events.

        Attributes:
            name: the watch ID as a serialized field of `WatchResponse`.
            queued: whether the stream has this watcher in its queue; maintained by the stream.
        """
        self.identifier = identifier
        self.name = b"\x10" + varint(identifier % 2**64) if identifier else b""
        self.queued = False
        self.key_range = key_range
        self.next_revision = next_revision
        self.with_prev_kv = with_prev_kv
        self.no_puts = no_puts
        self.no_deletes = no_deletes
        self.wake = wake
        self.synced = False
        self._pending: list[bytes] = []
        self._pending_bytes = 0
        # Revision of the first pending event.
        self._pending_revision = 0

    def _passes_filters(self, change: Change) -> bool:
        return not (self.no_deletes if change.after.version == 0 else self.no_puts)

    def notify(self, revision: int, change: Change) -> None:
        """Queue a change of a key in the range."""
        if not self.synced or revision < self.next_revision:
            return
        if (self.no_puts or self.no_deletes) and not self._passes_filters(change):
            return
        event_field = change.event_field(self.with_prev_kv)
        if not self._pending:
            self._pending_revision = revision
        self._pending.append(event_field)
        self._pending_bytes += len(event_field)
        if self._pending_bytes > PENDING_BYTES_MAX:
            self.mark_unsynced()
        self.wake(self)

    def mark_unsynced(self) -> None:
        """Drop queued events and continue from the keyspace's log at the first of them."""
        if self._pending:
            self.next_revision = self._pending_revision
        self._pending = []
        self._pending_bytes = 0
        self.synced = False

    def take(self, keyspace: Keyspace) -> list[bytes]:
        """Return the next events as serialized fields of `WatchResponse`; never a part of a revision.

        An empty result while `synced` is set means that there are no more events.

        Raises:
            Compacted: the next revision has been compacted.
        """
        if self.synced:
            pending, self._pending, self._pending_bytes = self._pending, [], 0
            if self.next_revision <= keyspace.revision:
                self.next_revision = keyspace.revision + 1
            return pending
        return self._catch_up(keyspace)

    def _catch_up(self, keyspace: Keyspace) -> list[bytes]:
        if self.next_revision < keyspace.compact_revision:
            raise Compacted(keyspace.compact_revision)
        events: list[bytes] = []
        size = 0
        revision = max(self.next_revision, keyspace.log_start)
        last = min(keyspace.revision, revision + ANSWER_REVISIONS - 1)
        while revision <= last and size < ANSWER_BYTES:
            for version in keyspace.log[revision - keyspace.log_start]:
                if version.key in self.key_range:
                    change = Change(version, keyspace.previous_version(version) if self.with_prev_kv else None)
                    if self._passes_filters(change):
                        event_field = change.event_field(self.with_prev_kv)
                        events.append(event_field)
                        size += len(event_field)
            revision += 1
        self.next_revision = max(self.next_revision, revision)
        self.synced = revision > keyspace.revision
        return events
