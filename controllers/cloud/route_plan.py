"""The routes of a node: one for each of its pod CIDRs."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

from steersman.clock import to_timestamp
from steersman.core.v1.node_pb2 import Node, NodeCondition
from steersman.rules.conditions import condition
from steersman.rules.nodes.cloud import NO_ROUTE

NETWORK_UNAVAILABLE = "NetworkUnavailable"


@dataclass(frozen=True)
class RouteChanges:
    """Destinations of the routes to create and to delete."""

    created: tuple[str, ...]
    deleted: tuple[str, ...]


def destinations(node: Node | None) -> tuple[str, ...]:
    """Return the pod CIDRs of a node; none if it does not exist."""
    if node is None:
        return ()
    return tuple(node.spec.pod_cidrs) or ((node.spec.pod_cidr,) if node.spec.pod_cidr else ())


def changes(name: str, node: Node | None, routes: Mapping[str, str]) -> RouteChanges:
    """Return the changes for one node.

    Args:
        name: name of the node.
        node: the node; None if it was deleted.
        routes: node names by destination, of all existing routes.
    """
    wanted = destinations(node)
    return RouteChanges(
        created=tuple(cidr for cidr in wanted if routes.get(cidr) != name),
        deleted=tuple(cidr for cidr, owner in routes.items() if owner == name and cidr not in wanted),
    )


def with_network(node: Node, *, available: bool, now: datetime) -> Node:
    """Return a node whose condition says whether its pods can be reached."""
    status, reason = ("False", "RouteCreated") if available else ("True", NO_ROUTE)
    known = condition(node, NETWORK_UNAVAILABLE)
    result = Node()
    result.CopyFrom(node)
    if known is not None and known.status == status:
        return result
    stamp = to_timestamp(now, whole_seconds=True)
    kept = [each for each in node.status.conditions if each.type != NETWORK_UNAVAILABLE]
    del result.status.conditions[:]
    result.status.conditions.extend(kept)
    result.status.conditions.append(
        NodeCondition(
            type=NETWORK_UNAVAILABLE,
            status=status,
            reason=reason,
            message="the cloud routes packets to the pods" if available else "the cloud has no route to the pods",
            last_heartbeat_time=stamp,
            last_transition_time=stamp,
        )
    )
    return result
