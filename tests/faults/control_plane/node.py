"""A simulated node, which remembers the pods that it has started, stopped and wiped.

Heartbeats, the Lease, the fence and the writer of statuses are the node agent's own. Pod workers, containers and the
watchdog's process are models.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from unittest import mock

from steersman import errors
from steersman.client import connect
from steersman.clock import current_clock
from steersman.config import Context
from steersman.controller.informer import Informer, Key
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.pod_pb2 import Pod, PodStatus
from steersman.rules.conditions import FINISHED, is_ready, is_terminating, set_condition
from steersman.streams.heartbeats import HeartbeatStream
from steersman.testing.fake_node import CAPACITY, POD_CONDITIONS

from nodeagent.config import AgentConfig
from nodeagent.fence import watchdog
from nodeagent.fence.fence import Fence, is_wanted
from nodeagent.metrics import Metrics
from nodeagent.node.heartbeat import LeaseRenewer
from nodeagent.workers.status_writer import StatusWriter
from tests.faults.control_plane.processes import Machine

START_S, STOP_S = 0.4, 0.2
# Reasons for which a container stops.
DELETED, FENCED, POWER_CUT, FINISHED_WORK = "deleted", "fenced", "power cut", "finished"


@dataclass(eq=False)
class LocalPod:
    """A pod's container and directories on its node. It also stands for the pod's cgroup."""

    pod: Pod
    address: str
    is_running: bool = False
    has_succeeded: bool = False
    is_wiped: bool = False

    def exists(self) -> bool:
        return not self.is_wiped


class SimulatedNode:
    """The state of a node that outlives its agent.

    Attributes:
        pods: the pods that have directories here, by uid.
        on_event: called with the node, the pod, and "started", "wiped" or the reason of a stop.
    """

    def __init__(self, machine: Machine, context: Context, folder: Path) -> None:
        self.machine, self.name, self.context, self.folder = machine, machine.name, context, folder
        self.pods: dict[str, LocalPod] = {}
        self.on_event: Callable[[SimulatedNode, Pod, str], None] = lambda *_: None
        self.watched: watchdog.Watched | None = None
        self.agent: _Agent | None = None
        self.is_work_done = False
        self._hosts = itertools.count(1)
        machine.programs["nodeagent"] = lambda: _Agent(self).run()
        machine.on_power_cut = self._lose_power
        machine.on_resume = self._run_watchdog

    def running(self) -> list[Pod]:
        """Return the pods whose containers get CPU time."""
        return [each.pod for each in self.pods.values() if each.is_running and self.machine.is_up]

    def create(self, pod: Pod) -> LocalPod:
        if pod.metadata.uid not in self.pods:
            self.pods[pod.metadata.uid] = LocalPod(pod, f"10.244.{self.name[1:]}.{next(self._hosts) % 250 + 1}")
        return self.pods[pod.metadata.uid]

    def start(self, local: LocalPod) -> None:
        local.is_running = True
        self.on_event(self, local.pod, "started")

    def stop(self, local: LocalPod, reason: str) -> None:
        if local.is_running:
            local.is_running = False
            self.on_event(self, local.pod, reason)
            self._wake(local)

    def wipe(self, local: LocalPod) -> None:
        local.is_wiped = True
        del self.pods[local.pod.metadata.uid]
        self.on_event(self, local.pod, "wiped")

    def finish_work(self) -> None:
        """Let the pods of Jobs succeed from now on."""
        self.is_work_done = True
        for local in self.pods.values():
            self._wake(local)

    def _wake(self, local: LocalPod) -> None:
        if process := self.machine.processes.get("nodeagent"):
            process.receive(lambda: self.agent.wake(local.pod.metadata.uid))

    def _lose_power(self) -> None:
        self.watched = None
        for local in self.pods.values():
            self.stop(local, POWER_CUT)

    def watch(self, watched: watchdog.Watched) -> None:
        """Write the watchdog's files."""
        if watched.pods and watched != self.watched:
            self.machine.simulation.at(watched.deadline_s, self._run_watchdog)
        self.watched = watched

    def _run_watchdog(self) -> None:
        simulation, watched = self.machine.simulation, self.watched
        if self.machine.is_up and watched is not None and simulation.now >= watched.deadline_s:
            for local in watched.pods:
                self.stop(local, FENCED)


class _Fence(Fence):
    """The fence, with the watchdog's files in memory."""

    def __init__(self, node: SimulatedNode, **parts) -> None:
        self._node = node
        with mock.patch.object(watchdog, "read", lambda _: node.watched):
            super().__init__(node.folder, current_clock(), cgroup_of=node.create, **parts)

    def _watch(self, pods) -> None:
        self._pods = pods
        self._node.watch(watchdog.Watched(self._deadline_s(), sorted(pods, key=lambda each: each.address)))


