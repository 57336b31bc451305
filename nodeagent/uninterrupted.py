"""Work that must end before its caller goes on, even if the caller is cancelled.

A pod's start is cancelled when the pod is deleted, and the removal follows at once. It would miss whatever a thread or
the runtime still creates. Moreover, after a cancelled call containerd may leave a shim running for good, or a container
that cannot be removed.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import ParamSpec, TypeVar

P = ParamSpec("P")
T = TypeVar("T")


async def to_end(work: Awaitable[T]) -> T:
    """Return the result of `work`. A cancellation takes effect when it has ended; a second one, at once."""
    task = asyncio.ensure_future(work)
    try:
        return await asyncio.shield(task)
    except asyncio.CancelledError:
        await asyncio.gather(task, return_exceptions=True)
        raise


async def in_thread(function: Callable[P, T], /, *arguments: P.args, **keywords: P.kwargs) -> T:
    """Like `asyncio.to_thread`, but a cancellation waits for the thread."""
    return await to_end(asyncio.to_thread(function, *arguments, **keywords))
