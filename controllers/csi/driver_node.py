"""Nodes that run a CSI driver, and the choice among them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from steersman.rules.conditions import is_ready
from steersman.rules.pods.node_affinity import NAME_FIELD, NodeTerm, node_term

from component_base.node_channels import address_of

if TYPE_CHECKING:
    from steersman.core.v1 import Node, PersistentVolume
    from steersman.storage.v1 import CSINode


@dataclass(frozen=True)
class DriverNode:
    """A node that runs a driver.

    Attributes:
        name: its name.
        address: address of its agent; empty: it has reported none.
        driver: the driver.
        node_id: the driver's name for the node.
        labels: labels of the node.
        topology: the segments from which volumes of the driver reach the node; empty: it has no topology.
        is_ready: whether calls can succeed.
        version: changes with the registered drivers.
    """

    name: str
    address: str
    driver: str
    node_id: str
    labels: Mapping[str, str]
    topology: Mapping[str, str]
    is_ready: bool
    version: str

    def matches(self, terms: Sequence[NodeTerm] | None) -> bool:
        """Return whether the node matches a node affinity; None: all do."""
        return terms is None or any(term.matches(self.labels, {NAME_FIELD: self.name}) for term in terms)


def is_reachable(node: Node) -> bool:
    """Return whether the agent of a node can be called."""
    return is_ready(node) and bool(address_of(node))


def driver_node(node: Node, csi_node: CSINode, driver: str) -> DriverNode | None:
    """Return a driver's node; None if the driver is not registered there."""
    entry = next((each for each in csi_node.spec.drivers if each.name == driver), None)
    labels = dict(node.metadata.labels)
    if entry is None:
        return None
    # The agent sets the labels before it registers the driver, but we may learn of them later.
    is_located = all(key in labels for key in entry.topology_keys)
    return DriverNode(
        name=node.metadata.name,
        address=address_of(node),
        driver=driver,
        node_id=entry.node_id,
        labels=labels,
        topology={key: labels.get(key, "") for key in entry.topology_keys},
        is_ready=is_located and is_reachable(node),
        version=csi_node.metadata.resource_version,
    )


def affinity_terms(volume: PersistentVolume) -> tuple[NodeTerm, ...] | None:
    """Return the terms of a PersistentVolume's node affinity, of which a node must match one; None: any node does."""
    if not volume.spec.node_affinity.HasField("required"):
        return None
    found = map(node_term, volume.spec.node_affinity.required.node_selector_terms)
    return tuple(term for term in found if term is not None)


def pick(nodes: Iterable[DriverNode], terms: Sequence[NodeTerm] | None = None) -> DriverNode | None:
    """Return the first ready node by name that matches a node affinity; None: there is none."""
    ready = (node for node in nodes if node.is_ready and node.matches(terms))
    return min(ready, key=lambda node: node.name, default=None)
