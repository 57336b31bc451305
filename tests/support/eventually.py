"""Waiting for a condition with a deadline; no test sleeps for a guessed time.

Only time in which the machine is idle counts towards a timeout (`host.deadline`), so a busy machine fails no test.
"""

from __future__ import annotations

import asyncio
import inspect
import time
from collections.abc import Awaitable, Callable
from typing import Any

from host.deadline import Deadline

POLL_S = 0.01
# A wait that fails on a busy machine has to end, with its message, before pytest's own timeout.
EXTENSION_MAX_S = 120.0


async def eventually(predicate: Callable[[], Any | Awaitable[Any]], timeout_s: float = 10.0) -> Any:
    """Return the predicate's first true value; fail the test after `timeout_s` seconds."""
    deadline = Deadline(timeout_s)
    while True:
        value = predicate()
        if inspect.isawaitable(value):
            value = await value
        if value:
            return value
        _check(deadline, timeout_s, predicate)
        await asyncio.sleep(POLL_S)


def eventually_sync(predicate: Callable[[], Any], timeout_s: float = 10.0, poll_s: float = POLL_S) -> Any:
    """Like `eventually`, for synchronous tests."""
    deadline = Deadline(timeout_s)
    while True:
        value = predicate()
        if value:
            return value
        _check(deadline, timeout_s, predicate)
        time.sleep(poll_s)


def _check(deadline: Deadline, timeout_s: float, predicate: Callable[[], Any]) -> None:
    if deadline.has_passed() or deadline.waited_s > timeout_s + EXTENSION_MAX_S:
        raise AssertionError(f"not true within {deadline.waited_s:.0f} s: {_describe(predicate)}")


def _describe(predicate: Callable[[], Any]) -> str:
    try:
        return inspect.getsource(predicate).strip()
    except (OSError, TypeError):
        return repr(predicate)