class _Agent:
    """One process of the node agent."""

    def __init__(self, node: SimulatedNode) -> None:
        self.node, node.agent = node, self

    async def run(self) -> None:
        name, clock = self.node.name, current_clock()
        self.api, self.metrics = connect(self.node.context), Metrics()
        self.workers: dict[str, _Worker] = {}
        self.heartbeats = HeartbeatStream(self.api, name, clock)
        self.fence = _Fence(
            self.node,
            silent_s=self.heartbeats.silent_s,
            workers=self.workers.values,
            is_wanted=partial(is_wanted, self.api),
        )
        pods = Informer(self.api.pods, field_selector=f"spec.nodeName={name}")
        pods.on_change(self._pod_changed)
        async with asyncio.TaskGroup() as self._group:
            for work in (pods.run(), self._remove_unknown(pods), self.fence.run()):
                self._group.create_task(work)
            registered = await self._register()
            config = AgentConfig(name, [], "", Path(), Path(), Path())
            lease = LeaseRenewer(self.api, config, clock, self.metrics)
            for work in (self.heartbeats.run(), lease.run(registered), self._report_ready()):
                self._group.create_task(work)

    async def _register(self) -> Node:
        name = self.node.name
        while True:
            with suppress(errors.ApiError):
                with suppress(errors.NotFound):
                    return await self.api.nodes.get(name)
                return await self.api.nodes.create(
                    Node(metadata={"name": name, "labels": {"kubernetes.io/hostname": name}})
                )
            await asyncio.sleep(1)

    async def _report_ready(self) -> None:
        nodes, changed = Informer(self.api.nodes, field_selector=f"metadata.name={self.node.name}"), asyncio.Event()
        nodes.on_change(lambda *_: changed.set())
        self._group.create_task(nodes.run())
        while True:
            await changed.wait()
            changed.clear()
            node, now = nodes.get(Key("", self.node.name)), current_clock().now()
            if is_ready(node):
                continue
            node.status.capacity.update(CAPACITY)
            node.status.allocatable.update(CAPACITY)
            del node.status.conditions[:]
            set_condition(node.status, "Ready", "True", "KubeletReady", "", now)
            node.status.conditions[0].last_heartbeat_time.FromDatetime(now)
            node.metadata.resource_version = ""
            try:
                await self.api.nodes.update_status(node)
            except errors.ApiError:
                await asyncio.sleep(1)
                changed.set()

    def wake(self, uid: str) -> None:
        if uid in self.workers:
            self.workers[uid].wake()

    def _pod_changed(self, old: Pod | None, new: Pod | None) -> None:
        is_replaced = old is not None and (new is None or new.metadata.uid != old.metadata.uid)
        if is_replaced and old.metadata.uid in self.workers:
            self.workers[old.metadata.uid].vanish()
        if new is not None:
            self._worker(new).update(new)

    def _worker(self, pod: Pod) -> _Worker:
        uid = pod.metadata.uid
        if uid not in self.workers:
            self.workers[uid] = _Worker(self, pod)
            self._group.create_task(self.workers[uid].run())
        return self.workers[uid]

    async def _remove_unknown(self, pods: Informer) -> None:
        await pods.synced()
        for uid, local in list(self.node.pods.items()):
            if uid not in self.workers:
                self._worker(local.pod).vanish()


class _Worker:
    """A model of the node agent's `PodWorker`, for pods with one container."""

    def __init__(self, agent: _Agent, pod: Pod) -> None:
        self.pod = pod
        self._agent, self._node = agent, agent.node
        self._local = self._node.create(pod)
        self._writer = StatusWriter(agent.api, current_clock(), agent.metrics)
        self._changed = asyncio.Event()
        self._is_gone = self._is_starting = False
        self._verdict = None

    @property
    def is_running(self) -> bool:
        return self._local.is_running or self._is_starting

    def wake(self) -> None:
        self._changed.set()

    def update(self, pod: Pod) -> None:
        if self.pod is not None:
            self.pod = self._writer.saw(pod)
            self.wake()

    def vanish(self) -> None:
        self._is_gone = self._writer.gone = True
        self.wake()

    def evict(self, verdict) -> None:
        self._verdict = verdict
        self.wake()

    async def run(self) -> None:
        while not (self._is_gone or self._writer.gone or is_terminating(self.pod)):
            self._changed.clear()
            await self._sync()
            await self._changed.wait()
        await asyncio.sleep(STOP_S)
        self._node.stop(self._local, DELETED)
        if not self._is_gone:
            self._report("Succeeded" if self._local.has_succeeded else "Failed")
            await self._writer.flush()
        self._writer.close()
        self._node.wipe(self._local)
        metadata = self.pod.metadata
        self.pod = None
        while not self._is_gone:
            try:
                await self._agent.api.pods.delete(
                    metadata.name, namespace=metadata.namespace, uid=metadata.uid, grace_period_s=0
                )
            except (errors.NotFound, errors.Conflict):
                break
            except errors.ApiError:
                await asyncio.sleep(1)

    async def _sync(self) -> None:
        local = self._local
        if self.pod.status.phase in FINISHED:
            self._node.stop(local, FINISHED_WORK if local.has_succeeded else DELETED)
            return
        if self._verdict is not None:
            self._node.stop(local, FENCED)
            self._report("Failed")
            return
        if not local.is_running and not local.has_succeeded and self._agent.fence.permits(self.pod):
            self._is_starting = True
            await asyncio.sleep(START_S)
            self._is_starting = False
            self._node.start(local)
        if local.is_running and self._node.is_work_done and self.pod.spec.restart_policy != "Always":
            local.has_succeeded = True
            self._node.stop(local, FINISHED_WORK)
        self._report("Succeeded" if local.has_succeeded else "Running")

    def _report(self, phase: str) -> None:
        self.pod = self._writer.saw(self.pod)
        status, now = PodStatus(), current_clock().now()
        status.CopyFrom(self.pod.status)
        status.phase, status.pod_ip = phase, self._local.address
        if not status.pod_ips:
            status.pod_ips.add(ip=self._local.address)
            status.start_time.FromSeconds(int(now.timestamp()))
        for name in POD_CONDITIONS:
            set_condition(status, name, str(self._local.is_running), "", "", now)
        self._writer.publish(status)
