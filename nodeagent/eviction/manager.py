"""Watches the resources of the node, and evicts one pod after the other while they run out."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from pathlib import Path

import csi
import structlog
from steersman.clock import Clock
from steersman.core.v1.pod_pb2 import Pod
from steersman.quantity import QuantityError
from steersman.rules.volumes.local_volumes import DRIVER

from nodeagent.config import AgentConfig
from nodeagent.cri.runtime import RuntimeService
from nodeagent.errors import RuntimeFailedError
from nodeagent.eviction import ranking, signals, thresholds
from nodeagent.eviction.image_collector import ImageCollector
from nodeagent.eviction.pressure import DISKS, PressureState
from nodeagent.eviction.ranking import PodUse
from nodeagent.eviction.signals import DISK, IMAGE_DISK, MEMORY, PROCESSES
from nodeagent.eviction.thresholds import Threshold
from nodeagent.node.cgroups import Cgroups
from nodeagent.plugins.channel import PluginError
from nodeagent.plugins.csi_drivers import CSIDrivers
from nodeagent.pod.plan import grace_of
from nodeagent.pod.resources import qos_class
from nodeagent.volumes.storage_limits import StorageLimits
from nodeagent.workers.pod_worker import PodWorker

log = structlog.get_logger(__name__)

IMAGES_PERIOD_S = 300.0
# Time until the resources of an evicted pod are free; then the next one is evicted.
STOP_TIMEOUT_S = 30.0
PURGE_TIMEOUT_S = 30.0


class EvictionManager:
    """Keeps the node usable: removes unused images and the data of deleted volumes, then evicts pods.

    Attributes:
        state: the pressure on the node.
    """

    def __init__(
        self,
        config: AgentConfig,
        runtime: RuntimeService,
        images: ImageCollector,
        storage: StorageLimits,
        drivers: CSIDrivers,
        clock: Clock,
        *,
        workers: Callable[[], Iterable[PodWorker]],
        on_change: Callable[[], None],
    ) -> None:
        """Create a manager.

        Args:
            config: settings of the agent.
            runtime: the container runtime.
            images: removes unused images.
            storage: measures the disk usage of pods.
            drivers: the storage drivers, of which the local one keeps deleted volumes.
            clock: the clock.
            workers: returns the workers of all pods.
            on_change: called when a condition of the node begins or ends.
        """
        self._config = config
        self._runtime = runtime
        self._images = images
        self._storage = storage
        self._drivers = drivers
        self._clock = clock
        self._workers = workers
        self._on_change = on_change
        self.image_root = config.root
        limits = [
            *thresholds.hard(config.eviction_hard),
            *thresholds.soft(config.eviction_soft, config.eviction_soft_grace_s),
        ]
        self.state = PressureState(limits, transition_s=config.pressure_transition_s)
        self.observe()

    def observe(self) -> list[Threshold]:
        """Measure the machine; return the thresholds that call for an eviction."""
        before = self.state.pressure
        due = self.state.update(signals.measure(self._config.root, self.image_root), self._clock.monotonic())
        if self.state.pressure != before:
            log.warning("pressure on the node changed", conditions=self.state.pressure.names)
            self._on_change()
        return due

    async def run(self) -> None:
        """Protect the node until cancelled."""
        images_due = self._clock.monotonic() + IMAGES_PERIOD_S
        self.image_root = await self._find_image_root()
        while True:
            due = self.observe()
            if due:
                await self._relieve(due[0])
            if self._clock.monotonic() >= images_due:
                await self._images.collect(self.state.available.get(IMAGE_DISK))
                images_due = self._clock.monotonic() + IMAGES_PERIOD_S
            await self._clock.sleep(self._config.eviction_check_s)

    async def _find_image_root(self) -> Path:
        try:
            found = await self._runtime.image_root()
        except RuntimeFailedError as error:
            log.warning("cannot find the disk of the images", error=error.message)
            return self._config.root
        return found if found is not None and found.is_dir() else self._config.root

    async def _relieve(self, threshold: Threshold) -> None:
        if threshold.signal in DISKS:
            freed = await self._images.collect(self.state.available.get(IMAGE_DISK), urgent=True)
            if freed and threshold not in self.observe():
                return
        if threshold.signal in (DISK, IMAGE_DISK):
            while await self._purge_deleted_volume(self._config.root if threshold.signal == DISK else self.image_root):
                if threshold not in self.observe():
                    return
        candidates = ranking.ranked(await self._measure(threshold.signal), threshold.signal)
        if not candidates:
            log.warning("the node is short of a resource, and no pod can be evicted", signal=threshold.signal)
            return
        first = candidates[0]
        grace_s = 0
        if threshold.grace_s is not None:
            grace_s = min(self._config.eviction_max_pod_grace_s, grace_of(first.pod))
        worker = next(each for each in self._workers() if each.identity.uid == first.pod.metadata.uid)
        available = self.state.available[threshold.signal]
        worker.evict(ranking.eviction(first, threshold, available, grace_s=grace_s))
        deadline = self._clock.monotonic() + grace_s + STOP_TIMEOUT_S
        while worker.is_running and self._clock.monotonic() < deadline:
            await self._clock.sleep(0.1)

    async def _purge_deleted_volume(self, disk: Path) -> bool:
        """Delete the oldest data of a deleted volume on a disk; return whether there was any."""
        driver = self._drivers.get(DRIVER)
        if driver is None:
            return False
        method, request = "/localvolumes.v1.DeletedVolumes/FreeDisk", csi.FreeDiskRequest(path=str(disk))
        try:
            answer = await driver.channel.call(method, request, csi.PurgeResponse, timeout_s=PURGE_TIMEOUT_S)
        except PluginError as error:
            log.warning("cannot purge deleted volumes", error=error.message)
            return False
        return answer.volumes > 0

    async def _measure(self, signal: str) -> list[PodUse]:
        """Return the running pods that may be evicted, with their usage of a scarce resource."""
        pods = {
            worker.identity.uid: worker.pod
            for worker in self._workers()
            if worker.pod is not None and worker.is_running and not worker.failed and not worker.is_static
        }
        if signal == PROCESSES:
            return [PodUse(pod, await asyncio.to_thread(self._processes, pod)) for pod in pods.values()]
        used = dict.fromkeys(pods, 0)
        try:
            if signal == MEMORY:
                for each in await self._runtime.container_use():
                    if each.pod_uid in used:
                        used[each.pod_uid] += each.reading.memory_bytes
            else:
                layers = await self._storage.layers()
                for uid, pod in pods.items():
                    used[uid] = (await self._storage.measure(pod, layers.get(uid, {}))).total
        except (RuntimeFailedError, OSError, QuantityError) as error:
            log.warning("cannot measure pods", error=str(error))
        return [PodUse(pod, used[uid]) for uid, pod in pods.items()]

    def _processes(self, pod: Pod) -> int:
        cgroups = Cgroups(self._config.cgroup_root)
        return cgroups.processes(cgroups.parent_of(pod.metadata.uid, qos_class(pod)))
