"""Addresses of load balancers on machines."""

from __future__ import annotations

import asyncio
from ipaddress import ip_network

from steersman import testing
from steersman.cloud.v1 import EnsureLoadBalancerRequest
from steersman.controller.informer import Informer
from steersman.core.v1 import Node

from host.load_balancers import LoadBalancerAddresses


async def test_the_address_of_a_node_is_skipped_and_a_node_cannot_take_more() -> None:
    async with testing.control_plane("apiserver") as plane:
        node = await plane.api.nodes.create(Node(metadata={"name": "n1"}))
        for number in (1, 2):
            node.status.addresses.add(type="InternalIP", address=f"192.0.2.{number}")
        await plane.api.nodes.update_status(node)
        services, nodes = Informer(plane.api.services), Informer(plane.api.nodes)
        following = [asyncio.create_task(each.run()) for each in (services, nodes)]
        provider = LoadBalancerAddresses(services, ip_network("192.0.2.0/29"), nodes)
        status = await provider.ensure_load_balancer(EnsureLoadBalancerRequest(service={"metadata": {"uid": "a"}}))
        for each in following:
            each.cancel()
        await asyncio.wait(following)
    assert status.ingress[0].ip == "192.0.2.2"
