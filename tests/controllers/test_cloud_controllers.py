"""The cloud-controller-manager's controllers in virtual time, with a provider in memory behind real gRPC."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path

from steersman import errors, testing, until
from steersman.client import Api
from steersman.cloud.v1 import INSTANCE_STATE_RUNNING, INSTANCE_STATE_SHUT_DOWN, Volume
from steersman.cloud_provider import CONTROLLER_MANAGER
from steersman.controller.manager import Manager
from steersman.core.v1 import Node, PersistentVolume, Service
from steersman.rules.conditions import is_ready
from steersman.rules.tolerations import UNINITIALIZED
from steersman.testing import ControlPlane, run_virtual

from controllers.cloud.bootstrap import NAME, control
from controllers.cloud.node import MonitorPeriods
from controllers.cloud.node_plan import SHUT_DOWN, is_initialized
from controllers.cloud.service_plan import FINALIZER
from controllers.pod_gc.plan import OUT_OF_SERVICE
from tests.support.controllers.stateful_sets import stateful_set
from tests.support.deployments import deployment
from tests.support.killed_process import run_with_kills
from tests.support.memory_cloud import MemoryCloud, connected

Scenario = Callable[[ControlPlane, MemoryCloud], Awaitable[None]]


@asynccontextmanager
async def managed(plane: ControlPlane, cloud: MemoryCloud, folder: Path) -> AsyncIterator[None]:
    """Run the cloud-controller-manager's controllers as their own user."""
    manager = Manager(await plane.connect(CONTROLLER_MANAGER), NAME, clock=plane.clock)
    async with connected(cloud, folder) as provider:
        control(manager, provider, MonitorPeriods())
        async with manager:
            yield


def run(folder: Path, scenario: Scenario, *services: str) -> None:
    async def main() -> None:
        cloud = MemoryCloud()
        async with testing.control_plane(*services, seed=1) as plane, managed(plane, cloud, folder):
            await scenario(plane, cloud)

    run_virtual(main())


async def reasons(api: Api, name: str) -> set[str]:
    await asyncio.sleep(1)
    return {event.reason for event in await api.events.list() if event.involved_object.name == name}


def test_a_new_node_is_initialized_when_its_machine_is_known(tmp_path: Path) -> None:
    async def scenario(plane: ControlPlane, cloud: MemoryCloud) -> None:
        node = Node(metadata={"name": "n1"})
        node.spec.taints.add(key=UNINITIALIZED, value="true", effect="NoSchedule")
        await plane.api.nodes.create(node)
        await asyncio.sleep(20)
        assert not is_initialized(await plane.api.nodes.get("n1"))
        cloud.add("n1", zone="a").addresses.add(type="ExternalIP", address="192.0.2.7")
        await plane.api.nodes.wait("n1", is_initialized, timeout_s=6)
        found = await plane.api.nodes.get("n1")
        assert found.spec.provider_id == "memory://n1"
        assert found.metadata.labels["topology.kubernetes.io/zone"] == "a"
        assert [each.address for each in found.status.addresses] == ["192.0.2.7"]
        assert "Synced" in await reasons(plane.api, "n1")

    run(tmp_path, scenario, "apiserver")


async def running_on(api: Api, name: str) -> int:
    return len([pod for pod in await api.pods.list() if is_ready(pod) and pod.spec.node_name == name])


def is_in_service(node: Node | None) -> bool:
    return node is not None and not {SHUT_DOWN, OUT_OF_SERVICE} & {taint.key for taint in node.spec.taints}


def test_all_pods_of_a_machine_that_is_shut_down_move_at_once(tmp_path: Path) -> None:
    async def scenario(plane: ControlPlane, cloud: MemoryCloud) -> None:
        machine = cloud.add("n1")
        lost = await plane.node("n1")
        await plane.api.statefulsets.create(stateful_set(2))
        await plane.api.deployments.create(deployment("web", 2))
        await asyncio.sleep(20)
        assert await running_on(plane.api, "n1") == 4
        cloud.add("n2")
        await plane.node("n2")
        machine.state = INSTANCE_STATE_SHUT_DOWN
        await lost.stop()
        await plane.api.nodes.wait("n1", until.condition("Ready", "Unknown"), timeout_s=60)
        await asyncio.sleep(3)
        assert await running_on(plane.api, "n2") == 4
        assert "NodeShutdown" in await reasons(plane.api, "n1")
        assert not is_in_service(await plane.api.nodes.get("n1"))

        machine.state = INSTANCE_STATE_RUNNING
        await plane.api.nodes.wait("n1", is_in_service, timeout_s=6)

    run(tmp_path, scenario)


