"""Runs the static pods of the node, one version of each after the other, and keeps their mirrors."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from dataclasses import dataclass

import structlog
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.informer import Key, key_of
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.pod_pb2 import Pod
from steersman.errors import ApiError, NotFound
from steersman.rules.pods.static_pods import is_mirror

from nodeagent.sources.source import PodSource
from nodeagent.workers.mirror_writer import MirrorWriter
from nodeagent.workers.pod_worker import PodWorker

log = structlog.get_logger(__name__)


@dataclass(frozen=True)
class _Running:
    worker: PodWorker
    mirror: MirrorWriter


class StaticPods:
    """The pods of a source that this node runs without being told by the apiserver."""

    def __init__(
        self,
        source: PodSource,
        api: Api | None,
        clock: Clock,
        *,
        node: Callable[[], Node | None],
        start: Callable[[Pod, MirrorWriter], PodWorker],
        warn: Callable[[str], None],
    ) -> None:
        """Create it.

        Args:
            source: the pods.
            api: the apiserver, for the mirrors; None without one.
            clock: the clock.
            node: returns the Node object, the owner of the mirrors.
            start: starts the worker of a pod.
            warn: called when the apiserver refuses the mirror of a pod.
        """
        self.source = source
        self._api = api
        self._clock = clock
        self._node = node
        self._start = start
        self._warn = warn
        self._running: dict[Key, _Running] = {}
        self._mirrors: dict[Key, Pod] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        source.on_change(self._changed)

    def _changed(self, old: Pod | None, new: Pod | None) -> None:
        present = new if new is not None else old
        assert present is not None
        running = self._running.get(key_of(present))
        if running is not None:
            # `ended` starts the new version: both may use the same ports and files.
            running.worker.vanish()
        elif new is not None:
            self._run(new)

    def _run(self, pod: Pod) -> None:
        name = "/".join(key_of(pod))
        mirror = MirrorWriter(
            self._api,
            self._clock,
            self._node,
            lambda why: self._warn(f"static pod {name} has no mirror: {why}"),
        )
        mirror.saw_mirror(self._mirrors.get(key_of(pod)))
        self._running[key_of(pod)] = _Running(self._start(pod, mirror), mirror)

    def ended(self, uid: str) -> None:
        """Accept that the worker of a pod has ended; start the present version of the pod, if there is one."""
        for key, running in self._running.items():
            if running.worker.identity.uid == uid:
                del self._running[key]
                pod = next((pod for pod in self.source.list() if key_of(pod) == key), None)
                if pod is not None:
                    self._run(pod)
                elif key in self._mirrors:
                    task = asyncio.create_task(self.remove_strays([self._mirrors[key]]), name=f"end of mirror {key}")
                    self._tasks.add(task)
                    task.add_done_callback(self._tasks.discard)
                return

    def mirror_changed(self, old: Pod | None, new: Pod | None) -> None:
        """Accept a change of a mirror in the apiserver."""
        present = new if new is not None else old
        assert present is not None
        key = key_of(present)
        if new is None:
            self._mirrors.pop(key, None)
        else:
            self._mirrors[key] = new
        running = self._running.get(key)
        if running is not None:
            running.mirror.saw_mirror(new)
            running.worker.wake()

    async def remove_strays(self, pods: Iterable[Pod]) -> None:
        """Delete the mirrors of pods that this node no longer runs."""
        for pod in pods:
            if self._api is None or not is_mirror(pod) or key_of(pod) in self._running:
                continue
            metadata = pod.metadata
            try:
                await self._api.pods.delete(
                    metadata.name, namespace=metadata.namespace, uid=metadata.uid, grace_period_s=0
                )
                log.info("mirror of removed static pod deleted", pod=str(key_of(pod)))
            except NotFound:
                continue
            except ApiError as error:
                log.warning("cannot delete mirror of removed static pod", pod=str(key_of(pod)), error=error.message)
