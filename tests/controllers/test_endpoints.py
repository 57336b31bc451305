"""Endpoints mirror EndpointSlices, and EndpointSlices mirror the Endpoints that users write."""

from __future__ import annotations

import asyncio

from steersman import testing, until
from steersman.client import Api
from steersman.core.v1 import Endpoints, Service
from steersman.discovery.v1 import EndpointSlice
from steersman.testing import run_virtual

from controllers.endpoint_slice.distribution import DeleteSlice
from controllers.endpoint_slice_mirroring import plan as mirroring
from controllers.endpoint_slice_mirroring.controller import EndpointSliceMirroringController
from controllers.endpoints import plan
from tests.support.deployments import deployment
from tests.support.eventually import eventually
from tests.support.killed_process import run_with_kills


def service(name: str, *, selects: str = "web") -> Service:
    made = Service(metadata={"name": name, "namespace": "default", "labels": {"team": "a"}})
    if selects:
        made.spec.selector["app"] = selects
    made.spec.ports.add(name="http", port=80).target_port.int_val = 8080
    return made


def endpoint_slice(ready: int, unready: int = 0, *, port: int = 8080, net: int = 0) -> EndpointSlice:
    made = EndpointSlice(address_type="IPv4")
    made.ports.add(name="http", port=port, protocol="TCP")
    for index in range(ready + unready):
        endpoint = made.endpoints.add(addresses=[f"10.{net}.{index // 256}.{index % 256}"], node_name="n1")
        endpoint.conditions.ready = index < ready
    return made


def test_slices_of_the_same_ports_are_one_subset() -> None:
    found = plan.endpoints_of(service("s"), [endpoint_slice(2), endpoint_slice(1, 1, net=1), endpoint_slice(1, port=9)])
    shown = [(subset.ports[0].port, len(subset.addresses), len(subset.not_ready_addresses)) for subset in found.subsets]
    assert shown == [(9, 1, 0), (8080, 3, 1)]
    assert found.metadata.labels["team"] == "a"


def test_pods_that_end_are_left_out_and_no_more_than_a_thousand_are_shown() -> None:
    going = endpoint_slice(0, 1)
    going.endpoints[0].conditions.terminating = True
    assert not plan.endpoints_of(service("s"), [going]).subsets
    [subset] = (many := plan.endpoints_of(service("s"), [endpoint_slice(900, 200)])).subsets
    assert (len(subset.addresses), len(subset.not_ready_addresses)) == (900, 100)
    assert many.metadata.annotations[plan.OVER_CAPACITY] == "truncated"


def test_endpoints_follow_the_pods_of_a_service_and_go_with_it() -> None:
    def count(wanted: int) -> until.Until:
        def reached(found: Endpoints | None) -> bool:
            return found is not None and sum(len(subset.addresses) for subset in found.subsets) == wanted

        return until.Until(f"{wanted} addresses", reached)

    async def main() -> None:
        async with testing.control_plane() as plane:
            api = plane.api
            await plane.node("n1")
            await api.services.create(service("web"))
            await api.deployments.create(deployment("web", 3))
            found = await api.endpoints.wait("web", count(3), timeout_s=60)
            assert found.subsets[0].addresses[0].target_ref.kind == "Pod"
            assert found.subsets[0].ports[0].port == 8080
            await api.deployments.scale("web", 1)
            await api.endpoints.wait("web", count(1), timeout_s=60)
            await api.services.delete("web")
            await api.endpoints.wait("web", until.deleted(), timeout_s=60)

    run_virtual(main())


def custom(name: str, *ips: str, unready: str = "") -> Endpoints:
    """Return Endpoints as a user writes them for a Service without a selector."""
    made = Endpoints(metadata={"name": name, "namespace": "default", "labels": {"team": "a"}})
    subset = made.subsets.add()
    for ip in ips:
        subset.addresses.add(ip=ip)
    if unready:
        subset.not_ready_addresses.add(ip=unready, hostname="late")
    subset.ports.add(name="sql", port=5432, protocol="TCP")
    return made


