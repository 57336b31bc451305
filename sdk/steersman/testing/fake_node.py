"""A simulated node: it has a Node object, renews its Lease, and reports pods as running."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Self

from steersman import errors
from steersman.client import Api
from steersman.clock import Clock, to_timestamp
from steersman.controller.controller import Controller
from steersman.controller.informer import Informer, Key, key_of
from steersman.core.v1 import Node, Pod
from steersman.quantity import canonical
from steersman.rules.conditions import FINISHED, set_condition
from steersman.rules.nodes.heartbeats import INTERVAL_MAX_S
from steersman.server.tls import TLSFiles
from steersman.streams.duplex import Duplex
from steersman.streams.heartbeats import HeartbeatStream
from steersman.testing import _node_agent
from steersman.testing._node_agent import (
    confirm_deletion,
    keep_lease,
    open_silent_stream,
    renew_lease,
    start_pod,
)
from steersman.testing.usage_server import UsageOf, UsageServer

# Releases have published these names here.
CAPACITY = _node_agent.CAPACITY
LEASES = _node_agent.LEASES
LEASE_S = _node_agent.LEASE_S
RENEW_S = _node_agent.RENEW_S
POD_CONDITIONS = _node_agent.POD_CONDITIONS


class FakeNode:
    """A node that reports pods as running as soon as they are bound, and confirms deletions.

    The node writes a pod's status once. Afterwards the test can change it with `api.pods.update_status`, for instance
    to make the pod fail. `stop` simulates a power failure of the node, and `resume` its return.

    Attributes:
        name: its name.
    """

    def __init__(
        self,
        api: Api,
        admin: Api,
        name: str,
        clock: Clock,
        capacity: Mapping[str, str],
        addresses: Iterator[str],
        identity: Callable[[], TLSFiles],
    ) -> None:
        """Create a node, which `async with` registers.

        Args:
            api: client of the node itself.
            admin: client of the administrator.
            name: its name.
            clock: the clock.
            capacity: changes to the default capacity.
            addresses: addresses for its pods.
            identity: returns the certificate of its server.
        """
        self._api = api
        self._admin = admin
        self.name = name
        self._clock = clock
        self._capacity = {**CAPACITY, **capacity}
        self._pods: Informer[Pod] = Informer(api.pods, field_selector=f"spec.nodeName={name}", clock=clock)
        self._controller: Controller[Key] = Controller(f"fake {name}", self._reconcile, clock=clock)
        self._tasks: list[asyncio.Task[None]] = []
        self._addresses = addresses
        self._identity = identity
        self._usage: UsageServer | None = None
        self._silent: Duplex | None = None

    async def __aenter__(self) -> Self:
        """Register the node and wait until it is ready for pods.

        Raises:
            AlreadyExists: a node with this name exists, running or stopped.
        """
        try:
            await self._begin()
        except BaseException:
            await self._end()
            raise
        return self

    def _report(self, node: Node) -> None:
        """Set the status of a node that is ready."""
        for fields in (node.status.capacity, node.status.allocatable):
            for resource, quantity in self._capacity.items():
                fields[resource] = canonical(quantity)
        now = to_timestamp(self._clock.now(), whole_seconds=True)
        node.status.conditions.add(
            type="Ready", status="True", reason="FakeNode", last_heartbeat_time=now, last_transition_time=now
        )

    async def _begin(self) -> None:
        node = Node()
        node.metadata.name = self.name
        node.metadata.labels["kubernetes.io/hostname"] = self.name
        await self._api.nodes.create(node)
        # Controllers may have changed the node already.
        await self._api.nodes.modify(self.name, self._report, status=True)
        # New nodes have a taint that a controller removes. Remove it here, because the controllers may not run.
        await self._admin.nodes.modify(self.name, lambda node: node.spec.ClearField("taints"))
        await self._work()

    async def resume(self) -> None:
        """Return after `stop`, as after a gap in the network: the pods that still exist are ready again. Idempotent."""
        if self._tasks:
            return
        if self._silent is not None:
            self._silent.close()
        self._pods = Informer(self._api.pods, field_selector=f"spec.nodeName={self.name}", clock=self._clock)
        self._controller = Controller(f"fake {self.name}", self._reconcile, clock=self._clock)
        await self._work()

        def report(node: Node) -> None:
            node.status.ClearField("conditions")
            self._report(node)

        def report_ready(pod: Pod) -> None:
            if any(each.type == "Ready" and each.reason == "NodeNotReady" for each in pod.status.conditions):
                set_condition(pod.status, "Ready", "True", "", "", self._clock.now())

        await self._api.nodes.modify(self.name, report, status=True)
        for pod in self._running_pods():
            with suppress(errors.NotFound):
                await self._api.pods.modify(
                    pod.metadata.name, report_ready, namespace=pod.metadata.namespace, status=True
                )

    async def _work(self) -> None:
        self._pods.on_change(lambda old, new: self._controller.enqueue(key_of(new if new is not None else old)))
        await renew_lease(self._api, self.name, self._clock)
        # Seldom, to save time when hours of virtual time pass.
        heartbeats = HeartbeatStream(self._api, self.name, self._clock, interval_s=INTERVAL_MAX_S)
        lease = keep_lease(self._api, self.name, self._clock)
        for work in (self._pods.run(), self._controller.run(), lease, heartbeats.run()):
            self._tasks.append(asyncio.create_task(work))
        await self._pods.synced()

    async def __aexit__(self, *_: object) -> None:
        if self._silent is not None:
            self._silent.close()
        await self._end()

    async def stop(self) -> None:
        """Stop heartbeats and status updates, as after a power failure. Idempotent."""
        if self._tasks:
            self._silent = await open_silent_stream(self._api, self.name, self._clock)
        await self._end()

    async def _end(self) -> None:
        tasks, self._tasks = self._tasks, []
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        if self._usage is not None:
            await self._usage.stop()

    async def report_usage(self, usage_of: UsageOf) -> None:
        """Report the usage of containers, for autoscalers and `steer top`.

        Args:
            usage_of: returns the usage from a pod and the name of one of its containers, such as {"cpu": "250m"}.
        """
        if self._usage is not None:
            self._usage.usage_of = usage_of
            return
        self._usage = UsageServer(self._running_pods, usage_of, self._clock, self._identity())
        await self._usage.start()
        port = self._usage.port

        def change(node: Node) -> None:
            node.status.addresses.add(type="InternalIP", address="127.0.0.1")
            node.status.daemon_endpoints.kubelet_endpoint.port = port

        await self._api.nodes.modify(self.name, change, status=True)

    def _running_pods(self) -> list[Pod]:
        return [pod for pod in self._pods.list() if pod.status.phase == "Running"]

    async def _reconcile(self, key: Key) -> None:
        """Report a new pod as running, or confirm a deletion."""
        pod = self._pods.get(key)
        if pod is None:
            return
        if pod.metadata.HasField("deletion_timestamp"):
            await confirm_deletion(self._api, pod)
        elif not pod.status.HasField("start_time") and pod.status.phase not in FINISHED:
            pod.metadata.resource_version = ""
            start_pod(pod, next(self._addresses), self._clock.now())
            with suppress(errors.NotFound):
                await self._api.pods.update_status(pod)
