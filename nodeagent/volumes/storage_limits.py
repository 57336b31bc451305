"""Measures the disk usage of pods with a limit, and evicts those above it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable

import structlog
from steersman.clock import Clock
from steersman.core.v1.pod_pb2 import Pod
from steersman.quantity import QuantityError

from nodeagent.cri.runtime import RuntimeService
from nodeagent.errors import RuntimeFailedError
from nodeagent.paths import NodePaths
from nodeagent.pod import local_storage
from nodeagent.pod.local_storage import DiskUse
from nodeagent.volumes import disk_usage
from nodeagent.workers.pod_worker import PodWorker

log = structlog.get_logger(__name__)

# Pods with millions of files take minutes to measure. Measure several pods concurrently, so that others are not
# delayed.
COUNT_TIMEOUT_S = 300.0
COUNTS_MAX = 8


class StorageLimits:
    """Enforces sizeLimit of emptyDir volumes and limits of ephemeral storage."""

    def __init__(
        self,
        runtime: RuntimeService,
        folders: NodePaths,
        clock: Clock,
        workers: Callable[[], Iterable[PodWorker]],
        *,
        period_s: float,
    ) -> None:
        self._runtime = runtime
        self._folders = folders
        self._clock = clock
        self._workers = workers
        self._period_s = period_s
        self._counted: set[str] = set()
        self._slots = asyncio.Semaphore(COUNTS_MAX)

    async def run(self) -> None:
        """Check all pods with a limit periodically."""
        async with asyncio.TaskGroup() as group:
            while True:
                limited = {
                    worker.identity.uid: (worker, worker.pod)
                    for worker in self._workers()
                    if worker.pod is not None and worker.runtime.alive and local_storage.is_limited(worker.pod)
                    if not worker.is_static
                }
                layers = await self.layers() if limited else {}
                for uid in limited.keys() - self._counted:
                    self._counted.add(uid)
                    group.create_task(self._enforce(*limited[uid], layers.get(uid, {})))
                await self._clock.sleep(self._period_s)

    async def layers(self) -> dict[str, dict[str, int]]:
        """Return the size of the containers' writable layers, by pod uid and container name."""
        found: dict[str, dict[str, int]] = {}
        try:
            for each in await self._runtime.container_use():
                found.setdefault(each.pod_uid, {})[each.name] = each.writable_layer_bytes
        except RuntimeFailedError as error:
            log.warning("cannot measure writable layers of containers", error=error.message)
        return found

    async def _enforce(self, worker: PodWorker, pod: Pod, layers: dict[str, int]) -> None:
        """Evict a pod if it is over a limit now."""
        try:
            async with self._slots, asyncio.timeout(COUNT_TIMEOUT_S):
                use = await self.measure(pod, layers)
            verdict = local_storage.excess(pod, use)
            if verdict is not None:
                worker.evict(verdict)
        except (OSError, QuantityError) as error:
            log.warning("cannot measure disk usage of pod", pod=pod.metadata.name, error=str(error))
        finally:
            self._counted.discard(pod.metadata.uid)

    async def measure(self, pod: Pod, layers: dict[str, int]) -> DiskUse:
        """Return the disk usage of a pod; `layers` has the sizes of its writable layers by container."""
        metadata = pod.metadata
        volumes = {
            name: self._folders.volume(metadata.uid, "empty_dir", name) for name in local_storage.empty_dirs(pod)
        }
        logs = self._folders.logs(metadata.namespace, metadata.name, metadata.uid)
        names = [each.name for each in (*pod.spec.init_containers, *pod.spec.containers)]
        # Containers can also write unlimited data to /etc/hosts and their termination messages.
        others = [self._folders.hosts(metadata.uid), self._folders.termination_messages(metadata.uid)]
        used = await disk_usage.bytes_used([*volumes.values(), *(logs / name for name in names), *others])
        return DiskUse(
            volumes={name: used.get(path, 0) for name, path in volumes.items()},
            containers={name: used.get(logs / name, 0) + layers.get(name, 0) for name in {*names, *layers}},
            other=sum(used.get(path, 0) for path in others),
        )