def test_custom_endpoints_are_mirrored_by_family_unless_they_are_managed_or_marked() -> None:
    made = custom("db", "192.0.2.7", "2001:db8::7", unready="192.0.2.8")
    four, six = (action.slice for action in mirroring.plan(service("db", selects=""), made, []))
    assert (four.address_type, six.address_type) == ("IPv4", "IPv6")
    assert {each.addresses[0]: (each.conditions.ready, each.hostname) for each in four.endpoints} == {
        "192.0.2.7": (True, ""),
        "192.0.2.8": (False, "late"),
    }
    assert four.metadata.labels["team"] == "a"
    four.metadata.name, six.metadata.name = "four", "six"
    assert mirroring.plan(service("db", selects=""), made, [four, six]) == []
    gone = [DeleteSlice(four), DeleteSlice(six)]
    assert mirroring.plan(None, made, [four, six]) == gone
    assert mirroring.plan(service("db"), made, [four, six]) == gone
    for label, value in ((mirroring.SKIP_LABEL, "true"), (plan.MANAGED_BY_LABEL, plan.MANAGED_BY)):
        marked = custom("db", "192.0.2.7")
        marked.metadata.labels[label] = value
        assert mirroring.plan(service("db", selects=""), marked, [four, six]) == gone


def test_a_custom_endpoints_object_is_mirrored_while_it_exists() -> None:
    async def main() -> None:
        async with testing.control_plane("controllers") as plane:
            api = plane.api

            async def addresses() -> list[list[str]]:
                await plane.clock.sleep(5)
                slices = await api.endpointslices.list(label_selector="kubernetes.io/service-name=db")
                return [[each.addresses[0] for each in one.endpoints] for one in slices]

            made = await api.endpoints.create(custom("db", "192.0.2.7"))
            assert await addresses() == []
            await api.services.create(service("db", selects=""))
            assert await addresses() == [["192.0.2.7"]]
            assert await api.endpoints.get("db") == made
            made.subsets[0].addresses[0].ip = "192.0.2.9"
            made = await api.endpoints.update(made)
            assert await addresses() == [["192.0.2.9"]]
            await api.endpoints.delete("db")
            assert await addresses() == []
            assert await api.endpoints.list(namespace="default", field_selector="metadata.name=db") == []

    run_virtual(main())


def test_mirroring_survives_a_kill_after_any_write() -> None:
    async def scenario(api: Api, namespace: str) -> list[list[str]]:
        of, made = service("db", selects=""), custom("db", "192.0.2.7")
        of.metadata.namespace = made.metadata.namespace = namespace
        await api.services.create(of)
        await api.endpoints.create(made)
        await asyncio.sleep(5)
        del made.subsets[0].addresses[:]
        made.subsets[0].addresses.add(ip="192.0.2.8")
        await api.endpoints.update(made)
        await asyncio.sleep(5)
        slices = await api.endpointslices.list(namespace=namespace)
        return [[each.addresses[0] for each in one.endpoints] for one in slices]

    assert run_with_kills(EndpointSliceMirroringController, scenario) == [["192.0.2.8"]]


async def test_the_endpoints_of_a_service_that_loses_its_selector_are_the_users(running) -> None:
    service = {"metadata": {"name": "web"}, "spec": {"selector": {"a": "b"}, "ports": [{"port": 80}]}}
    await running.services.apply(service, field_manager="test")
    await running.endpoints.wait("web", lambda found: found is not None, timeout_s=30)
    await running.services.patch("web", {"spec": {"selector": None}})
    await running.endpoints.patch("web", {"subsets": [{"addresses": [{"ip": "192.0.2.1"}], "ports": [{"port": 80}]}]})

    async def is_mirrored() -> bool:
        return any(
            each.endpoints
            for each in await running.endpointslices.list(label_selector="kubernetes.io/service-name=web")
        )

    await eventually(is_mirrored)
    await running.services.delete("web")
    await running.endpoints.wait("web", lambda found: found is None, timeout_s=30)
