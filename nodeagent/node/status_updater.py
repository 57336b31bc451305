"""The Node object: registration and status updates."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from decimal import Decimal

import structlog
from steersman._base.retry import Backoff
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.informer import Informer
from steersman.core.v1.node_pb2 import ContainerImage, Node, NodeAddress, NodeStatus
from steersman.errors import AlreadyExists, ApiError, Conflict, NotFound
from steersman.rules.tolerations import UNINITIALIZED

from nodeagent.config import AgentConfig
from nodeagent.cri.images import ImageService
from nodeagent.cri.runtime import RuntimeService
from nodeagent.errors import RuntimeFailedError
from nodeagent.eviction.pressure import Pressure
from nodeagent.node import capacity, conditions
from nodeagent.node.conditions import NodeState
from nodeagent.node.runtime_monitor import RuntimeMonitor

log = structlog.get_logger(__name__)

IMAGES_MAX = 50
NETWORK_POLL_S = 0.1
PROXY_POLL_S = 2.0

HOSTNAME_LABEL = "kubernetes.io/hostname"
OS_LABEL = "kubernetes.io/os"
ARCH_LABEL = "kubernetes.io/arch"


def _version(node: Node) -> int:
    text = node.metadata.resource_version
    return int(text) if text.isdigit() else 0


class NodeStatusUpdater:
    """Registers this machine's Node object and updates its status.

    Attributes:
        network_ready: set while pods can get a network.
        node: the object as last written or seen; None before the registration.
        shuts_down: returns whether the machine is shutting down.
        devices: returns the number of all and of the healthy devices by resource.
    """

    def __init__(
        self,
        api: Api,
        config: AgentConfig,
        runtime: RuntimeService,
        images: ImageService,
        informer: Informer[Node],
        clock: Clock,
        pressure: Callable[[], Pressure],
    ) -> None:
        self._api = api
        self._pressure = pressure
        self._config = config
        self._images = images
        self._informer = informer
        self._clock = clock
        self._capacity = capacity.measure(config.root, config.max_pods)
        self._monitor = RuntimeMonitor(runtime, config, clock)
        self._wake = asyncio.Event()
        self.shuts_down: Callable[[], bool] = lambda: False
        self.devices: Callable[[], Mapping[str, tuple[int, int]]] = dict
        self._reported_at = float("-inf")
        self.network_ready = self._monitor.network_ready
        self.registered = asyncio.Event()
        self.node: Node | None = None
        self._volumes_in_use: list[str] = []

    @property
    def volumes_in_use(self) -> list[str]:
        """Return the names of the volumes that controllers must not detach."""
        return self._volumes_in_use

    @volumes_in_use.setter
    def volumes_in_use(self, names: list[str]) -> None:
        if names != self._volumes_in_use:
            self._volumes_in_use = names
            self._wake.set()

    def set_pod_mtu(self, mtu: int) -> None:
        """Configure the MTU of new pods."""
        self._monitor.mtu = mtu
        self._wake.set()

    def wake(self) -> None:
        """Check the state of the node at once."""
        self._wake.set()

    @property
    def memory_bytes(self) -> int:
        """Return the memory of the machine."""
        return self._capacity.memory_bytes

    def allocatable(self) -> Mapping[str, Decimal]:
        """Return the allocatable resources, in base units."""
        return capacity.base_units(self._capacity.allocatable(self._config.reserved))

    def labels(self) -> dict[str, str]:
        """Labels that the Node object must have."""
        return {
            HOSTNAME_LABEL: self._config.node_name,
            OS_LABEL: "linux",
            ARCH_LABEL: capacity.architecture(),
            **self._config.labels,
        }

    async def register(self) -> Node:
        """Create the Node object or adopt the existing one; retry until the apiserver accepts it."""
        backoff = Backoff(base_s=0.1, limit_s=7.0)
        while True:
            try:
                self.node = await self._register_once()
            except (Conflict, NotFound, AlreadyExists):
                await self._clock.sleep(backoff.next_s())
            except ApiError as error:
                log.warning("cannot register node", error=error.message)
                await self._clock.sleep(backoff.next_s())
            else:
                self.registered.set()
                log.info("node registered", node=self._config.node_name)
                return self.node

    async def _register_once(self) -> Node:
        try:
            node = await self._api.nodes.get(self._config.node_name)
        except NotFound:
            node = Node()
            node.metadata.name = self._config.node_name
            node.metadata.labels.update(self.labels())
            if self._config.has_cloud:
                node.spec.taints.add(key=UNINITIALIZED, value="true", effect="NoSchedule")
            node.status.CopyFrom(await self._status(Node()))
            created = await self._api.nodes.create(node)
            if not created.status.conditions:
                # Write the status separately, because the apiserver may drop it on creation.
                created.status.CopyFrom(node.status)
                return await self._api.nodes.update_status(created)
            return created
        missing = {name: value for name, value in self.labels().items() if node.metadata.labels.get(name) != value}
        if missing:
            node.metadata.labels.update(missing)
            node = await self._api.nodes.update(node)
        return node

    async def run_alone(self) -> None:
        """Keep the pod network of a node without an apiserver configured, until cancelled."""
        while True:
            self._monitor.configure_network(self._config.pod_cidrs)
            state = await self._monitor.observe(self._config.pod_cidrs)
            is_settled = state.network_problem == "" or not self._config.pod_cidrs
            await self._clock.sleep(self._config.status_update_s if is_settled else NETWORK_POLL_S)

    async def report_stopped(self, timeout_s: float) -> bool:
        """Report the node as not ready because this agent stops, so that its silence is not taken for a failure.

        Return whether the apiserver has the report.
        """
        if self.node is None:
            return False
        stopped = Node()
        stopped.CopyFrom(self.node)
        stopped.metadata.resource_version = ""
        before = list(stopped.status.conditions)
        del stopped.status.conditions[:]
        stopped.status.conditions.extend(conditions.stopped(before, self._clock.now()))
        try:
            async with asyncio.timeout(timeout_s):
                await self._api.nodes.update_status(stopped)
        except (ApiError, TimeoutError) as error:
            log.warning("cannot report that the node agent stops", error=str(error))
            return False
        return True

    async def run(self) -> None:
        """Update status and network configuration until cancelled."""
        self._informer.on_change(self._changed)
        async with asyncio.TaskGroup() as group:
            group.create_task(self._informer.run(), name="node of the apiserver")
            group.create_task(self._keep(), name="status of the node")

    def _changed(self, _old: Node | None, new: Node | None) -> None:
        if new is None:
            # Recreate a Node object that was deleted while the machine is alive.
            self.node = None
        else:
            self._saw(new)
        self._wake.set()

    def _saw(self, node: Node) -> None:
        """Remember the newest version of the Node; a write's response may arrive after the event of a later version."""
        if self.node is None or self.node.metadata.uid != node.metadata.uid or _version(node) >= _version(self.node):
            self.node = node

    async def _keep(self) -> None:
        while True:
            self._wake.clear()
            wait_s = self._config.status_update_s
            try:
                self._monitor.configure_network(self.pod_cidrs())
                if not await self._report():
                    # The runtime takes a moment to read its network configuration.
                    wait_s = min(wait_s, PROXY_POLL_S if self._monitor.has_proxy_problems else NETWORK_POLL_S)
            except (Conflict, AlreadyExists):
                wait_s = 0.1
            except NotFound:
                await self.register()
            except (ApiError, OSError) as error:
                log.warning("cannot update node status", error=str(error))
                wait_s = min(wait_s, 1.0)
            timer = asyncio.create_task(self._clock.sleep(wait_s))
            waiter = asyncio.create_task(self._wake.wait())
            try:
                await asyncio.wait((timer, waiter), return_when=asyncio.FIRST_COMPLETED)
            finally:
                timer.cancel()
                waiter.cancel()

    def pod_cidrs(self) -> list[str]:
        """Return the pod CIDRs of this node."""
        if self.node is None:
            return []
        return list(self.node.spec.pod_cidrs) or ([self.node.spec.pod_cidr] if self.node.spec.pod_cidr else [])

    async def _status(self, node: Node) -> NodeStatus:
        """Return the current status."""
        config = self._config
        runtime = await self._monitor.observe(self.pod_cidrs())
        status = NodeStatus()
        status.CopyFrom(node.status)
        before = list(node.status.conditions)
        problem = "the machine is shutting down" if self.shuts_down() else runtime.problem
        state = NodeState(self._pressure(), problem, runtime.network_problem)
        del status.conditions[:]
        status.conditions.extend(conditions.conditions(state, before, self._clock.now()))
        # An administrator offers an extended resource by adding it to the capacity.
        offered = {name: amount.value for name, amount in status.capacity.items() if "/" in name}
        for name in [name for name in status.allocatable if name not in status.capacity]:
            del status.allocatable[name]
        for target, values in (
            (status.allocatable, offered),
            (status.capacity, self._capacity.quantities()),
            (status.allocatable, self._capacity.allocatable(config.reserved)),
        ):
            for resource, value in values.items():
                target[resource] = value
        for resource, (count, healthy) in self.devices().items():
            status.capacity[resource], status.allocatable[resource] = str(count), str(healthy)
        own = [NodeAddress(type="InternalIP", address=ip) for ip in config.node_ips]
        own.append(NodeAddress(type="Hostname", address=config.node_name))
        # The cloud-controller-manager writes addresses of other types.
        others = [each for each in node.status.addresses if each.type not in ("InternalIP", "Hostname")]
        del status.addresses[:]
        status.addresses.extend([*own, *others])
        status.volumes_in_use[:] = self._volumes_in_use
        status.daemon_endpoints.kubelet_endpoint.port = config.port
        if runtime.version:
            status.node_info.CopyFrom(capacity.system_info(runtime.name, runtime.version))
            del status.images[:]
            try:
                for image in (await self._images.every())[:IMAGES_MAX]:
                    status.images.append(ContainerImage(names=image.names, size_bytes=image.size_bytes))
            except RuntimeFailedError as error:
                log.debug("cannot list images", error=error.message)
        return status

    async def _report(self) -> bool:
        """Write the status if it changed or is due; return whether the network is ready."""
        node = self.node or await self.register()
        status = await self._status(node)
        due = self._clock.monotonic() - self._reported_at >= self._config.status_report_s
        if due or self._differs(node.status, status):
            fresh = Node()
            fresh.CopyFrom(node)
            fresh.status.CopyFrom(status)
            try:
                self._saw(await self._api.nodes.update_status(fresh))
            except Conflict:
                # The informer's copy may be older than the last write of this agent.
                latest = await self._api.nodes.get(self._config.node_name)
                latest.status.CopyFrom(await self._status(latest))
                self._saw(await self._api.nodes.update_status(latest))
            self._reported_at = self._clock.monotonic()
        return self.network_ready.is_set() or not self.pod_cidrs()

    @staticmethod
    def _differs(one: NodeStatus, other: NodeStatus) -> bool:
        if conditions.differ(one.conditions, other.conditions):
            return True
        left, right = NodeStatus(), NodeStatus()
        left.CopyFrom(one)
        right.CopyFrom(other)
        for each in (left, right):
            del each.conditions[:]
        return left != right
