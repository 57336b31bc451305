"""Node health, the taints that follow from it, and the eviction of pods that do not tolerate them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import datetime
from enum import Enum
from typing import TYPE_CHECKING

from google.protobuf.timestamp_pb2 import Timestamp
from steersman.clock import to_timestamp
from steersman.core.v1.node_pb2 import Node, NodeStatus, Taint
from steersman.rules.conditions import condition
from steersman.rules.nodes.failover import NOT_READY, OUT_OF_SERVICE, UNREACHABLE, effective_tolerations
from steersman.rules.nodes.heartbeats import AGENT_STOPPED
from steersman.rules.tolerations import toleration_s

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

_PRESSURE = {
    "MemoryPressure": "node.kubernetes.io/memory-pressure",
    "DiskPressure": "node.kubernetes.io/disk-pressure",
    "PIDPressure": "node.kubernetes.io/pid-pressure",
    "NetworkUnavailable": "node.kubernetes.io/network-unavailable",
}
UNSCHEDULABLE = "node.kubernetes.io/unschedulable"
_OURS = frozenset({NOT_READY, UNREACHABLE, UNSCHEDULABLE, *_PRESSURE.values()})
_REPORTED = ("Ready", "MemoryPressure", "DiskPressure", "PIDPressure")


class Evictions(Enum):
    """Permission to evict pods from a node that is not ready."""

    ALLOWED = "allowed"
    BEGUN_ONLY = "only if they have begun"
    STOPPED = "stopped"


def is_agent_stopped(node: Node) -> bool:
    """Return whether the agent of a node has reported that it stops; the containers keep running."""
    ready = condition(node, "Ready")
    return ready is not None and ready.reason == AGENT_STOPPED


def unknown_status(node: Node, now: datetime) -> NodeStatus | None:
    """Return the status of an unreachable node, with unknown conditions; None if nothing is to be written."""
    if is_agent_stopped(node):
        # Its agent was stopped on purpose, as for an update, and the containers run. The node is not ready, not lost.
        return None
    result = NodeStatus()
    result.CopyFrom(node.status)
    stamp = to_timestamp(now, whole_seconds=True)
    changed = False
    for name in _REPORTED:
        known = next((c for c in result.conditions if c.type == name), None)
        if known is None:
            known = result.conditions.add(type=name)
        if known.status != "Unknown":
            known.status = "Unknown"
            known.reason = "NodeStatusUnknown"
            known.message = "Kubelet stopped posting node status."
            known.last_transition_time.CopyFrom(stamp)
            changed = True
    return result if changed else None


def is_evicting(node: Node) -> bool:
    """Return whether a node has a NoExecute taint because it is not ready or unreachable."""
    return any(taint.effect == "NoExecute" and taint.key in (NOT_READY, UNREACHABLE) for taint in node.spec.taints)


def taints(node: Node, evictions: Evictions, now: datetime) -> list[Taint]:
    """Return the taints that follow from a node's conditions, with the taints of other writers unchanged."""
    stamp = to_timestamp(now, whole_seconds=True)
    wanted: list[tuple[str, str]] = []
    ready = condition(node, "Ready")
    if ready is None or ready.status != "True":
        key = UNREACHABLE if ready is not None and ready.status == "Unknown" else NOT_READY
        wanted.append((key, "NoSchedule"))
        if evictions is Evictions.ALLOWED or (evictions is Evictions.BEGUN_ONLY and is_evicting(node)):
            wanted.append((key, "NoExecute"))
    for name, key in _PRESSURE.items():
        pressure = condition(node, name)
        if pressure is not None and pressure.status == "True":
            wanted.append((key, "NoSchedule"))
    if node.spec.unschedulable:
        wanted.append((UNSCHEDULABLE, "NoSchedule"))
    known = {(taint.key, taint.effect): taint for taint in node.spec.taints}
    result = [_stamped(taint, stamp) for taint in node.spec.taints if taint.key not in _OURS]
    for key, effect in wanted:
        existing = known.get((key, effect))
        result.append(existing if existing is not None else Taint(key=key, effect=effect, time_added=stamp))
    return result


def _stamped(taint: Taint, stamp: Timestamp) -> Taint:
    """Return a taint with its timeAdded, from which tolerationSeconds count; manual taints often lack it."""
    if taint.effect != "NoExecute" or taint.HasField("time_added"):
        return taint
    return Taint(key=taint.key, value=taint.value, effect=taint.effect, time_added=stamp)


def evict_in_s(pod: Pod, node_taints: Sequence[Taint], age_s: Callable[[Taint], float]) -> float | None:
    """Return the seconds until NoExecute taints evict a pod; None if it may stay.

    Args:
        pod: the pod.
        node_taints: taints of its node.
        age_s: returns the age of a taint in seconds.
    """
    due: list[float] = []
    for taint in node_taints:
        if taint.effect != "NoExecute":
            continue
        limit_s = toleration_s(effective_tolerations(pod), taint)
        if limit_s == 0:
            due.append(0.0)
        # Without timeAdded, the next sync of the node sets it.
        elif limit_s is not None and taint.HasField("time_added"):
            due.append(max(0.0, limit_s - age_s(taint)))
    return min(due) if due else None


def eviction_cause(node: Node, taint: Taint, age_s: float) -> str:
    """Return the reason, for people, why a taint evicts a pod."""
    state = {UNREACHABLE: "unreachable", NOT_READY: "not ready"}.get(taint.key)
    if state is not None:
        return f"node {node.metadata.name} was {state} for {age_s:.0f} s, which is as long as the pod tolerates"
    if taint.key == OUT_OF_SERVICE:
        return f"node {node.metadata.name} is off (taint {taint.key})"
    return f"the pod does not tolerate the taint {taint.key} of node {node.metadata.name}"
