"""A watch that resumes at its last revision when the connection breaks."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from typing import TYPE_CHECKING, Any

from steersman import errors
from steersman._base.retry import Backoff
from steersman.client import BOOKMARK

if TYPE_CHECKING:
    from steersman.resource import ResourceClient, WatchEvent

# Time without an apiserver after which the watch fails.
PATIENCE_S = 60.0


async def watch_resuming(client: ResourceClient[Any], **selection: Any) -> AsyncGenerator[WatchEvent[Any], None]:
    """Yield watch events. After the first bookmark, a broken connection is resumed without losing events.

    If the apiserver has compacted the revision, the watch starts over with the current objects.

    Raises:
        Unavailable: the apiserver cannot be reached at first, or for longer than `PATIENCE_S`.
        ApiError: the watch is rejected.
    """
    backoff = Backoff(base_s=0.1, limit_s=2.0)
    loop = asyncio.get_running_loop()
    revision, begun, lost_at = selection.pop("resource_version", ""), False, 0.0
    while True:
        try:
            async for event in client.watch(**selection, resource_version=revision):
                backoff.reset()
                lost_at = 0.0
                if event.type == BOOKMARK:
                    begun = True
                if begun:
                    revision = event.resource_version
                yield event
        except errors.Expired:
            revision, begun = "", False
        except (errors.Unavailable, errors.Exhausted):
            lost_at = lost_at or loop.time()
            if (not begun and not revision) or loop.time() - lost_at > PATIENCE_S:
                raise
            await asyncio.sleep(backoff.next_s())
