"""When queued proposals become a batch."""

from __future__ import annotations

import time

from store.raft.proposal_queue import ProposalQueue
from store.state_machine import ApplyResult
from tests.support.eventually import eventually

MEMBER = 1
RESULT = ApplyResult(None, None, 1)


def queue_with_batch_in_flight(size: int) -> tuple[ProposalQueue, int]:
    queue = ProposalQueue(MEMBER, 1, time.monotonic, lambda: None)
    for _ in range(size):
        queue.add(b"proposal")
    [(number, _)] = queue.take_batches()
    return queue, number


async def test_a_single_client_never_waits() -> None:
    queue, number = queue_with_batch_in_flight(1)
    queue.complete(MEMBER, number, [RESULT])
    queue.add(b"next")
    assert queue.is_batch_due


async def test_a_batch_waits_for_the_callers_of_the_last_one() -> None:
    queue, number = queue_with_batch_in_flight(3)
    queue.complete(MEMBER, number, [RESULT] * 3)
    due = []
    for _ in range(3):
        queue.add(b"next")
        due.append(queue.is_batch_due)
    assert due == [False, False, True]


async def test_a_batch_is_due_when_the_one_in_flight_is_applied() -> None:
    queue, number = queue_with_batch_in_flight(1)
    queue.add(b"next")
    was_due = queue.is_batch_due
    queue.complete(MEMBER, number, [RESULT])
    assert (was_due, queue.is_batch_due) == (False, True)


async def test_a_lost_batch_does_not_hold_back_the_next() -> None:
    queue, _ = queue_with_batch_in_flight(3)
    queue.add(b"next")
    await eventually(lambda: queue.is_batch_due)
