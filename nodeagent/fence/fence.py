"""The fence of the agent: stops pods that asked for it when no heartbeat was confirmed for too long."""

from __future__ import annotations

import asyncio
import contextlib
import fcntl
import subprocess
import sys
from collections.abc import Awaitable, Callable, Iterable, Sequence
from pathlib import Path

import structlog
from steersman import errors
from steersman._base import atomic_file
from steersman.client import Api
from steersman.clock import Clock
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules.conditions import is_terminating
from steersman.rules.nodes.heartbeats import FENCE_S, INTERVAL_S, is_fenced, scaled

from nodeagent.fence import watchdog
from nodeagent.pod.status import Rejection
from nodeagent.workers.pod_worker import PodWorker

log = structlog.get_logger(__name__)

PERIOD_S = 0.5
READ_S = 3.0
REASON = "NodeLost"


class Fence:
    """Knows until when this node may run fenced pods.

    The deadline survives the agent: a new agent process goes on with the deadline of the last one.

    After a deadline has passed, the control plane may have started a pod elsewhere. Heartbeats can be confirmed again
    before the watch shows that, so such a pod is read from the apiserver before its containers start again.
    """

    def __init__(
        self,
        folder: Path,
        clock: Clock,
        *,
        silent_s: Callable[[], float],
        workers: Callable[[], Iterable[PodWorker]],
        cgroup_of: Callable[[Pod], Path],
        is_wanted: Callable[[Pod], Awaitable[bool]],
        interval_s: int = INTERVAL_S,
    ) -> None:
        """Create a fence.

        Args:
            folder: directory of the watchdog's files.
            clock: the clock.
            silent_s: returns the seconds since the last confirmed heartbeat was sent.
            workers: returns the workers of all pods.
            cgroup_of: returns the folder of a pod's cgroup.
            is_wanted: asks the apiserver whether a pod is still to run; see `is_wanted`.
            interval_s: interval of heartbeats.
        """
        self._fence_s = scaled(FENCE_S, interval_s)
        self._folder = folder
        self._clock = clock
        self._silent_s = silent_s
        self._workers = workers
        self._cgroup_of = cgroup_of
        self._is_wanted = is_wanted
        # Uids of the pods that have not been read since a deadline passed.
        self._unverified: set[str] = set()
        self._refused = False
        self._pods: set[Path] = set()
        self._watchdog: subprocess.Popen[bytes] | None = None
        folder.mkdir(parents=True, exist_ok=True)
        before = watchdog.read(folder)
        # Watched from the start: an agent that cannot reach an apiserver does not learn of its pods.
        self._inherited_pods = set(before.pods) if before else set()
        # Without pods, the last agent was stopped and has reported that. Its pods run on until this one has connected.
        self._inherited_s = watchdog.uptime_s() + self._fence_s
        if before and before.pods:
            # The last agent may have had a longer interval than the one that this agent announces.
            self._inherited_s = min(self._inherited_s, before.deadline_s)

    def _confirmed_until_s(self) -> float:
        return watchdog.uptime_s() - self._silent_s() + self._fence_s

    def _deadline_s(self) -> float:
        return max(self._inherited_s, self._confirmed_until_s())

    def permits(self, pod: Pod) -> bool:
        """Return whether containers of a pod may start now. If it is fenced, the watchdog watches it from now on."""
        if not is_fenced(pod):
            return True
        if pod.metadata.uid in self._unverified:
            return False
        if watchdog.uptime_s() >= self._confirmed_until_s():
            self._refused = True
            return False
        # Before the start: this process may hang right after it.
        self._watch({*self._pods, *self._inherited_pods, self._cgroup_of(pod)})
        return True

    async def run(self) -> None:
        """Move the deadline, and evict fenced pods when it passes, until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._verify(), name="verification of fenced pods")
            while True:
                self._check()
                await self._clock.sleep(PERIOD_S)

    async def _verify(self) -> None:
        """Let the pods start again that the apiserver still has, once heartbeats are confirmed."""
        while True:
            for worker in list(self._workers()) if self._unverified else []:
                pod = worker.pod
                if pod is None or pod.metadata.uid not in self._unverified:
                    continue
                if watchdog.uptime_s() < self._confirmed_until_s() and await self._is_wanted(pod):
                    self._unverified.discard(pod.metadata.uid)
                    worker.wake()
            await self._clock.sleep(PERIOD_S)

    def _check(self) -> None:
        fenced = [worker for worker in self._workers() if worker.pod is not None and is_fenced(worker.pod)]
        uids = {worker.pod.metadata.uid for worker in fenced if worker.pod is not None}
        self._unverified &= uids
        if watchdog.uptime_s() >= self._deadline_s():
            self._unverified = uids
            for worker in fenced:
                if worker.is_running:
                    text = f"The node lost the control plane for {self._fence_s:g} s; the pod may be running elsewhere"
                    worker.evict(Rejection(REASON, text, grace_s=0, disrupts=True))
        elif self._refused:
            self._refused = False
            for worker in fenced:
                worker.wake()
        known = {self._cgroup_of(worker.pod) for worker in fenced if worker.pod is not None}
        self._inherited_pods = {pod for pod in self._inherited_pods - known if pod.exists()}
        self._watch(known | self._inherited_pods)

    def _watch(self, pods: set[Path]) -> None:
        """Move the deadline, replace the watched pods, and start the watchdog if necessary."""
        if pods:
            watchdog.write_deadline(self._folder, self._deadline_s())
        if pods != self._pods:
            self._pods = pods
            write_pods(self._folder, sorted(pods))
        if pods:
            self._ensure_watchdog()

    def _ensure_watchdog(self) -> None:
        if self._watchdog is not None and self._watchdog.poll() is None:
            return
        # That of the last agent process may still run.
        with (self._folder / watchdog.LOCK).open("a") as lock, contextlib.suppress(BlockingIOError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            fcntl.flock(lock, fcntl.LOCK_UN)
            command = [sys.executable, "-I", "-S", watchdog.__file__, str(self._folder)]
            # It survives this process.
            self._watchdog = subprocess.Popen(
                command, start_new_session=True, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL
            )
            log.info("watchdog started", pods=len(self._pods))

    def disarm(self) -> None:
        """Let the pods run on without an agent, which the control plane knows of."""
        write_pods(self._folder, [])


async def is_wanted(api: Api, pod: Pod) -> bool:
    """Return whether a pod still exists and is not terminating; False if the apiserver does not say so."""
    try:
        async with asyncio.timeout(READ_S):
            current = await api.pods.get(pod.metadata.name, namespace=pod.metadata.namespace)
    except (errors.ApiError, TimeoutError):
        return False
    return current.metadata.uid == pod.metadata.uid and not is_terminating(current)


def write_pods(folder: Path, pods: Sequence[Path]) -> None:
    """Replace the watchdog's list of pods. It counts for this boot only, so it is not synced."""
    atomic_file.write(folder / watchdog.PODS, "".join(f"{pod}\n" for pod in pods), sync=False)
