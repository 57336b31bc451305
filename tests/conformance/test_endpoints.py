"""Endpoints and EndpointSlices of Services."""

from __future__ import annotations

import asyncio

from steersman.client import Api
from steersman.core.v1 import Endpoints, Pod, Service
from steersman.discovery.v1 import EndpointSlice
from steersman.meta.v1.values_pb2 import IntOrString
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.workloads import check_life
from tests.support.conformance import pod

SELECTOR = "kubernetes.io/service-name=s"


def service(**selector: str) -> Service:
    made = Service(metadata={"name": "s", "namespace": "default"})
    made.spec.selector.update(selector)
    made.spec.ports.add(name="http", port=80)
    return made


async def slices(api: Api) -> list[EndpointSlice]:
    await asyncio.sleep(30)
    return await api.endpointslices.list(namespace="default", label_selector=SELECTOR)


def addresses(found: list[EndpointSlice]) -> set[str]:
    return {address for each in found for endpoint in each.endpoints for address in endpoint.addresses}


async def run_pod(api: Api, name: str, port: int = 80, **labels: str) -> Pod:
    wanted = pod(name, "default")
    wanted.metadata.labels.update(labels)
    wanted.spec.containers[0].ports.add(name="named", container_port=port)
    await api.pods.create(wanted)
    ready = await api.pods.wait(name, lambda found: bool(found and found.status.pod_ip), timeout_s=60)
    assert ready is not None
    return ready


async def run_pods_with_named_ports(api: Api) -> dict[int, list[tuple[str, ...]]]:
    """Give a Service two pods with different numbers for its port; return their name, node and address by number."""
    made = service(app="web")
    made.spec.ports[0].target_port.MergeFrom(IntOrString(type=1, str_val="named"))
    await api.services.create(made)
    await run_pod(api, "other", app="other")
    pods = {port: await run_pod(api, name, port, app="web") for name, port in (("first", 3000), ("second", 3001))}
    return {port: [(each.metadata.name, each.spec.node_name, each.status.pod_ip)] for port, each in pods.items()}


@behaviour("create Endpoints and EndpointSlices for Pods matching a Service")
async def test_slices_follow_pods(plane: ControlPlane) -> None:
    async def by_port() -> dict[int, list[tuple[str, ...]]]:
        return {
            port.port: [(one.target_ref.name, one.node_name, *one.addresses) for one in each.endpoints]
            for each in await slices(plane.api)
            for port in each.ports
        }

    wanted = await run_pods_with_named_ports(plane.api)
    assert await by_port() == wanted
    await plane.api.endpointslices.delete_collection(namespace="default", label_selector=SELECTOR)
    assert await by_port() == wanted
    await plane.api.pods.delete("first", grace_period_s=0)
    assert await by_port() == {3001: wanted[3001]}


@behaviour("EndpointSlices for a Service with a selector that matches no pods")
async def test_a_service_without_pods_has_an_empty_slice(plane: ControlPlane) -> None:
    await plane.api.services.create(service(app="none"))
    [found] = await slices(plane.api)
    assert not found.endpoints
    assert found.metadata.labels["endpointslice.kubernetes.io/managed-by"] == "endpointslice-controller.k8s.io"
    await plane.api.services.delete("s")
    assert await slices(plane.api) == []


@behaviour("mirror a custom Endpoints resource")
async def test_custom_endpoints_are_mirrored(plane: ControlPlane) -> None:
    await plane.api.services.create(service())
    custom = Endpoints(metadata={"name": "s", "namespace": "default"})
    subset = custom.subsets.add()
    subset.addresses.add(ip="10.1.2.3")
    subset.ports.add(name="http", port=80)
    await plane.api.endpoints.create(custom)
    assert addresses(await slices(plane.api)) == {"10.1.2.3"}

    def change(found: Endpoints) -> None:
        found.subsets[0].addresses[0].ip = "10.2.3.4"

    await plane.api.endpoints.modify("s", change)
    assert addresses(await slices(plane.api)) == {"10.2.3.4"}
    await plane.api.endpoints.delete("s")
    assert await slices(plane.api) == []


@behaviour("test the lifecycle of an Endpoint")
async def test_the_life_of_endpoints(plane: ControlPlane) -> None:
    client = plane.api.endpoints
    custom = Endpoints(metadata={"name": "e", "namespace": "default", "labels": {"life": "yes"}})
    custom.subsets.add().addresses.add(ip="10.0.0.24")
    custom.subsets[0].ports.add(name="http", port=80)
    patch = {"subsets": [{"addresses": [{"ip": "10.0.0.25"}], "ports": [{"name": "http", "port": 8080}]}]}
    [subset] = (await check_life(client, custom, patch)).subsets
    assert (subset.addresses[0].ip, subset.ports[0].port) == ("10.0.0.25", 8080)


@behaviour("EndpointsController should create Endpoints for Pods")
async def test_endpoints_follow_pods(plane: ControlPlane) -> None:
    wanted = await run_pods_with_named_ports(plane.api)
    await asyncio.sleep(30)
    assert {
        port.port: [(each.target_ref.name, each.node_name, each.ip) for each in subset.addresses]
        for subset in (await plane.api.endpoints.get("s")).subsets
        for port in subset.ports
    } == wanted


@behaviour("EndpointsController ... selector that matches no pods")
async def test_a_service_without_pods_has_empty_endpoints(plane: ControlPlane) -> None:
    await plane.api.services.create(service(app="none"))
    await asyncio.sleep(30)
    assert not (await plane.api.endpoints.get("s")).subsets
    await plane.api.services.delete("s")
    await asyncio.sleep(30)
    assert "s" not in {each.metadata.name for each in await plane.api.endpoints.list()}


@behaviour("Endpoints and EndpointSlices pointing to API Server")
async def test_the_apiserver_has_endpoints(plane: ControlPlane) -> None:
    await asyncio.sleep(30)
    found = await plane.api.endpointslices.get("kubernetes")
    endpoints = await plane.api.endpoints.get("kubernetes")
    assert addresses([found]) == {each.ip for subset in endpoints.subsets for each in subset.addresses} != set()
    assert {each.port for each in found.ports} == {each.port for subset in endpoints.subsets for each in subset.ports}


@behaviour("provide secure master service")
async def test_the_apiserver_has_a_service(plane: ControlPlane) -> None:
    assert (await plane.api.services.get("kubernetes")).spec.cluster_ip
