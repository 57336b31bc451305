"""Deletes events older than their time to live."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from steersman import errors
from steersman.client import Api
from steersman.clock import Clock, from_timestamp

if TYPE_CHECKING:
    from steersman.core.v1 import Event

LOOK_EVERY_S = 60.0


def last_seen(event: Event) -> datetime:
    """Return the time of the last occurrence of an event."""
    candidates = (event.last_timestamp, event.event_time, event.first_timestamp, event.metadata.creation_timestamp)
    return from_timestamp(next((t for t in candidates if t.seconds), event.metadata.creation_timestamp))


async def run(api: Api, clock: Clock, ttl: timedelta) -> None:
    """Delete events older than `ttl`, until cancelled."""
    while True:
        try:
            for event in await api.events.list():
                if clock.now() - last_seen(event) > ttl:
                    try:
                        await api.events.delete(event.metadata.name, namespace=event.metadata.namespace)
                    except errors.NotFound:
                        continue
        except errors.ApiError:
            # The apiserver is unavailable. Retry in the next round.
            pass
        await clock.sleep(LOOK_EVERY_S)
