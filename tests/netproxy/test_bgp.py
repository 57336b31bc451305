"""Load balancer addresses reach a router by BGP, with GoBGP on the node and on the router."""

from __future__ import annotations

import json
import signal
from pathlib import Path
from typing import Any

import pytest
from steersman.core.v1 import Service
from steersman.testing import ControlPlane

from tests.netproxy.namespaces import Host, World
from tests.netproxy.objects import service, slice_of
from tests.support.eventually import eventually
from tests.support.netproxy.dual_stack import POD_NETWORKS, Machine, both
from tests.support.netproxy.proxier import NFTABLES, RunningProxier

AS_NUMBER = 64512
SPEAKER = "127.0.0.1:50051"


def start_gobgp(host: Host, own: str, peer: str, folder: Path) -> Any:
    """Run GoBGP in a namespace, with one neighbour."""
    families = [{"config": {"afi-safi-name": name}} for name in ("ipv4-unicast", "ipv6-unicast")]
    config = folder / f"{host.name}.json"
    config.write_text(
        json.dumps(
            {
                "global": {"config": {"as": AS_NUMBER, "router-id": own}},
                "neighbors": [
                    {
                        "config": {"neighbor-address": peer, "peer-as": AS_NUMBER},
                        "timers": {"config": {"connect-retry": 1}},
                        "afi-safis": families,
                    }
                ],
            }
        )
    )
    return host.start(
        ["gobgpd", "-t", "json", "-f", str(config), "--api-hosts", SPEAKER],
        pipes=False,
        log=folder / f"{host.name}.bgp",
    )


def learned(router: Host) -> dict[str, str]:
    """Return the next hops of the networks that a router has learned."""
    found = {}
    for family in ("ipv4", "ipv6"):
        table = json.loads(router.run(f"gobgp global rib -a {family} -j") or "{}")
        for network, paths in table.items():
            attributes = [each for path in paths for each in path["attrs"]]
            found[network] = next(each["nexthop"] for each in attributes if "nexthop" in each)
    return found


def balanced(*addresses: str) -> Service:
    made = service("web", "10.96.0.41", 80, type="LoadBalancer", ingress=list(addresses))
    made.spec.external_traffic_policy = "Local"
    return made


@pytest.mark.root
async def test_a_router_learns_the_addresses_that_a_node_serves(
    world: World, plane: ControlPlane, tmp_path: Path
) -> None:
    machine, router = Machine(world, 1), world.outside("router", "192.0.2.254")
    node = both(1)
    node.status.conditions.add(type="Ready", status="True")
    await plane.api.nodes.create(node)
    start_gobgp(router, "192.0.2.254", "192.0.2.11", tmp_path)
    speaker = start_gobgp(machine.host, "192.0.2.11", "192.0.2.254", tmp_path)
    flags = ("--cluster-cidr", POD_NETWORKS, "--bgp-speaker", SPEAKER)
    proxy = RunningProxier(machine.host, plane, tmp_path, NFTABLES, *flags)
    proxy.start()
    local = slice_of("web", ["10.244.1.5"], 8080)
    local.endpoints[0].node_name = "n1"
    try:

        async def apply(*addresses: str) -> None:
            await plane.api.services.apply(balanced(), field_manager="test")
            stored = await plane.api.services.get("web")
            stored.status.CopyFrom(balanced(*addresses).status)
            await plane.api.services.update_status(stored)

        async def has(expected: dict[str, str]) -> bool:
            return learned(router) == expected

        await apply("198.51.100.7", "2001:db8::7")
        await plane.api.endpointslices.create(local)
        both_families = {"198.51.100.7/32": "192.0.2.11", "2001:db8::7/128": "fd00:2::11"}
        await eventually(lambda: has(both_families), 30)

        # A netproxy that starts again withdraws what is not wanted any more.
        proxy.end(signal.SIGTERM)
        await apply("198.51.100.8")
        assert learned(router) == both_families, "the rules are in force while netproxy is stopped"
        proxy.start()
        await eventually(lambda: has({"198.51.100.8/32": "192.0.2.11"}), 30)

        speaker.kill()
        speaker.wait()
        start_gobgp(machine.host, "192.0.2.11", "192.0.2.254", tmp_path)
        await eventually(lambda: has({"198.51.100.8/32": "192.0.2.11"}), 60)

        # Without endpoints on this node, traffic would be dropped here.
        await plane.api.endpointslices.delete("web-a")
        await eventually(lambda: has({}), 30)
    finally:
        await proxy.close()
