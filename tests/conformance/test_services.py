"""Services as objects: types, addresses, status and endpoints."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from steersman.core.v1 import Service
from steersman.discovery.v1 import EndpointSlice
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.workloads import check_status
from tests.netproxy.objects import service
from tests.support.conformance import pod
from tests.support.deployments import deployment

SERVICE_LABEL = "kubernetes.io/service-name"


async def create(plane: ControlPlane, name: str = "web", **spec: object) -> Service:
    made = service(name, "", 80, **spec)
    made.spec.selector["app"] = "web"
    return await plane.api.services.create(made)


async def change(plane: ControlPlane, change_spec: Callable[[Service], None]) -> Service:
    return await plane.api.services.modify("web", change_spec)


def external(web: Service) -> None:
    web.spec.type, web.spec.external_name = "ExternalName", "example.com"


@behaviour("change the type from NodePort to ExternalName")
async def test_a_former_node_port_is_free_again(plane: ControlPlane) -> None:
    made = await create(plane, type="NodePort")
    address, number = made.spec.cluster_ip, made.spec.ports[0].node_port
    assert address and number
    changed = await change(plane, external)
    assert not changed.spec.cluster_ip and not changed.spec.ports[0].node_port
    taken = await create(plane, "next", type="NodePort", node_port=number)
    assert taken.spec.ports[0].node_port == number


@behaviour("complete a service status lifecycle")
async def test_the_status_is_read_patched_and_updated(plane: ControlPlane) -> None:
    made = await create(plane, type="LoadBalancer")
    made.status.load_balancer.ingress.add(ip="203.0.113.1")
    updated = await plane.api.services.update_status(made)
    assert [each.ip for each in updated.status.load_balancer.ingress] == ["203.0.113.1"]
    await check_status(plane.api.services, "web")
    patch = {"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.2"}]}}}
    await plane.api.services.patch("web", patch, subresource="status")
    found = await plane.api.services.patch("web", {"metadata": {"labels": {"patched": "yes"}}})
    assert ([each.ip for each in found.status.load_balancer.ingress], found.metadata.labels["patched"]) == (
        ["203.0.113.2"],
        "yes",
    )


@behaviour("delete a collection of services")
async def test_services_are_deleted_by_label(plane: ControlPlane) -> None:
    for number in range(3):
        made = service(f"s{number}", "", 80)
        made.metadata.labels["kept"] = str(number == 0).lower()
        await plane.api.services.create(made)
    await plane.api.services.delete_collection(label_selector="kept=false", namespace="default")
    left = {each.metadata.name for each in await plane.api.services.list(namespace="default")}
    assert left == {"kubernetes", "s0"}


@behaviour("find a service from listing all namespaces")
async def test_the_apiserver_is_among_all_services(plane: ControlPlane) -> None:
    names = [(each.metadata.namespace, each.metadata.name) for each in await plane.api.services.list(namespace="")]
    assert ("default", "kubernetes") in names


async def slices(plane: ControlPlane, name: str = "web") -> list[EndpointSlice]:
    return await plane.api.endpointslices.list(namespace="default", label_selector=f"{SERVICE_LABEL}={name}")


async def pods_by_port(plane: ControlPlane) -> dict[int, list[str]]:
    """Return the ready pods by their port, when nothing changes any more."""
    await asyncio.sleep(10)
    return {
        port.port: sorted(endpoint.target_ref.name for endpoint in each.endpoints if endpoint.conditions.ready)
        for each in await slices(plane)
        for port in each.ports
        if each.endpoints
    }


async def start_pod(plane: ControlPlane, name: str, port: int) -> None:
    """Create a pod of the Service, whose port has the pod's name."""
    made = pod(name, "default")
    made.metadata.labels["app"] = "web"
    made.spec.containers[0].ports.add(name=name, container_port=port)
    await plane.api.pods.create(made)


@behaviour("serve a basic endpoint from pods")
async def test_endpoints_follow_pods(plane: ControlPlane) -> None:
    await create(plane)
    assert await pods_by_port(plane) == {}
    for name, expected in (("a", ["a"]), ("b", ["a", "b"])):
        await start_pod(plane, name, 80)
        assert await pods_by_port(plane) == {80: expected}
    for name, left in (("a", {80: ["b"]}), ("b", {})):
        await plane.api.pods.delete(name)
        assert await pods_by_port(plane) == left


@behaviour("serve multiport endpoints from pods")
async def test_each_port_has_its_endpoints(plane: ControlPlane) -> None:
    ports = [
        {"name": name, "port": port, "target_port": {"type": 1, "str_val": name}}
        for name, port in (("a", 80), ("b", 81))
    ]
    made = Service(metadata={"name": "web", "namespace": "default"}, spec={"selector": {"app": "web"}, "ports": ports})
    await plane.api.services.create(made)
    assert await pods_by_port(plane) == {}
    await start_pod(plane, "a", 100)
    assert await pods_by_port(plane) == {100: ["a"]}
    await start_pod(plane, "b", 101)
    assert await pods_by_port(plane) == {100: ["a"], 101: ["b"]}
    for name, left in (("a", {101: ["b"]}), ("b", {})):
        await plane.api.pods.delete(name)
        assert await pods_by_port(plane) == left


@behaviour("Service endpoints latency should not be very high")
async def test_endpoints_of_new_services_appear_at_once(plane: ControlPlane) -> None:
    await plane.api.deployments.create(deployment("web", 1))
    await asyncio.sleep(10)
    watch = plane.api.endpointslices.watch(namespace="default")
    took = []
    for number in range(100):
        began = plane.clock.now()
        await create(plane, f"s{number}")
        async with asyncio.timeout(120):
            async for event in watch:
                found = event.object
                if found is not None and found.metadata.labels[SERVICE_LABEL] == f"s{number}" and found.endpoints:
                    break
        took.append((plane.clock.now() - began).total_seconds())
    await watch.aclose()
    took.sort()
    assert took[50] <= 20 and took[90] <= 50
