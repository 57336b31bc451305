"""Heartbeats of nodes: the streams that node agents hold, and the leases in which apiservers report them.

A node agent sends a heartbeat every second. Its apiserver writes nothing while they arrive. When they stop, the
apiserver lists the node as lost in its own lease, `kube-system/apiserver-ID`.

The durations here are those of the default interval. A cluster with a longer one multiplies them all by it (`scaled`).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.coordination.v1 import Lease
    from steersman.core.v1 import Pod

INTERVAL_S, INTERVAL_MAX_S = 1, 60
# A stream counts as broken when this many heartbeats are missing.
MISSING_MAX = 3
# Interval in which an apiserver renews its lease, and the time after which it counts as failed.
RENEW_S, EXPIRE_S = 3.0, 7.0

# The namespaces of the leases of apiservers, and of nodes.
NAMESPACE = "kube-system"
NODE_LEASES = "kube-node-lease"
IDENTITY_LABEL, IDENTITY = "apiserver.kubernetes.io/identity", "kube-apiserver"
CONNECTED, LOST = "steersman.io/connected-nodes", "steersman.io/lost-nodes"
# Both fit into the 256 KiB of an object's annotations: 5,000 nodes with names of 23 characters each.
LIST_BYTES_MAX = 120 * 1024

# Annotation of a node's own Lease: the interval of its heartbeats, in seconds. Machines differ while it is changed.
INTERVAL = "steersman.io/heartbeat-interval"

# The reason of the condition Ready=False that a node agent writes when it is stopped; its containers keep running.
AGENT_STOPPED = "NodeAgentStopped"

# Annotation of pods that move at once when their node is lost, and never run twice. The node stops them when its
# heartbeats are not confirmed for FENCE_S, also during an outage of the control plane.
FAILOVER, FENCED = "steersman.io/failover", "fenced"
FENCE_S = 9.0
# Time for killing the containers, and for clocks that run at different speeds.
FENCE_MARGIN_S = 2.0
# Time from the loss of a node until its fenced pods have certainly ended.
FENCED_AFTER_S = FENCE_S + FENCE_MARGIN_S - MISSING_MAX * INTERVAL_S


def scaled(duration_s: float, interval_s: int) -> float:
    """Return a duration of this module for a cluster with another interval of heartbeats."""
    return duration_s * interval_s / INTERVAL_S


def interval_of(lease: Lease) -> int:
    """Return the interval that a node has announced in its Lease; 0 if there is none, as up to release 0.2.0."""
    text = lease.metadata.annotations.get(INTERVAL, "")
    return min(int(text), INTERVAL_MAX_S) if text.isdecimal() and len(text) <= 2 else 0


def is_fenced(pod: Pod) -> bool:
    """Return whether a pod is stopped by its node when that loses the control plane."""
    return pod.metadata.annotations.get(FAILOVER) == FENCED


def is_apiserver_lease(lease: Lease) -> bool:
    """Return whether a Lease is that of an apiserver."""
    return lease.metadata.namespace == NAMESPACE and lease.metadata.labels.get(IDENTITY_LABEL) == IDENTITY


def nodes_in(lease: Lease, annotation: str) -> frozenset[str]:
    """Return the nodes that an apiserver lists as CONNECTED or LOST."""
    return frozenset(lease.metadata.annotations.get(annotation, "").split())


def to_annotation(nodes: Iterable[str]) -> str:
    """Return the value of either annotation. Nodes above the size limit are left out: their own Leases count."""
    text = " ".join(sorted(nodes))
    return text if len(text) <= LIST_BYTES_MAX else text[: text.rindex(" ", 0, LIST_BYTES_MAX)]
