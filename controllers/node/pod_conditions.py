"""The conditions of pods that follow from an unreachable node, and from its return."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime

from steersman.core.v1 import Pod
from steersman.rules.conditions import has_condition, is_active, is_ready, set_condition
from steersman.rules.nodes import failover
from steersman.rules.nodes.failover import NODE_UNREACHABLE


def while_unreachable(
    pod: Pod, exclusive_claims: Sequence[str], now: datetime, *, may_replace: bool, without_surge: str = ""
) -> Pod | None:
    """Return a pod of an unreachable node as not ready, so that Services drop it; None if nothing changes.

    Args:
        pod: the pod.
        exclusive_claims: its claims that a replacement could not use.
        now: the current time.
        may_replace: False while so many nodes are unreachable that the fault may be the control plane's.
        without_surge: the pod's Deployment, if its strategy allows no pod above `replicas`.
    """
    changed = Pod()
    changed.CopyFrom(pod)
    if is_ready(pod):
        set_condition(changed.status, "Ready", "False", "NodeNotReady", "", now)
    # A replacement that has begun is not taken back when more nodes are lost.
    if is_active(pod) and (without_surge or not failover.is_replaceable(pod)):
        if without_surge:
            reason = failover.NO_SURGE
            text = f"deployment {without_surge} allows no extra pod (strategy Recreate, or maxSurge 0)"
        elif exclusive_claims:
            reason, text = failover.VOLUME_IN_USE, f"only one node at a time can use claim {exclusive_claims[0]}"
        elif may_replace:
            reason, text = failover.REPLACEABLE, "no volume prevents a replacement on another node"
        else:
            reason, text = failover.EVICTIONS_SUSPENDED, "too many nodes are unreachable for replacements"
        message = f"node {pod.spec.node_name} is unreachable; {text}"
        set_condition(changed.status, NODE_UNREACHABLE, "True", reason, message, now)
    return changed if changed.status != pod.status else None


def after_return(pod: Pod, now: datetime) -> Pod | None:
    """Return a pod whose node is reachable; None if nothing changes. Its agent reports whether it is ready."""
    if not has_condition(pod, NODE_UNREACHABLE):
        return None
    changed = Pod()
    changed.CopyFrom(pod)
    set_condition(changed.status, NODE_UNREACHABLE, "False", failover.NODE_RETURNED, "", now)
    return changed
