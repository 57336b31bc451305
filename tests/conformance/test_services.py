"""Services as objects: types, addresses, status and endpoints."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable

from steersman.core.v1 import Service
from steersman.discovery.v1 import EndpointSlice
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.netproxy.objects import service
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

    def add_condition(web: Service) -> None:
        web.status.conditions.add(type="Checked", status="True", reason="Test")

    patched = await plane.api.services.modify("web", add_condition, status=True)
    assert [each.type for each in patched.status.conditions] == ["Checked"]
    assert (await plane.api.services.get("web")).status == patched.status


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


async def endpoints_by_port(plane: ControlPlane) -> dict[str, int]:
    """Return the number of ready endpoints by port name."""
    return {
        port.name: sum(endpoint.conditions.ready for endpoint in each.endpoints)
        for each in await slices(plane)
        for port in each.ports
    }


@behaviour("serve a basic endpoint from pods")
async def test_endpoints_follow_pods(plane: ControlPlane) -> None:
    await create(plane)
    for count in (1, 3, 0):
        if count == 1:
            await plane.api.deployments.create(deployment("web", 1))
        await plane.api.deployments.scale("web", count)
        await asyncio.sleep(10)
        assert sum((await endpoints_by_port(plane)).values()) == count


@behaviour("serve multiport endpoints from pods")
async def test_each_port_has_its_endpoints(plane: ControlPlane) -> None:
    made = service("web", "", 80)
    made.spec.selector["app"] = "web"
    made.spec.ports[0].name = "http"
    made.spec.ports.add(name="admin", port=81)
    await plane.api.services.create(made)
    await plane.api.deployments.create(deployment("web", 2))
    await asyncio.sleep(10)
    assert await endpoints_by_port(plane) == {"http": 2, "admin": 2}


@behaviour("Service endpoints latency should not be very high")
async def test_endpoints_of_new_services_appear_at_once(plane: ControlPlane) -> None:
    await plane.api.deployments.create(deployment("web", 1))
    await asyncio.sleep(10)
    watch = plane.api.endpointslices.watch(namespace="default")
    took = []
    for number in range(100):
        began = time.monotonic()
        await create(plane, f"s{number}")
        async for event in watch:
            if event.object is not None and event.object.metadata.labels[SERVICE_LABEL] == f"s{number}":
                break
        took.append(time.monotonic() - began)
    await watch.aclose()
    took.sort()
    assert took[50] <= 20 and took[90] <= 50
