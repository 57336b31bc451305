"""The address pool of load balancers."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager
from ipaddress import ip_network

import pytest
from steersman import errors, testing
from steersman.cloud.v1 import DeleteLoadBalancerRequest, EnsureLoadBalancerRequest
from steersman.controller.informer import Informer
from steersman.core.v1 import Node, Service

from host.load_balancers import LoadBalancerAddresses

NETWORKS = [ip_network("192.0.2.0/29"), ip_network("2001:db8::/64")]


@pytest.fixture
async def api():
    async with testing.control_plane("apiserver") as plane:
        yield plane.api


@asynccontextmanager
async def pool_of(api, networks=NETWORKS):
    pool = LoadBalancerAddresses(Informer(api.services), networks, Informer(api.nodes))
    following = [asyncio.create_task(each.run()) for each in pool.informers]
    try:
        yield pool
    finally:
        for each in following:
            each.cancel()
        await asyncio.wait(following)


async def ensure(pool, uid, **spec):
    request = EnsureLoadBalancerRequest(name=uid, service={"metadata": {"uid": uid}, "spec": spec})
    return [each.ip for each in (await pool.ensure_load_balancer(request)).ingress]


async def test_the_address_of_a_node_is_skipped_and_a_node_cannot_take_more(api):
    node = await api.nodes.create(Node(metadata={"name": "n1"}))
    for number in (1, 2):
        node.status.addresses.add(type="InternalIP", address=f"192.0.2.{number}")
    await api.nodes.update_status(node)
    async with pool_of(api) as pool:
        assert await ensure(pool, "a") == ["192.0.2.2"]


async def test_a_requested_address_is_given_if_it_is_a_free_one_of_the_network(api):
    async with pool_of(api) as pool:
        assert await ensure(pool, "a", load_balancer_ip="192.0.2.5") == ["192.0.2.5"]
        for number, refused in enumerate(("192.0.2.5", "10.0.0.1", "192.0.2.0", "192.0.2.7"), 1):
            assert await ensure(pool, f"b{number}", load_balancer_ip=refused) == [f"192.0.2.{number}"]
        assert await ensure(pool, "c") == ["192.0.2.6"]
        with pytest.raises(errors.Exhausted, match="all addresses of"):
            await ensure(pool, "d")
        assert await ensure(pool, "a") == ["192.0.2.5"]


async def test_a_service_that_is_no_longer_a_load_balancer_frees_its_address(api):
    service = await api.services.create(Service(metadata={"name": "web"}, spec={"ports": [{"port": 80}]}))
    async with pool_of(api) as pool:
        first = await ensure(pool, service.metadata.uid)
        await pool.delete_load_balancer(DeleteLoadBalancerRequest(name=service.metadata.uid))
        assert await ensure(pool, "other") == first


async def test_another_control_plane_finds_the_taken_addresses_in_the_services(api):
    wanted = Service(metadata={"name": "web"}, spec={"type": "LoadBalancer", "ports": [{"port": 80}]})
    service = await api.services.create(wanted)
    service.status.load_balancer.ingress.add(ip="192.0.2.1")
    await api.services.update_status(service)
    async with pool_of(api) as pool:
        assert await ensure(pool, "other") == ["192.0.2.2"]
        assert await ensure(pool, service.metadata.uid) == ["192.0.2.1"]


async def test_a_service_gets_an_address_of_each_family_that_has_a_network(api):
    async with pool_of(api) as pool:
        assert await ensure(pool, "a", ip_families=["IPv6", "IPv4"]) == ["2001:db8::1", "192.0.2.1"]
    async with pool_of(api, NETWORKS[:1]) as pool:
        assert await ensure(pool, "a", ip_families=["IPv6", "IPv4"]) == ["192.0.2.1"]
        with pytest.raises(errors.Invalid, match="no IPv6 addresses"):
            await ensure(pool, "b", ip_families=["IPv6"])
