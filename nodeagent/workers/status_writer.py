"""Writes the latest status of one pod to the apiserver without blocking the pod's worker."""

from __future__ import annotations

import asyncio
import contextlib

import structlog
from steersman._base.retry import Backoff
from steersman.client import Api
from steersman.clock import Clock
from steersman.core.v1.pod_pb2 import Pod, PodStatus
from steersman.errors import ApiError, Conflict, NotFound

from nodeagent.metrics import Metrics
from nodeagent.pod import status as pod_status

log = structlog.get_logger(__name__)

# Each write is work for the whole control plane, also while the container that it is about starts.
INTERMEDIATE_S = 0.25


def _version(pod: Pod) -> int:
    text = pod.metadata.resource_version
    return int(text) if text.isdigit() else 0


class StatusWriter:
    """The pending status of one pod."""

    def __init__(self, api: Api, clock: Clock, metrics: Metrics) -> None:
        self._api = api
        self._clock = clock
        self._metrics = metrics
        self._pod: Pod | None = None
        self._next: PodStatus | None = None
        self._is_due = asyncio.Event()
        self._intermediate_from = 0.0
        self._task: asyncio.Task[None] | None = None
        self.gone = False
        """The pod was deleted from the apiserver."""

    def saw(self, pod: Pod) -> Pod:
        """Accept a version from the informer; return the newest known one, including this writer's updates."""
        if self._pod is None or _version(pod) >= _version(self._pod):
            self._pod = pod
        return self._pod

    def publish(self, status: PodStatus, *, is_intermediate: bool = False) -> None:
        """Write this status if it differs; it replaces an earlier pending one.

        Args:
            status: the new status.
            is_intermediate: whether the next one will follow soon. Shortly after another write, this one waits for it.
        """
        if self.gone or self._pod is None:
            return
        if is_intermediate:
            self._is_due.clear()
        else:
            self._is_due.set()
        if self._task is None and pod_status.equal_status(status, self._pod.status):
            return
        self._next = status
        if self._task is None:
            self._task = asyncio.create_task(self._drain(), name=f"status of {self._pod.metadata.name}")
            self._task.add_done_callback(lambda _: setattr(self, "_task", None))

    async def flush(self) -> None:
        """Return when all published statuses are written, or the pod is deleted."""
        while self._task is not None:
            self._is_due.set()
            await asyncio.shield(self._task)
            await asyncio.sleep(0)

    def close(self) -> None:
        """Drop the pending status."""
        if self._task is not None:
            self._task.cancel()

    async def _drain(self) -> None:
        backoff = Backoff(base_s=0.05, limit_s=5.0)
        while self._next is not None and not self.gone:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(self._intermediate_from - self._clock.monotonic()):
                    await self._is_due.wait()
            assert self._pod is not None
            status = self._next
            if pod_status.equal_status(status, self._pod.status):
                self._next = None
                return
            wanted = Pod()
            wanted.CopyFrom(self._pod)
            wanted.status.CopyFrom(pod_status.rebase(status, self._pod.status))
            try:
                written = await self._api.pods.update_status(wanted)
            except NotFound:
                self.gone = True
            except Conflict:
                self._metrics.status_writes.labels("conflict").inc()
                await self._catch_up(wanted)
            except ApiError as error:
                self._metrics.status_writes.labels("error").inc()
                log.warning("cannot update pod status", pod=wanted.metadata.name, error=error.message)
                await self._clock.sleep(backoff.next_s())
            else:
                self._metrics.status_writes.labels("ok").inc()
                backoff.reset()
                self._intermediate_from = self._clock.monotonic() + INTERMEDIATE_S
                self.saw(written)
                if self._next is status:
                    self._next = None

    async def _catch_up(self, pod: Pod) -> None:
        """Read the pod after a conflict."""
        try:
            fresh = await self._api.pods.get(pod.metadata.name, namespace=pod.metadata.namespace)
        except NotFound:
            self.gone = True
            return
        except ApiError as error:
            log.warning("cannot read pod", pod=pod.metadata.name, error=error.message)
            await self._clock.sleep(0.5)
            return
        if fresh.metadata.uid != pod.metadata.uid:
            self.gone = True
            return
        self.saw(fresh)
