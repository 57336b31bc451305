"""Proposals of local callers: batched into log entries, and completed when those are applied."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator

from store.errors import RequestTimeout, StoreError, TooManyRequests
from store.mvcc.version import varint
from store.state_machine import ApplyResult

# Approximate size limit of the log entry that a batch becomes.
BATCH_BYTES_MAX = 1024 * 1024
QUEUED_PROPOSALS_MAX = 20_000
REQUEST_TIMEOUT_S = 7.0
# Longest wait of a batch for more proposals: a moment for each proposal of the last batch, up to a limit.
BATCH_DELAY_PER_PROPOSAL_S = 0.00015
BATCH_DELAY_MAX_S = 0.002


class _PendingBatch:
    """The callers that wait for one batch."""

    __slots__ = ("deadline", "futures")

    def __init__(self, futures: list[asyncio.Future[ApplyResult]], deadline: float) -> None:
        self.futures = futures
        self.deadline = deadline


class ProposalQueue:
    """Queued proposals, and the batches that are in the log and not applied yet.

    A log entry costs a sync on every member, so concurrent callers should share one. Callers tend to return with their
    next write: a batch is due when the last one is applied and as many proposals are queued as it had, or after a short
    delay. A single client never waits.

    Attributes:
        is_batch_due: whether the queued proposals should go into the log now.
    """

    def __init__(self, member: int, first_batch: int, clock: Callable[[], float], wake: Callable[[], None]) -> None:
        """Create an empty queue.

        Args:
            member: the member ID, written into each batch as its origin.
            first_batch: number of the first batch. Batch numbers of earlier processes of this member must not recur.
            clock: monotonic seconds.
            wake: called when a batch becomes due.
        """
        self._member = member
        self._next_batch = first_batch
        self._clock = clock
        self._loop = asyncio.get_running_loop()
        self._proposals: list[bytes] = []
        self._futures: list[asyncio.Future[ApplyResult]] = []
        self._oldest = 0.0
        self._last_batch_size = 0
        self._pending: dict[int, _PendingBatch] = {}
        self._wake = wake
        self._delay: asyncio.TimerHandle | None = None
        self.is_batch_due = False

    def add(self, proposal: bytes) -> asyncio.Future[ApplyResult]:
        """Queue a serialized element of `Batch.proposals`. Raises TooManyRequests."""
        if len(self._proposals) >= QUEUED_PROPOSALS_MAX:
            raise TooManyRequests
        if not self._proposals:
            self._oldest = self._clock()
        future: asyncio.Future[ApplyResult] = self._loop.create_future()
        self._proposals.append(proposal)
        self._futures.append(future)
        self._schedule_batch()
        return future

    def _schedule_batch(self) -> None:
        if self.is_batch_due or not self._proposals:
            return
        if not self._pending and len(self._proposals) >= self._last_batch_size:
            self._mark_due()
        elif self._delay is None:
            delay_s = min(BATCH_DELAY_MAX_S, self._last_batch_size * BATCH_DELAY_PER_PROPOSAL_S)
            self._delay = self._loop.call_later(delay_s, self._mark_due)

    def _mark_due(self) -> None:
        self.is_batch_due = True
        self._wake()

    def _take_queued(self) -> tuple[list[bytes], list[asyncio.Future[ApplyResult]]]:
        if self._delay is not None:
            self._delay.cancel()
            self._delay = None
        self.is_batch_due = False
        queued = self._proposals, self._futures
        self._proposals, self._futures = [], []
        return queued

    def take_batches(self) -> Iterator[tuple[int, bytes]]:
        """Turn everything queued into batches; yield number and serialized `Batch` of each."""
        proposals, futures = self._take_queued()
        self._last_batch_size = len(proposals)
        begin, size = 0, 0
        for position, proposal in enumerate(proposals):
            size += len(proposal)
            if size >= BATCH_BYTES_MAX or position == len(proposals) - 1:
                number = self._track(futures[begin : position + 1])
                head = b"\x08" + varint(self._member) + b"\x10" + varint(number)
                yield number, b"".join([head, *proposals[begin : position + 1]])
                begin, size = position + 1, 0

    def track(self) -> tuple[int, asyncio.Future[ApplyResult]]:
        """Reserve a batch number for an entry that is no batch, and return it with the future of its result."""
        future: asyncio.Future[ApplyResult] = self._loop.create_future()
        return self._track([future]), future

    def _track(self, futures: list[asyncio.Future[ApplyResult]]) -> int:
        number = self._next_batch
        self._next_batch += 1
        self._pending[number] = _PendingBatch(futures, self._clock() + REQUEST_TIMEOUT_S)
        return number

    def complete(self, origin: int, number: int, results: Iterable[ApplyResult]) -> None:
        """Give the callers of a batch their results. Batches of other members are ignored."""
        pending = self._pending.pop(number, None) if origin == self._member else None
        if pending is None:
            return
        for future, result in zip(pending.futures, results, strict=True):
            if not future.done():
                future.set_result(result)
        self._schedule_batch()

    def fail(self, number: int, error: StoreError) -> None:
        """Fail the callers of a batch."""
        pending = self._pending.pop(number, None)
        if pending is not None:
            fail_futures(pending.futures, error)

    def expire(self) -> None:
        """Fail callers that have waited for REQUEST_TIMEOUT_S."""
        now = self._clock()
        for number, pending in list(self._pending.items()):
            if pending.deadline > now:
                break
            self.fail(number, RequestTimeout())
        if self._proposals and now - self._oldest > REQUEST_TIMEOUT_S:
            self.fail_queued(RequestTimeout())

    def fail_all(self, error: StoreError) -> None:
        """Fail every caller."""
        for number in list(self._pending):
            self.fail(number, error)
        self.fail_queued(error)

    def fail_queued(self, error: StoreError) -> None:
        """Fail the callers whose proposals are not in the log yet."""
        _, futures = self._take_queued()
        fail_futures(futures, error)


def fail_futures(
    futures: Iterable[asyncio.Future[ApplyResult]] | Iterable[asyncio.Future[None]], error: StoreError
) -> None:
    """Fail those futures that are not done."""
    for future in futures:
        if not future.done():
            future.set_exception(error)
            # The caller may have been cancelled. Mark the exception as retrieved.
            future.exception()
