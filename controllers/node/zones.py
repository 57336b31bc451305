"""Eviction rates by zone, from the share of unreachable nodes.

If all nodes are unreachable, the control plane is probably disconnected, and no pods are evicted. If most nodes of a
zone are unreachable, evictions slow down in a large zone and stop in a small one.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.core.v1 import Node

ZONE, REGION = "topology.kubernetes.io/zone", "topology.kubernetes.io/region"


class ZoneState(Enum):
    """Disruption of a zone."""

    NORMAL = "normal"
    PARTIAL_DISRUPTION = "partial disruption"
    FULL_DISRUPTION = "full disruption"


@dataclass(frozen=True)
class EvictionRates:
    """Eviction rates, from flags.

    Attributes:
        normal_per_s: unreachable nodes per second and zone whose pods are evicted.
        secondary_per_s: the same rate for a large, unhealthy zone.
        large_zone: number of nodes above which a zone is large.
        unhealthy_share: share of unreachable nodes from which a zone is unhealthy.
    """

    normal_per_s: float = 0.1
    secondary_per_s: float = 0.01
    large_zone: int = 50
    unhealthy_share: float = 0.55


def zone_of(node: Node) -> str:
    """Return the region and zone of a node; all nodes without these labels share one."""
    labels = node.metadata.labels
    return f"{labels.get(REGION, '')}/{labels.get(ZONE, '')}"


def state_of(ready: int, lost: int, rates: EvictionRates) -> ZoneState:
    """Return the state of a zone from its numbers of nodes."""
    if lost and not ready:
        return ZoneState.FULL_DISRUPTION
    # One or two unreachable nodes do not make a small zone unhealthy.
    if lost > 2 and lost / (ready + lost) >= rates.unhealthy_share:
        return ZoneState.PARTIAL_DISRUPTION
    return ZoneState.NORMAL


def evictions_per_s(nodes: Iterable[tuple[str, bool]], rates: EvictionRates) -> Mapping[str, float]:
    """Return the eviction rate of each zone in nodes per second; empty if all nodes are unreachable.

    Args:
        nodes: zone of each node; True if the node is ready.
        rates: rates from the flags.
    """
    counts: dict[str, list[int]] = {}
    for zone, ready in nodes:
        counts.setdefault(zone, [0, 0])[ready] += 1
    states = {zone: state_of(ready, lost, rates) for zone, (lost, ready) in counts.items()}
    if all(state is ZoneState.FULL_DISRUPTION for state in states.values()):
        return {}
    found: dict[str, float] = {}
    for zone, state in states.items():
        found[zone] = rates.normal_per_s
        if state is ZoneState.PARTIAL_DISRUPTION:
            found[zone] = rates.secondary_per_s if sum(counts[zone]) > rates.large_zone else 0.0
    return found
