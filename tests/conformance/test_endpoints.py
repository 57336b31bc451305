"""Endpoints and EndpointSlices of Services."""

from __future__ import annotations

import asyncio

from steersman.client import Api
from steersman.core.v1 import Endpoints, Pod, Service
from steersman.discovery.v1 import EndpointSlice
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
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


async def run_pod(api: Api, name: str, **labels: str) -> Pod:
    wanted = pod(name, "default")
    wanted.metadata.labels.update(labels)
    await api.pods.create(wanted)
    ready = await api.pods.wait(name, lambda found: bool(found and found.status.pod_ip), timeout_s=60)
    assert ready is not None
    return ready


@behaviour("create Endpoints and EndpointSlices for Pods matching a Service")
async def test_slices_and_endpoints_follow_pods(plane: ControlPlane) -> None:
    await plane.api.services.create(service(app="web"))
    first = await run_pod(plane.api, "first", app="web")
    second = await run_pod(plane.api, "second", app="web")
    await run_pod(plane.api, "other", app="other")
    wanted = {first.status.pod_ip, second.status.pod_ip}
    assert addresses(await slices(plane.api)) == wanted
    endpoints = await plane.api.endpoints.get("s")
    assert {each.ip for subset in endpoints.subsets for each in subset.addresses} == wanted
    await plane.api.pods.delete("first", grace_period_s=0)
    assert addresses(await slices(plane.api)) == {second.status.pod_ip}


@behaviour("EndpointSlices for a Service with a selector that matches no pods")
async def test_a_service_without_pods_has_an_empty_slice(plane: ControlPlane) -> None:
    await plane.api.services.create(service(app="none"))
    [found] = await slices(plane.api)
    assert not found.endpoints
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
    await client.create(custom)
    assert [each.metadata.name for each in await client.list(label_selector="life=yes")] == ["e"]
    await client.modify("e", lambda found: found.metadata.labels.update({"updated": "yes"}))
    patch = b'{"subsets":[{"addresses":[{"ip":"10.0.0.25"}],"ports":[{"name":"http","port":8080}]}]}'
    patched = await client.patch("e", patch)
    assert (patched.subsets[0].addresses[0].ip, patched.metadata.labels["updated"]) == ("10.0.0.25", "yes")
    await client.delete_collection(namespace="default", label_selector="life=yes")
    assert await client.list(label_selector="life=yes") == []


@behaviour("EndpointsController should create Endpoints for Pods")
async def test_endpoints_follow_pods(plane: ControlPlane) -> None:
    await plane.api.services.create(service(app="web"))
    found = await run_pod(plane.api, "first", app="web")
    await asyncio.sleep(30)
    [subset] = (await plane.api.endpoints.get("s")).subsets
    assert [(each.ip, each.target_ref.name) for each in subset.addresses] == [(found.status.pod_ip, "first")]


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


@behaviour("provide secure master service")
async def test_the_apiserver_has_a_service(plane: ControlPlane) -> None:
    assert (await plane.api.services.get("kubernetes")).spec.cluster_ip
