"""The mark of the nodes of `steer up --simulated`, which run no containers."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.core.v1 import Node

LABEL = "steersman.io/simulated"
# The identity of the process that writes the status of these nodes and their pods.
USER = "system:simulated-nodes"
NO_CONTAINERS = "the nodes of this cluster are simulated, and no container runs"


def is_simulated(node: Node) -> bool:
    """Return whether a node only reports its pods as running."""
    return node.metadata.labels.get(LABEL) == "true"
