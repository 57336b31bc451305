"""Capacity of nodes, and the check that a pod fits."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from decimal import Decimal
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.rules.quota import pod_amounts

from apiserver import errors

if TYPE_CHECKING:
    from steersman.core.v1 import Node, Pod

PODS = "pods"
Amounts = Mapping[str, Decimal]


def pod_requests(pod: Pod) -> Amounts:
    """Return the resources that a pod requests, and one of the node's pods."""
    return {
        **{name: amount for name, amount in pod_amounts(pod.spec, "requests").items() if amount > 0},
        PODS: Decimal(1),
    }


def allocatable_of(node: Node) -> Amounts:
    """Return a node's allocatable resources; empty if it has not reported them yet."""
    return {name: _parse(amount.value) for name, amount in node.status.allocatable.items()}


def _parse(text: str) -> Decimal:
    """Parse a quantity; an invalid one, which only an old store can contain, counts as nothing."""
    try:
        return quantity.parse(text)
    except quantity.QuantityError:
        return Decimal(0)


def check_capacity(pod: str, node: str, requested: Amounts, allocatable: Amounts, others: Iterable[Amounts]) -> None:
    """Check that a pod fits on a node.

    Args:
        pod: name of the pod.
        node: name of the node.
        requested: the pod's requests.
        allocatable: the node's allocatable resources; empty: unknown, and every pod fits.
        others: the requests of each pod on the node.

    Raises:
        NodeFull: too little of a resource is free.
    """
    if not allocatable:
        return
    free = {name: allocatable.get(name, Decimal(0)) for name in requested}
    for each in others:
        for name in free:
            free[name] -= each.get(name, Decimal(0))
    short = next((name for name in requested if requested[name] > free[name]), None)
    if short is not None:
        left = quantity.show(max(free[short], Decimal(0)))
        raise errors.NodeFull(pod, node, short, quantity.show(requested[short]), left)