def test_the_node_of_a_deleted_machine_is_deleted_once_it_is_silent(tmp_path: Path) -> None:
    async def scenario(plane: ControlPlane, cloud: MemoryCloud) -> None:
        cloud.add("n1")
        # Not a machine of the cloud.
        for name in ("n1", "guest"):
            await plane.node(name)
        await plane.api.nodes.wait("n1", is_known, timeout_s=5)
        del cloud.machines["n1"]
        await asyncio.sleep(600)
        assert len(await plane.api.nodes.list()) == 2
        for name in ("n1", "guest"):
            await plane.api.nodes.modify(name, make_silent, status=True)
        await plane.api.nodes.wait("n1", until.deleted(), timeout_s=5)
        assert [node.metadata.name for node in await plane.api.nodes.list()] == ["guest"]
        assert "DeletingNode" in await reasons(plane.api, "n1")

    run(tmp_path, scenario, "apiserver")


def is_known(node: Node | None) -> bool:
    return node is not None and is_initialized(node)


def make_silent(node: Node) -> None:
    node.status.conditions[0].status = "Unknown"


def test_machines_of_settled_nodes_are_seldom_asked_about(tmp_path: Path) -> None:
    async def scenario(plane: ControlPlane, cloud: MemoryCloud) -> None:
        cloud.add("n1")
        await plane.node("n1")
        await asyncio.sleep(3600)
        assert 10 <= cloud.calls["n1"] <= 15
        await plane.api.nodes.modify("n1", make_silent, status=True)
        before = cloud.calls["n1"]
        await asyncio.sleep(60)
        assert 10 <= cloud.calls["n1"] - before <= 15

    run(tmp_path, scenario, "apiserver")


def test_routes_follow_nodes(tmp_path: Path) -> None:
    async def scenario(plane: ControlPlane, cloud: MemoryCloud) -> None:
        cloud.routes["10.244.77.0/24"] = "gone-before-the-start"
        await plane.node("n1")
        node = await plane.api.nodes.wait("n1", until.condition("NetworkUnavailable", "False"), timeout_s=10)
        assert node is not None
        assert cloud.routes == {node.spec.pod_cidr: "n1"}
        # The next list repairs a change by another program.
        cloud.routes.clear()
        await asyncio.sleep(301)
        assert cloud.routes == {node.spec.pod_cidr: "n1"}
        await plane.api.nodes.delete("n1")
        await asyncio.sleep(1)
        assert cloud.routes == {}
        cloud.failure = errors.Exhausted("no more than 50 routes")
        await plane.node("n2")
        await plane.api.nodes.wait("n2", until.condition("NetworkUnavailable"), timeout_s=10)
        assert "FailedToCreateRoute" in await reasons(plane.api, "n2")
        cloud.failure = None
        await plane.api.nodes.wait("n2", until.condition("NetworkUnavailable", "False"), timeout_s=90)

    run(tmp_path, scenario, "controllers")


def balanced(name: str = "web") -> Service:
    made = Service(metadata={"name": name, "namespace": "default"}, spec={"type": "LoadBalancer"})
    made.spec.selector["app"] = name
    made.spec.ports.add(port=80)
    return made


def addresses(service: Service | None) -> list[str]:
    return [each.ip for each in service.status.load_balancer.ingress] if service is not None else []


