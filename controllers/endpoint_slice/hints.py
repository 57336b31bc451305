"""Topology hints: the zones and nodes whose clients should use an endpoint.

`trafficDistribution` of a Service keeps traffic in the zone or on the node of the client. With the annotation
`service.kubernetes.io/topology-mode: Auto`, zones get endpoints in proportion to their CPUs instead:

    zones a: 6 CPUs, b: 2 CPUs; 4 endpoints, 2 in each zone  ->  3 serve a, 1 serves b
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import Endpoint, EndpointHints, ForNode, ForZone
from steersman.rules.conditions import is_ready

if TYPE_CHECKING:
    from steersman.core.v1 import Node

ZONE_LABEL = "topology.kubernetes.io/zone"
TOPOLOGY_MODE = "service.kubernetes.io/topology-mode"
CONTROL_PLANE_LABELS = ("node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master")
SAME_ZONE = ("PreferClose", "PreferSameZone")
SAME_NODE = "PreferSameNode"
# An endpoint gets up to this much more than its share of the traffic before hints are left out.
OVERLOAD_MAX = Fraction(1, 5)


@dataclass(frozen=True)
class Topology:
    """Nodes of the cluster.

    Attributes:
        zones: zone of every node; empty for nodes without one.
        cpu: allocatable CPUs of each zone; empty if a ready node has no zone or no CPUs.
    """

    zones: Mapping[str, str]
    cpu: Mapping[str, Fraction]


def topology_of(nodes: Sequence[Node]) -> Topology:
    """Return the topology of some nodes."""
    zones = {node.metadata.name: node.metadata.labels.get(ZONE_LABEL, "") for node in nodes}
    cpu: dict[str, Fraction] = {}
    for node in nodes:
        if not is_ready(node) or any(label in node.metadata.labels for label in CONTROL_PLANE_LABELS):
            continue
        amount = node.status.allocatable["cpu"].value if "cpu" in node.status.allocatable else ""
        zone = zones[node.metadata.name]
        if not zone or not amount:
            return Topology(zones, {})
        cpu[zone] = cpu.get(zone, Fraction(0)) + Fraction(quantity.parse(amount))
    return Topology(zones, cpu)


def uses_cpu(service: Service) -> bool:
    """Return whether the hints of a Service depend on the CPUs of zones."""
    return service.metadata.annotations.get(TOPOLOGY_MODE, "").lower() == "auto"


def set_hints(service: Service, endpoints: Mapping[str, Endpoint], known: Mapping[str, str], topology: Topology) -> str:
    """Set the hints of a Service's endpoints; return the reason if there are none though the Service wants them.

    Args:
        service: the Service.
        endpoints: endpoints without hints, by identity.
        known: the zone in the present hints of endpoints, which is kept where possible.
        topology: the nodes.
    """
    if uses_cpu(service):
        return _set_by_cpu([*endpoints.items()], known, topology.cpu)
    distribution = service.spec.traffic_distribution
    for endpoint in endpoints.values():
        if distribution == SAME_NODE and endpoint.node_name:
            endpoint.hints.for_nodes.append(ForNode(name=endpoint.node_name))
        if distribution in (*SAME_ZONE, SAME_NODE) and endpoint.zone:
            endpoint.hints.for_zones.append(ForZone(name=endpoint.zone))
    return ""


def _set_by_cpu(
    endpoints: Sequence[tuple[str, Endpoint]], known: Mapping[str, str], cpu: Mapping[str, Fraction]
) -> str:
    ready = [(identity, endpoint) for identity, endpoint in endpoints if endpoint.conditions.ready]
    if len(cpu) < 2:
        return "topology hints need ready nodes with CPUs in at least two zones"
    if any(not endpoint.zone for _, endpoint in ready):
        return "topology hints need a zone for the node of every endpoint"
    shares = {zone: amount * len(ready) / sum(cpu.values()) for zone, amount in cpu.items()}
    least = {zone: math.ceil(share / (1 + OVERLOAD_MAX)) for zone, share in shares.items()}
    if len(ready) < len(cpu) or sum(least.values()) > len(ready):
        return f"{len(ready)} endpoints are too few for a balanced distribution over {len(cpu)} zones"
    zones = {identity: known.get(identity, endpoint.zone) for identity, endpoint in ready}
    counts = Counter(zones.values())
    for identity, zone in [*zones.items()]:
        # Move only as many as a zone lacks, so that few slices change.
        lacking = [each for each in cpu if counts[each] < least[each]]
        if zone in cpu and (not lacking or counts[zone] <= least[zone]):
            continue
        receiver = min(lacking or cpu, key=lambda each: (counts[each] - shares[each], each))
        counts[zone] -= 1
        counts[receiver] += 1
        zones[identity] = receiver
    for identity, endpoint in ready:
        endpoint.hints.CopyFrom(EndpointHints(for_zones=[ForZone(name=zones[identity])]))
    return ""
