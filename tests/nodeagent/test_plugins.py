"""Registration of CSI drivers, and the calls that the node agent forwards to them."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import csi
import grpc
import pytest
from steersman.clock import RealClock
from steersman.core.v1 import Node
from steersman.errors import NotFound
from steersman.rules.volumes.csi_volumes import WITH_SIDECARS
from steersman.server.grpc_server import GrpcServer
from steersman.storage.v1 import CSINode

from nodeagent.paths import NodePaths
from nodeagent.plugins.csi_drivers import CSIDrivers
from nodeagent.plugins.csi_node import CSINodePublisher
from nodeagent.plugins.registration import PluginWatcher
from nodeagent.rpc.csi import handlers
from tests.nodeagent.fake_api import MemoryApi
from tests.support.csi_driver import NAME, StubDriver
from tests.support.eventually import eventually


class NodeWithPlugins:
    """The parts of a node agent that know plugins."""

    def __init__(self, folder: Path) -> None:
        self.api: Any = MemoryApi()
        self.folder = folder / "plugins"
        self.drivers = CSIDrivers(NodePaths(folder))
        clock = RealClock()
        self.watcher = PluginWatcher(self.folder, {"CSIPlugin": self.drivers}, clock)
        self.publisher = CSINodePublisher(self.api, self.node, self.drivers, clock)

    def node(self) -> Node | None:
        return self.api.nodes.objects.get(("", "n1"))

    async def published(self) -> CSINode:
        try:
            return await self.api.csinodes.get("n1")
        except NotFound:
            return CSINode()

    async def until_published(self, *names: str) -> CSINode:
        async def reached() -> CSINode | None:
            found = await self.published()
            return found if found.metadata.uid and [each.name for each in found.spec.drivers] == [*names] else None

        return await eventually(reached)


@pytest.fixture
async def node(tmp_path: Path) -> AsyncIterator[NodeWithPlugins]:
    made = NodeWithPlugins(tmp_path)
    obj = Node()
    obj.metadata.name = "n1"
    await made.api.nodes.create(obj)
    tasks = [asyncio.create_task(made.watcher.run()), asyncio.create_task(made.publisher.run())]
    yield made
    for task in tasks:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task
    await made.drivers.close()


@pytest.fixture
async def driver(node: NodeWithPlugins) -> AsyncIterator[StubDriver]:
    made = StubDriver(node.folder)
    yield made
    await made.stop()


async def test_a_driver_is_published_until_its_socket_is_removed(node: NodeWithPlugins, driver: StubDriver) -> None:
    await driver.start()
    published = await node.until_published(NAME)
    [entry] = published.spec.drivers
    assert (entry.node_id, entry.allocatable.count) == ("node-7", 12)
    assert list(entry.topology_keys) == ["topology.example.com/rack"]
    assert published.metadata.owner_references[0].kind == "Node"
    assert (await node.api.nodes.get("n1")).metadata.labels["topology.example.com/rack"] == "r1"
    await eventually(lambda: [each.plugin_registered for each in driver.statuses] == [True])

    await driver.stop()
    await node.until_published()
    assert node.drivers.get(NAME) is None


async def test_a_restarted_driver_is_asked_again(node: NodeWithPlugins, driver: StubDriver) -> None:
    await driver.start()
    await node.until_published(NAME)
    await driver.stop()
    driver.node_id, driver.volumes_max = "node-8", 0
    await driver.start()

    async def renewed() -> bool:
        drivers = (await node.published()).spec.drivers
        return [(each.node_id, each.HasField("allocatable")) for each in drivers] == [("node-8", False)]

    await eventually(renewed)


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"versions": ["0.3.0"]}, "only 1.x"),
        ({"named": "other.example.com"}, "calls itself 'other.example.com'"),
        ({"node_id": ""}, "nodeID"),
        ({"node_id": "n" * 300}, "nodeID"),
        ({"topology": {"not a key": "r1"}}, "topology"),
        ({"topology": {"rack": "not a value"}}, "topology"),
        ({"kind": "DevicePlugin"}, "must be one of CSIPlugin"),
    ],
)
async def test_a_driver_with_invalid_answers_is_told_why(
    node: NodeWithPlugins, driver: StubDriver, changes: dict[str, Any], message: str
) -> None:
    for name, value in changes.items():
        setattr(driver, name, value)
    await driver.start()
    await eventually(lambda: driver.statuses)
    assert not driver.statuses[0].plugin_registered
    assert message in driver.statuses[0].error
    assert node.drivers.every() == []


async def test_a_topology_that_contradicts_the_node_is_not_published(node: NodeWithPlugins, driver: StubDriver) -> None:
    obj = await node.api.nodes.get("n1")
    obj.metadata.labels["topology.example.com/rack"] = "r2"
    await node.api.nodes.update(obj)
    await driver.start()
    other = StubDriver(node.folder, "other.example.com")
    other.topology = {}
    await other.start()
    try:
        await node.until_published("other.example.com")
        assert (await node.api.nodes.get("n1")).metadata.labels["topology.example.com/rack"] == "r2"
    finally:
        await other.stop()


async def test_a_driver_that_hangs_does_not_delay_others(node: NodeWithPlugins, driver: StubDriver) -> None:
    driver.hangs.add("GetInfo")
    await driver.start()
    await eventually(lambda: driver.calls)
    other = StubDriver(node.folder, "other.example.com")
    await other.start()
    try:
        await node.until_published("other.example.com")
    finally:
        await other.stop()


async def test_calls_are_forwarded_to_the_named_driver(
    node: NodeWithPlugins, driver: StubDriver, tmp_path: Path
) -> None:
    await driver.start()
    await node.until_published(NAME)
    server = GrpcServer(handlers(node.drivers), services=[])
    server.listen(f"unix:{tmp_path / 'agent.sock'}", None)
    await server.start()
    async with grpc.aio.insecure_channel(f"unix:{tmp_path / 'agent.sock'}") as channel:
        create = channel.unary_unary(
            "/csi.v1.Controller/CreateVolume",
            request_serializer=csi.CreateVolumeRequest.SerializeToString,
            response_deserializer=csi.CreateVolumeResponse.FromString,
        )

        async def code_of(name: str, *metadata: tuple[str, str], timeout_s: float = 10) -> grpc.StatusCode:
            with pytest.raises(grpc.aio.AioRpcError) as caught:
                await create(csi.CreateVolumeRequest(name=name), metadata=metadata, timeout=timeout_s)
            return caught.value.code()

        named = ("csi-driver", NAME)
        made = await create(csi.CreateVolumeRequest(name="a"), metadata=[named])
        assert made.volume.volume_id == "volume-a"
        assert await code_of("a") is grpc.StatusCode.INVALID_ARGUMENT
        assert await code_of("a", ("csi-driver", "missing")) is grpc.StatusCode.NOT_FOUND
        assert await code_of("full", named) is grpc.StatusCode.RESOURCE_EXHAUSTED
        driver.hangs.add("CreateVolume")
        assert await code_of("a", named, timeout_s=0.2) is grpc.StatusCode.DEADLINE_EXCEEDED
    await server.stop(0)


async def test_a_driver_below_the_kubelets_directory_is_marked_as_having_sidecars(
    node: NodeWithPlugins, driver: StubDriver
) -> None:
    driver.endpoint = f"/var/lib/kubelet/plugins/{driver.socket.name}"
    await driver.start()
    assert (await node.until_published(NAME)).metadata.annotations == {WITH_SIDECARS: NAME}
    await driver.stop()
    assert not (await node.until_published()).metadata.annotations
