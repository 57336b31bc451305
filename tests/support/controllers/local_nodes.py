"""Nodes without pods, whose real driver for local volumes the controllers call through the node agent's forwarder."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from datetime import UTC, datetime
from pathlib import Path

import csi
from steersman.client import Api
from steersman.core.v1 import Node, PersistentVolume
from steersman.rules.volumes.local_volumes import DRIVER, TOPOLOGY
from steersman.rules.volumes.persistent_volumes import SELECTED_NODE
from steersman.server.grpc_server import GrpcServer
from steersman.server.pki import write_identity
from steersman.server.tls import TLSFiles
from steersman.storage.v1 import CSINode

from nodeagent.paths import NodePaths
from nodeagent.plugins.csi_drivers import CSIDrivers
from nodeagent.rpc.csi import handlers
from tests.controllers.persistent_volume.objects import claim
from tests.support.apiserver.server import Served
from tests.support.controllers.volumes import is_claim
from tests.support.eventually import eventually
from tests.support.local_volumes import Driver, mounted


@asynccontextmanager
async def local_node(served: Served, api: Api, driver: Driver) -> AsyncIterator[None]:
    """Add a ready node with a running driver. The driver has no volumes afterwards."""
    name = driver.node
    identity = write_identity(
        served.folder, f"node-{name}", served.authority, f"system:node:{name}", hosts=[name], now=datetime.now(UTC)
    )
    drivers = CSIDrivers(NodePaths(driver.folder))
    await drivers.register(DRIVER, driver.socket, ["1.0.0"])
    server = GrpcServer(handlers(drivers), services=[])
    port = server.listen("127.0.0.1:0", TLSFiles.of(identity, served.ca))
    await server.start()
    try:
        node = await api.nodes.create(Node(metadata={"name": name, "labels": {TOPOLOGY: name}}))

        def report(found: Node) -> None:
            del found.status.conditions[:]
            found.status.conditions.add(type="Ready", status="True")
            found.status.addresses.add(type="InternalIP", address="127.0.0.1")
            found.status.daemon_endpoints.kubelet_endpoint.port = port

        await api.nodes.modify(node.metadata.name, report, status=True)
        registered = CSINode(metadata={"name": name})
        registered.spec.drivers.add(name=DRIVER, node_id=name, topology_keys=[TOPOLOGY])
        await api.csinodes.create(registered)
        yield
    finally:
        await asyncio.shield(server.stop(0))
        await drivers.close()
        for entry in driver.call("Controller", "ListVolumes").entries:
            driver.call("Controller", "DeleteVolume", volume_id=entry.volume.volume_id)
        driver.call("DeletedVolumes", "Purge")


async def bound_volume(api: Api, name: str) -> PersistentVolume:
    """Wait until a claim is bound, and return its volume."""
    await eventually(lambda: is_claim(api, name, "Bound"), 30)
    return await api.persistentvolumes.get((await api.persistentvolumeclaims.get(name)).spec.volume_name)


async def new_volume(api: Api, name: str, node: str, size: str = "20Mi") -> PersistentVolume:
    """Create a claim of the class `local` for a node, and return its volume."""
    wanted = claim(name, storage_class="local", size=size)
    wanted.metadata.annotations[SELECTED_NODE] = node
    await api.persistentvolumeclaims.create(wanted)
    return await bound_volume(api, name)


@contextmanager
def staged(driver: Driver, volume: PersistentVolume | csi.Volume) -> Iterator[Path]:
    """Mount a volume, and yield its directory."""
    is_object = isinstance(volume, PersistentVolume)
    handle = volume.spec.persistent_volume_source.csi.volume_handle if is_object else volume.volume_id
    path = driver.folder / "staging" / handle
    driver.call("Node", "NodeStageVolume", volume_id=handle, staging_target_path=str(path), volume_capability=mounted())
    try:
        yield path
    finally:
        driver.call("Node", "NodeUnstageVolume", volume_id=handle, staging_target_path=str(path))