def test_a_service_has_a_load_balancer_while_it_asks_for_one(tmp_path: Path) -> None:
    async def scenario(plane: ControlPlane, cloud: MemoryCloud) -> None:
        cloud.add("n1")
        cloud.failure = errors.Exhausted("no address is free")
        await plane.node("n1")
        await plane.api.services.create(balanced())
        await asyncio.sleep(1)
        assert "SyncLoadBalancerFailed" in await reasons(plane.api, "web")
        cloud.failure = None
        await plane.api.nodes.wait("n1", lambda node: node is not None and bool(node.spec.provider_id), timeout_s=120)
        await plane.api.services.wait("web", lambda web: addresses(web) == ["192.0.2.1"], timeout_s=120)
        assert "EnsuredLoadBalancer" in await reasons(plane.api, "web")
        [balancer] = cloud.balancers.values()
        calls = cloud.calls["web"]

        cloud.add("n2")
        await plane.node("n2")
        await asyncio.sleep(1)
        [balancer] = cloud.balancers.values()
        assert [node.name for node in balancer.nodes] == ["n1", "n2"]
        assert cloud.calls["web"] <= calls + 2

        def expose_less(web: Service) -> None:
            web.spec.type = "ClusterIP"

        await plane.api.services.modify("web", expose_less)
        released = await plane.api.services.wait("web", has_no_finalizer, timeout_s=5)
        assert addresses(released) == []
        assert cloud.balancers == {}

    run(tmp_path, scenario, "apiserver")


def has_no_finalizer(service: Service | None) -> bool:
    return service is not None and FINALIZER not in service.metadata.finalizers


def test_a_deleted_service_goes_after_its_load_balancer(tmp_path: Path) -> None:
    async def scenario(plane: ControlPlane, cloud: MemoryCloud) -> None:
        other = balanced("other")
        other.spec.load_balancer_class = "example.com/other"
        await plane.api.services.create(other)
        await plane.api.services.create(balanced())
        await plane.api.services.wait("web", lambda web: bool(addresses(web)), timeout_s=5)
        assert [request.service.metadata.name for request in cloud.balancers.values()] == ["web"]
        cloud.failure = errors.Unavailable("the cloud is away")
        await plane.api.services.delete("web")
        await asyncio.sleep(30)
        assert len(await plane.api.services.list(field_selector="metadata.name=web")) == 1
        cloud.failure = None
        await plane.api.services.wait("web", until.deleted(), timeout_s=90)
        assert cloud.balancers == {}

    run(tmp_path, scenario, "apiserver")


def test_a_volume_is_labelled_with_its_zone(tmp_path: Path) -> None:
    async def scenario(plane: ControlPlane, cloud: MemoryCloud) -> None:
        cloud.volumes["disk-1"] = Volume(zone="a")
        for handle in ("disk-1", "foreign"):
            volume = PersistentVolume(metadata={"name": handle})
            volume.spec.capacity["storage"] = "1Gi"
            volume.spec.access_modes.append("ReadWriteOnce")
            source = volume.spec.persistent_volume_source.csi
            source.driver, source.volume_handle = "disks.example.com", handle
            await plane.api.persistentvolumes.create(volume)
        await asyncio.sleep(1)
        zones = {
            each.metadata.name: each.metadata.labels.get("topology.kubernetes.io/zone")
            for each in await plane.api.persistentvolumes.list()
        }
        assert zones == {"disk-1": "a", "foreign": None}

    run(tmp_path, scenario, "apiserver")


def test_a_kill_after_any_write_changes_nothing(kill_every: int) -> None:
    cloud = MemoryCloud()
    machine = cloud.add("n1")

    async def scenario(api: Api, namespace: str) -> tuple[list[str], list[str], int]:
        service = balanced()
        service.metadata.namespace = namespace
        await api.services.create(service)
        await api.services.wait("web", lambda web: bool(addresses(web)), namespace=namespace, timeout_s=60)
        machine.state = INSTANCE_STATE_SHUT_DOWN
        await api.nodes.modify("n1", make_silent, status=True)
        await api.nodes.wait("n1", lambda node: not is_in_service(node), timeout_s=60)
        taints = [taint.key for taint in (await api.nodes.get("n1")).spec.taints]
        machine.state = INSTANCE_STATE_RUNNING
        await api.nodes.wait("n1", is_in_service, timeout_s=60)
        await api.services.delete("web", namespace=namespace)
        await api.services.wait("web", until.deleted(), namespace=namespace, timeout_s=60)
        return taints, list(cloud.routes.values()), len(cloud.balancers)

    def setup(manager: Manager) -> None:
        control(manager, cloud, MonitorPeriods())

    assert run_with_kills(setup, scenario, every=kill_every) == ([SHUT_DOWN, OUT_OF_SERVICE], [], 0)
