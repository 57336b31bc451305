"""Streams of summaries: one for each workload, node, Service or claim, sent again when it has changed."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from datetime import UTC, datetime
from typing import Protocol, TypeVar

from google.protobuf.message import Message
from steersman import errors

from steer.dashboard.data.live_kinds import Changes, any_change

M = TypeVar("M", bound=Message)
M_co = TypeVar("M_co", bound=Message, covariant=True)
R = TypeVar("R", bound=Message)
# Other pages are served between two parts.
AT_ONCE = 100


class Summaries(Protocol[M_co]):
    """Makes the summaries of one page."""

    def update(self) -> Iterable[str]:
        """Take in the changes, and return the keys of the summaries that they may affect."""

    def summary(self, key: str, now: datetime) -> M_co | None:
        """Return a summary; None if its object does not exist."""


async def stream(
    followed: Mapping[str, Changes],
    summaries: Summaries[M],
    respond: Callable[[list[M], list[str]], R],
    last: Callable[[], R],
) -> AsyncIterator[R]:
    """Yield all summaries, then those that change.

    Args:
        followed: the objects that they are made of.
        summaries: makes them.
        respond: returns a response with new and changed summaries, and the keys of those that have gone.
        last: returns the response that follows when all have been sent.

    Raises:
        Forbidden: the user may read nothing of this.
    """
    if not followed:
        raise errors.Forbidden("you may not list what this page shows")
    sent: dict[str, M] = {}
    is_complete = False
    while True:
        keys = sorted(summaries.update())
        for start in range(0, len(keys), AT_ONCE):
            now = datetime.now(UTC)
            changed: list[M] = []
            removed: list[str] = []
            for key in keys[start : start + AT_ONCE]:
                message, before = summaries.summary(key, now), sent.pop(key, None)
                if message is not None:
                    sent[key] = message
                    if message != before:
                        changed.append(message)
                elif before is not None:
                    removed.append(key)
            if changed or removed:
                yield respond(changed, removed)
            await asyncio.sleep(0)
        if not is_complete:
            is_complete = True
            yield last()
        await any_change(followed.values())
