"""The events of a watch, for assertions about every moment of a change."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import aclosing, asynccontextmanager, suppress

from steersman.client import ADDED, DELETED


class History(list):
    """Pairs of event type and object. The objects that existed at the start come first, as ADDED."""

    def types(self) -> list[int]:
        return [kind for kind, _ in self]

    def names(self, kind: int = ADDED) -> list[str]:
        return [obj.metadata.name for each, obj in self if each == kind]

    def moments(self) -> Iterator[list]:
        """Yield the existing objects after each event."""
        existing = {}
        for kind, obj in self:
            existing[obj.metadata.uid] = obj
            if kind == DELETED:
                del existing[obj.metadata.uid]
            yield list(existing.values())


@asynccontextmanager
async def recorded(client, **selectors: str) -> AsyncIterator[History]:
    """Record all events of the block. An error of the watch is raised at its end."""
    history, has_begun = History(), asyncio.Event()

    async def record() -> None:
        async with aclosing(client.watch(**selectors)) as watch:
            async for event in watch:
                if event.object is not None:
                    history.append((event.type, event.object))
                elif event.initial_state_end:
                    has_begun.set()

    task = asyncio.create_task(record())
    try:
        await asyncio.wait_for(has_begun.wait(), 60)
        yield history
        await asyncio.sleep(1)
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task
