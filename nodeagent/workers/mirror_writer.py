"""Keeps the mirror of a static pod: an object in the apiserver that shows the pod and its status."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import structlog
from steersman._base.retry import Backoff
from steersman.client import Api
from steersman.clock import Clock
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.pod_pb2 import Pod, PodStatus
from steersman.errors import AlreadyExists, ApiError, Conflict, NotFound, Unavailable
from steersman.rules.pods.static_pods import MIRROR

from nodeagent.pod import status as pod_status
from nodeagent.sources.static_pod import mirror_of

log = structlog.get_logger(__name__)

# Fewer are normal: the mirror has changed meanwhile.
REFUSALS_MIN = 4


class MirrorWriter:
    """The mirror of one static pod. It is created again if it is deleted: only the file ends the pod."""

    # The file, and not the apiserver, says whether the pod exists.
    gone = False

    def __init__(
        self, api: Api | None, clock: Clock, node: Callable[[], Node | None], on_problem: Callable[[str], None]
    ) -> None:
        """Create a writer.

        Args:
            api: the apiserver; without it, there is no mirror.
            clock: the clock.
            node: returns the Node object, the owner of the mirror.
            on_problem: called with the reason why the apiserver has refused the mirror several times.
        """
        self._api = api
        self._on_problem = on_problem
        self._problem = ""
        self._clock = clock
        self._node = node
        self._pod: Pod | None = None
        self._mirror: Pod | None = None
        self._task: asyncio.Task[None] | None = None

    def saw(self, pod: Pod) -> Pod:
        """Accept the pod; return it with the last published status."""
        if self._pod is None:
            self._pod = pod
        return self._pod

    def saw_mirror(self, mirror: Pod | None) -> None:
        """Accept a version of the mirror from the informer; None if it was deleted."""
        self._mirror = mirror

    def publish(self, status: PodStatus, *, is_intermediate: bool = False) -> None:
        """Show this status in the mirror."""
        assert self._pod is not None
        pod = Pod()
        pod.CopyFrom(self._pod)
        pod.status.CopyFrom(status)
        self._pod = pod
        if self._api is not None and (self._task is None or self._task.done()) and not self._is_current():
            self._task = asyncio.create_task(self._drain(self._api), name=f"mirror of {pod.metadata.name}")

    async def flush(self) -> None:
        """Return at once: no pod waits for its mirror."""

    def close(self) -> None:
        """Drop the pending status."""
        if self._task is not None:
            self._task.cancel()

    def _is_ours(self, mirror: Pod) -> bool:
        assert self._pod is not None
        is_same = mirror.metadata.annotations.get(MIRROR) == self._pod.metadata.uid
        return is_same and not mirror.metadata.HasField("deletion_timestamp")

    def _is_current(self) -> bool:
        assert self._pod is not None
        mirror = self._mirror
        return mirror is not None and self._is_ours(mirror) and _shows(mirror, self._pod.status)

    async def _drain(self, api: Api) -> None:
        backoff = Backoff(base_s=0.1, limit_s=10.0)
        attempts = 0
        while not self._is_current():
            try:
                await self._write(api)
            except Unavailable as error:
                log.debug("cannot write mirror of static pod", error=error.message)
                await self._clock.sleep(backoff.next_s())
            except ApiError as error:
                attempts += 1
                if attempts >= REFUSALS_MIN and error.message != self._problem:
                    self._problem = error.message
                    self._on_problem(error.message)
                if isinstance(error, (AlreadyExists, Conflict, NotFound)):
                    await self._read(api)
                await self._clock.sleep(backoff.next_s())

    async def _write(self, api: Api) -> None:
        """Make one write that brings the mirror closer to the pod."""
        assert self._pod is not None
        pods, mirror = api.pods, self._mirror
        if mirror is None:
            self._accept(await pods.create(mirror_of(self._pod, self._node())), mirror)
        elif MIRROR not in mirror.metadata.annotations:
            raise Conflict(f"pod {mirror.metadata.name} of the apiserver has the name of a static pod")
        elif not self._is_ours(mirror):
            metadata = mirror.metadata
            await pods.delete(metadata.name, namespace=metadata.namespace, uid=metadata.uid, grace_period_s=0)
            self._mirror = None
        else:
            wanted = Pod()
            wanted.CopyFrom(mirror)
            wanted.status.CopyFrom(pod_status.rebase(self._pod.status, mirror.status))
            self._accept(await pods.update_status(wanted), mirror)

    def _accept(self, response: Pod, before: Pod | None) -> None:
        """Keep a response, unless the informer has reported during the call: its version may be newer."""
        if self._mirror is before:
            self._mirror = response

    async def _read(self, api: Api) -> None:
        assert self._pod is not None
        metadata = self._pod.metadata
        before = self._mirror
        try:
            self._accept(await api.pods.get(metadata.name, namespace=metadata.namespace), before)
        except NotFound:
            self._mirror = None
        except ApiError as error:
            log.debug("cannot read mirror of static pod", error=error.message)


def _shows(mirror: Pod, status: PodStatus) -> bool:
    """Return whether the mirror has the status, apart from conditions of other writers."""
    return pod_status.equal_status(pod_status.rebase(status, mirror.status), mirror.status)
