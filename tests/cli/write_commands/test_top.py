"""`steer top` and the apiserver's metrics service, with fake node agents."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import grpc
import pytest
from steer.columns import usage
from steersman.client import Api
from steersman.core.v1 import Node
from steersman.metrics.v1 import PodMetrics
from steersman.nodeagent.v1 import ContainerUsage, GetUsageRequest, NodeUsage
from steersman.server.grpc_server import GrpcServer
from steersman.server.pki import Authority
from steersman.server.tls import TLSFiles

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings, ServiceRange
from apiserver.rpc import metrics
from apiserver.storage.memory import MemoryStorage
from tests.apiserver.objects import pod
from tests.support.apiserver.server import Served
from tests.support.cli.write_commands import Steer, command_line
from tests.support.eventually import eventually


class Agent:
    """A node agent with preset answers; without one, it never answers."""

    def __init__(self) -> None:
        self.usage: NodeUsage | None = NodeUsage()
        self.asked: list[bool] = []
        self._server = GrpcServer([self._handler()], services=["steersman.nodeagent.v1.Usages"])
        self.port = self._server.listen("127.0.0.1:0", None)

    def _handler(self) -> grpc.GenericRpcHandler:
        async def get(request: GetUsageRequest, context: Any) -> NodeUsage:
            self.asked.append(request.without_containers)
            if self.usage is None:
                await asyncio.Event().wait()
            assert self.usage is not None
            return self.usage

        method = grpc.unary_unary_rpc_method_handler(
            get, request_deserializer=GetUsageRequest.FromString, response_serializer=NodeUsage.SerializeToString
        )
        return grpc.method_handlers_generic_handler("steersman.nodeagent.v1.Usages", {"Get": method})

    async def start(self) -> None:
        await self._server.start()

    async def stop(self) -> None:
        await self._server.stop(0)

    def uses(self, nanocores: int, memory: int, *containers: tuple[str, str, int, int]) -> None:
        """Set the usage of the node and of containers: pod UID, name, billionths of a core, bytes."""
        self.usage = NodeUsage()
        self.usage.node.cpu_nanocores, self.usage.node.memory_bytes = nanocores, memory
        self.usage.node.time.seconds = 1_800_000_000
        for uid, name, cpu, used in containers:
            made = ContainerUsage(pod_uid=uid, name=name)
            made.usage.cpu_nanocores, made.usage.memory_bytes = cpu, used
            made.usage.time.seconds = 1_800_000_000
            self.usage.containers.append(made)


@pytest.fixture
async def served(identities: tuple[Path, Authority], monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Served]:
    """An apiserver that connects to agents without TLS, with a timeout of half a second."""
    monkeypatch.setattr(metrics, "NODE_TIMEOUT_S", 0.5)
    folder, authority = identities
    tls = TLSFiles(folder / "apiserver.pem", folder / "apiserver.pem", folder / "ca.crt")
    settings = ApiserverSettings(
        addresses=["localhost:0"], tls=tls, ranges=ServiceRange(("10.96.0.0/24",), 30000, 30005)
    )
    storage = MemoryStorage()
    channels: list[grpc.aio.Channel] = []

    def node_channel(_node: str, address: str) -> grpc.aio.Channel:
        channels.append(grpc.aio.insecure_channel(address))
        return channels[-1]

    apiserver = Apiserver(settings, storage, node_channel=node_channel)
    made = Served(apiserver, storage, folder, authority)
    await apiserver.start()
    try:
        await apiserver.ready()
        yield made
    finally:
        for api in made.opened:
            await api.close()
        for channel in channels:
            await channel.close()
        await apiserver.stop(grace_s=0)


@pytest.fixture
async def agents(api: Api) -> AsyncIterator[dict[str, Agent]]:
    """Nodes n1 and n2 with their agents; n1 has two cores and 100 MiB allocatable."""
    made = {"n1": Agent(), "n2": Agent()}
    for name, agent in made.items():
        await agent.start()
        await make_node(api, name, agent.port)
    yield made
    for agent in made.values():
        await agent.stop()


async def make_node(api: Api, name: str, port: int) -> None:
    node = Node()
    node.metadata.name = name
    node.metadata.labels["name"] = name
    node = await api.nodes.create(node)
    for has in (node.status.allocatable, node.status.capacity):
        has["cpu"], has["memory"], has["pods"] = "2", "100Mi", "110"
    if port:
        node.status.addresses.add(type="InternalIP", address="127.0.0.1")
        node.status.daemon_endpoints.kubelet_endpoint.port = port
    await api.nodes.update_status(node)


async def make_pod(api: Api, name: str, node: str, **labels: str) -> str:
    return (await api.pods.create(pod(name, node=node, **labels))).metadata.uid


MIB = 1024 * 1024


async def test_top_shows_the_usage_of_pods(api: Api, steer: Steer, agents: dict[str, Agent]) -> None:
    first, second = await make_pod(api, "a", "n1", app="x"), await make_pod(api, "b", "n2")
    await make_pod(api, "quiet", "n2")
    agents["n1"].uses(0, 0, (first, "web", 250_000_000, 30 * MIB), (first, "side", 1, 5 * MIB), ("other", "c", 9, 9))
    agents["n2"].uses(0, 0, (second, "c", 10_000_000, 100 * MIB))
    lines = [line.split() for line in (await steer.ok("top", "pods")).splitlines()]
    assert lines == [["NAME", "CPU(cores)", "MEMORY(bytes)"], ["a", "251m", "35Mi"], ["b", "10m", "100Mi"]]
    by_memory = await steer.ok("top", "pod", "-A", "--sort-by", "memory", "--sum", "--no-headers")
    assert [line.split() for line in by_memory.splitlines()] == [
        ["default", "b", "10m", "100Mi"],
        ["default", "a", "251m", "35Mi"],
        ["total", "261m", "135Mi"],
    ]
    inside = await steer.ok("top", "pod", "a", "--containers", "--no-headers")
    assert [line.split() for line in inside.splitlines()] == [["a", "side", "1m", "5Mi"], ["a", "web", "250m", "30Mi"]]
    agents["n2"].asked.clear()
    assert (await steer.ok("top", "pods", "-l", "app=x", "--no-headers")).split()[0] == "a"
    # Only nodes with matching pods are queried.
    assert not agents["n2"].asked
    on_second = await steer.ok("top", "pods", "--field-selector", "spec.nodeName=n2", "--no-headers")
    assert [line.split()[0] for line in on_second.splitlines()] == ["b"]


async def test_top_shows_the_usage_of_nodes(steer: Steer, agents: dict[str, Agent]) -> None:
    agents["n1"].uses(500_000_000, 25 * MIB)
    agents["n2"].uses(1_000_000_000, 50 * MIB)
    lines = [line.split() for line in (await steer.ok("top", "nodes", "--sort-by", "cpu")).splitlines()]
    assert lines[1:] == [["n2", "1000m", "50%", "50Mi", "50%"], ["n1", "500m", "25%", "25Mi", "25%"]]
    assert all(agents["n1"].asked)
    one = await steer.ok("top", "node", "-l", "name=n1", "--no-headers", "--show-capacity")
    assert one.split()[0] == "n1"


async def test_nodes_that_do_not_answer_are_reported_and_do_not_block(
    api: Api, steer: Steer, agents: dict[str, Agent]
) -> None:
    uid = await make_pod(api, "a", "n1")
    await make_pod(api, "b", "n2")
    await make_node(api, "mute", 0)
    agents["n1"].uses(1, MIB, (uid, "c", 1, MIB))
    agents["n2"].usage = None
    shown = await steer("top", "nodes")
    assert shown.code == 0, shown
    assert [line.split() for line in shown.out.splitlines()[2:]] == [
        ["mute", *["<unknown>"] * 4],
        ["n2", *["<unknown>"] * 4],
    ]
    assert "warning: no metrics from node mute: it has not reported the address of its agent" in shown.err
    assert "warning: no metrics from node n2" in shown.err
    pods = await steer("top", "pods")
    assert (pods.out.splitlines()[1].split()[0], len(pods.out.splitlines())) == ("a", 2)
    assert "warning: no metrics from node n2" in pods.err
    await agents["n2"].stop()
    assert "warning: no metrics from node n2" in (await steer("top", "pods")).err


async def test_metrics_require_permission(api: Api, served: Served, steer: Steer, agents: dict[str, Agent]) -> None:
    uid = await make_pod(api, "a", "n1")
    agents["n1"].uses(1, MIB, (uid, "c", 1, MIB))
    nobody = command_line(served, steer.folder, "ann")
    for words in (["top", "nodes"], ["top", "pods"]):
        done = await nobody(*words)
        assert (done.code, done.err.count("\n")) == (1, 1), done
        assert "ann" in done.err
    await steer.ok("create", "rolebinding", "ann", "--clusterrole", "view", "--user", "ann")

    async def allowed() -> bool:
        return "a" in (await nobody("top", "pods")).out

    await eventually(allowed)
    assert (await nobody("top", "pods", "-A")).code == 1


@pytest.mark.parametrize(
    ("line", "code", "says"),
    [
        ("top", 2, ""),
        ("top pod nope", 4, "nope"),
        ("top node nope", 4, "nope"),
        ("top pod a -l x=y", 2, "cannot be combined"),
        ("top pods -l x=", 0, "No metrics found"),
        ("top pods -l =", 1, "="),
        ("top pods --field-selector spec.unicorn=1", 1, "spec.unicorn"),
        ("top pods --sort-by name", 2, "name"),
    ],
)
async def test_invalid_arguments(steer: Steer, line: str, code: int, says: str) -> None:
    done = await steer(*line.split())
    assert done.code == code, done
    assert says in done.err, done


def test_amounts_are_rounded_for_display() -> None:
    metrics = PodMetrics()
    for cpu, memory in (("1500000n", "1536Ki"), ("1n", "1Gi")):
        made = metrics.containers.add().usage
        made["cpu"], made["memory"] = cpu, memory
    total = usage.of_pod(metrics)
    assert (usage.cores(total.cpu), usage.mebibytes(total.memory)) == ("2m", "1025Mi")
    assert usage.share(total.memory, 2 * total.memory) == "50%"
    assert usage.share(total.memory, total.memory * 0) == "<unknown>"
