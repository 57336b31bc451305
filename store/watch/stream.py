"""The watches of one client stream."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Iterator

from etcd.rpc_pb2 import ResponseHeader, WatchCreateRequest, WatchRequest, WatchResponse

from store.errors import Compacted
from store.mvcc.key_range import KeyRange
from store.mvcc.keyspace import Keyspace
from store.watch.hub import WatchHub
from store.watch.watcher import Watcher

NO_WATCH = -1
COMPACTED = "etcdserver: mvcc: required revision has been compacted"
ID_TAKEN = "mvcc: duplicate watch ID provided on the WatchStream"
EMPTY_RANGE = "mvcc: watcher range is empty"
# Approximate size limit of one response to a watch that has asked for fragments.
FRAGMENT_BYTES = 1024 * 1024
# Approximate size of the responses that `take` returns together.
BATCH_BYTES = 32 * 1024
CONTROL_RESPONSES_MAX = 128


class WatchStream:
    """Handles watch requests and produces responses on demand. `ready` is set while there may be responses."""

    def __init__(
        self,
        hub: WatchHub,
        keyspace: Callable[[], Keyspace],
        header: Callable[[int], ResponseHeader],
        header_field: Callable[[int], bytes],
    ) -> None:
        """Create a stream without watches.

        Args:
            hub: notifies the watchers of the stream.
            keyspace: returns the current keyspace.
            header: returns a response header for a revision.
            header_field: returns the same header, serialized as a field of a response.
        """
        self._hub = hub
        self._keyspace = keyspace
        self._header = header
        self._header_field = header_field
        self._watchers: dict[int, Watcher] = {}
        self._notify: dict[int, bool] = {}
        self._fragmented: set[int] = set()
        # Watches that a compaction has ended. As in etcd, their IDs are in use until the client cancels them.
        self._compacted: set[int] = set()
        # Start revisions that the store has not reached.
        self._future_starts: dict[int, int] = {}
        self._next_identifier = 0
        self._control_responses: deque[WatchResponse] = deque()
        self._waking: deque[Watcher] = deque()
        self._progress_requested = False
        self.ready = asyncio.Event()

    def __len__(self) -> int:
        return len(self._watchers)

    @property
    def is_backlogged(self) -> bool:
        """True if no further request should be handled before the next `take`."""
        return len(self._control_responses) >= CONTROL_RESPONSES_MAX

    # -- requests ----------------------------------------------------------------------------------------------

    def handle(self, request: WatchRequest) -> None:
        """Handle one request of the client."""
        kind = request.WhichOneof("request_union")
        if kind == "create_request":
            self._create(request.create_request)
        elif kind == "cancel_request":
            self._cancel(request.cancel_request.watch_id)
        elif kind == "progress_request":
            self._progress_requested = True
        self.ready.set()

    def _create(self, request: WatchCreateRequest) -> None:
        key = request.key or b"\0"
        refusal = self._refusal(key, request)
        revision = self._keyspace().revision
        if refusal is not None:
            self._respond(watch_id=NO_WATCH, created=True, canceled=True, cancel_reason=refusal)
            return
        identifier = request.watch_id or self._free_identifier()
        watcher = Watcher(
            identifier,
            KeyRange(key, request.range_end),
            request.start_revision or revision + 1,
            with_prev_kv=request.prev_kv,
            no_puts=WatchCreateRequest.NOPUT in request.filters,
            no_deletes=WatchCreateRequest.NODELETE in request.filters,
            wake=self._wake,
        )
        watcher.synced = watcher.next_revision > revision
        self._watchers[identifier] = watcher
        if request.start_revision > revision + 1:
            self._future_starts[identifier] = request.start_revision
        if request.progress_notify:
            self._notify[identifier] = True
        if request.fragment:
            self._fragmented.add(identifier)
        self._hub.add(watcher)
        self._respond(watch_id=identifier, created=True)
        if not watcher.synced:
            self._wake(watcher)

    def _refusal(self, key: bytes, request: WatchCreateRequest) -> str | None:
        if request.start_revision < 0:
            return COMPACTED
        if request.range_end not in (b"", b"\0") and key >= request.range_end:
            return EMPTY_RANGE
        if request.watch_id and self._is_in_use(request.watch_id):
            return ID_TAKEN
        return None

    def _is_in_use(self, identifier: int) -> bool:
        return identifier in self._watchers or identifier in self._compacted

    def _free_identifier(self) -> int:
        while self._is_in_use(self._next_identifier):
            self._next_identifier += 1
        identifier = self._next_identifier
        self._next_identifier += 1
        return identifier

    def _cancel(self, identifier: int) -> None:
        if self._drop(identifier) or identifier in self._compacted:
            self._compacted.discard(identifier)
            self._respond(watch_id=identifier, canceled=True)

    def _drop(self, identifier: int) -> bool:
        watcher = self._watchers.pop(identifier, None)
        if watcher is None:
            return False
        self._hub.remove(watcher)
        self._notify.pop(identifier, None)
        self._fragmented.discard(identifier)
        self._future_starts.pop(identifier, None)
        return True

    def _respond(self, **fields: object) -> None:
        response = WatchResponse(**fields)  # type: ignore[arg-type]
        response.header.CopyFrom(self._header(self._keyspace().revision))
        self._control_responses.append(response)

    def close(self) -> None:
        """Cancel all watches."""
        for identifier in list(self._watchers):
            self._drop(identifier)

    # -- responses ---------------------------------------------------------------------------------------------

    def _wake(self, watcher: Watcher) -> None:
        if not watcher.queued:
            watcher.queued = True
            # `take` clears the event only when the queue is empty.
            if not self._waking:
                self.ready.set()
            self._waking.append(watcher)

    def notify_progress(self) -> None:
        """Queue a progress notification for each watch that wants them and has had no event since the last call."""
        if self.is_backlogged:
            return
        waiting = self._not_started()
        for identifier, quiet in self._notify.items():
            watcher = self._watchers[identifier]
            if quiet and watcher.synced and not watcher.queued and identifier not in waiting:
                self._respond(watch_id=identifier)
            self._notify[identifier] = True
        self.ready.set()

    def _not_started(self) -> dict[int, int]:
        """Return the watches that start after the next revision.

        They get no progress: a client resumes after the revision of its last response, which would be too early.
        """
        following = self._keyspace().revision + 1
        self._future_starts = {watch: start for watch, start in self._future_starts.items() if start > following}
        return self._future_starts

    def take(self, size: int = BATCH_BYTES) -> list[bytes]:
        """Return the next responses, serialized and in order, about `size` bytes; empty if there is nothing to send.

        Send them before the next call: events that have not been taken use no memory beyond the watchers' limits.
        """
        answers: list[bytes] = []
        taken = 0
        # Most watchers have seen everything but their next events, so their responses have the same header.
        keyspace = self._keyspace()
        newest = self._header_field(keyspace.revision)
        while taken < size:
            while self._control_responses:
                answers.append(self._control_responses.popleft().SerializeToString())
                taken += len(answers[-1])
            if not self._waking:
                break
            watcher = self._waking.popleft()
            watcher.queued = False
            if self._watchers.get(watcher.identifier) is watcher:
                taken += self._write_events(watcher, answers, keyspace, newest)
        else:
            return answers
        self.ready.clear()
        if self._progress_requested:
            self._progress_requested = False
            if not self._not_started():
                header = self._header(self._keyspace().revision)
                answers.append(WatchResponse(header=header, watch_id=NO_WATCH).SerializeToString())
        return answers

    def _write_events(self, watcher: Watcher, answers: list[bytes], keyspace: Keyspace, newest: bytes) -> int:
        """Append the watcher's next events to `answers`; return their size in bytes.

        `newest` is the header for the keyspace's revision.
        """
        identifier = watcher.identifier
        try:
            events = watcher.take(keyspace)
        except Compacted as error:
            self._drop(identifier)
            self._compacted.add(identifier)
            self._respond(watch_id=identifier, canceled=True, compact_revision=error.compact_revision)
            return 0
        synced = watcher.synced
        if not synced:
            self._wake(watcher)
        if not events:
            return 0
        if identifier in self._notify:
            self._notify[identifier] = False
        # An unsynced watch has not seen everything up to the current revision, so its header must not claim that.
        head = (newest if synced else self._header_field(watcher.next_revision - 1)) + watcher.name
        if identifier not in self._fragmented:
            answers.append(head + (events[0] if len(events) == 1 else b"".join(events)))
            return len(answers[-1])
        size = 0
        for part, more in _fragments(events):
            answers.append(head + (b"\x38\x01" if more else b"") + b"".join(part))
            size += len(answers[-1])
        return size


def _fragments(events: list[bytes]) -> Iterator[tuple[list[bytes], bool]]:
    """Split `events` into parts of about `FRAGMENT_BYTES`; yield each with whether more follow."""
    part: list[bytes] = []
    size = 0
    for event in events:
        if part and size + len(event) > FRAGMENT_BYTES:
            yield part, True
            part, size = [], 0
        part.append(event)
        size += len(event)
    yield part, False
