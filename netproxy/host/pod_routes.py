"""Routes to the pod networks of the other nodes, via these nodes."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from steersman.core.v1 import Node
from steersman.rules.nodes.round_trips import POD_ROUTES

from netproxy.rules.arguments import Network, network_of
from netproxy.rules.family import Family
from netproxy.rules.node_addresses import internal_addresses


class Route(NamedTuple):
    """A route of the main table.

    Attributes:
        destination: network, "10.244.1.0/24".
        via: address of the next hop.
    """

    destination: str
    via: str


def desired_routes(nodes: Iterable[Node], own_name: str, family: Family) -> frozenset[Route]:
    """Return the routes that this node needs in an IP family.

    There is none to a node without an address or pod network. If two nodes have the same network because of a faulty
    allocation, the older node gets the route.
    """
    claims: dict[str, Route] = {}
    for node in sorted(nodes, key=_age):
        addresses = internal_addresses(node, family)
        for network in pod_networks(node, family):
            own = node.metadata.name == own_name
            if network not in claims and (own or addresses):
                claims[network] = Route(network, "" if own else addresses[0])
    return frozenset(route for route in claims.values() if route.via)


def pod_networks(node: Node, family: Family) -> list[Network]:
    """Return the networks of a node's pods in an IP family."""
    texts = node.spec.pod_cidrs or [node.spec.pod_cidr]
    return [network for text in texts if (network := network_of(text, family)) is not None]


def own_network(nodes: Iterable[Node], name: str, family: Family) -> str:
    """Return the network of a node's pods in an IP family; empty if it has none."""
    return next((net for node in nodes if node.metadata.name == name for net in pod_networks(node, family)), "")


def _age(node: Node) -> tuple[int, int, str]:
    created = node.metadata.creation_timestamp
    return created.seconds, created.nanos, node.metadata.name


def route_commands(desired: frozenset[Route], present: frozenset[Route]) -> list[str]:
    """Return the `ip -batch` commands that replace the present routes with the desired ones."""
    networks = {route.destination for route in desired}
    commands = [
        f"route replace {route.destination} via {route.via} proto {POD_ROUTES}" for route in sorted(desired - present)
    ]
    commands += [
        f"route del {route.destination} via {route.via} proto {POD_ROUTES}"
        for route in sorted(present - desired)
        if route.destination not in networks
    ]
    return commands
