"""Events that say who deleted a pod. They outlive the pod, and `steer why` reads them."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable

import structlog
from google.protobuf.timestamp_pb2 import Timestamp
from steersman.controller.event_recorder import MESSAGE_CHARACTERS_MAX, reference_to
from steersman.core.v1 import Event, EventSource, Pod
from steersman.meta.v1.requests_pb2 import WriteOptions
from steersman.rules.conditions import condition
from steersman.rules.owners import controller_of

from apiserver import errors
from apiserver.authn.user import MASTERS, User

log = structlog.get_logger(__name__)

REASON, COMPONENT = "Deleted", "apiserver"
# Of a larger burst of deletions, the newest are recorded.
PENDING_MAX = 1000
_USER = User("system:apiserver", (MASTERS,))


class DeletionEvents:
    """Writes the events one at a time in the background, so that no deletion waits for them or fails with them."""

    def __init__(self) -> None:
        self._pending: deque[Event] = deque(maxlen=PENDING_MAX)
        self._wake = asyncio.Event()

    def record(self, user: User, pod: Pod, now: Timestamp) -> None:
        """Queue the event about the first request to delete a pod."""
        self.queue(event_of(user.name, pod, now))

    def queue(self, event: Event) -> None:
        """Queue any event of the apiserver."""
        self._pending.append(event)
        self._wake.set()

    async def run(self, create: Callable[[User, Event, WriteOptions], Awaitable[object]]) -> None:
        """Store the queued events until cancelled."""
        while True:
            await self._wake.wait()
            self._wake.clear()
            while self._pending:
                try:
                    await create(_USER, self._pending.popleft(), WriteOptions())
                except errors.ApiserverError as error:
                    log.debug("event not stored", error=str(error))


def event_of(user: str, pod: Pod, now: Timestamp) -> Event:
    """Return the event, with the cause of a disruption. Its `related` object is the pod's controller."""
    disruption = condition(pod, "DisruptionTarget")
    cause = disruption.message if disruption is not None and disruption.status == "True" else ""
    event = Event(
        involved_object=reference_to(pod),
        type="Normal",
        reason=REASON,
        message=f"deleted by {user}{f': {cause}' if cause else ''}"[:MESSAGE_CHARACTERS_MAX],
        source=EventSource(component=COMPONENT),
        reporting_component=COMPONENT,
        first_timestamp=now,
        last_timestamp=now,
        count=1,
    )
    event.metadata.namespace, event.metadata.generate_name = pod.metadata.namespace, f"{pod.metadata.name}-"
    if (owner := controller_of(pod)) is not None:
        related = event.related
        related.api_version, related.kind = owner.api_version, owner.kind
        related.namespace, related.name, related.uid = pod.metadata.namespace, owner.name, owner.uid
    return event
