"""Order in which superfluous pods are deleted."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING

from steersman.clock import from_timestamp
from steersman.rules.conditions import available_at, is_ready

if TYPE_CHECKING:
    from steersman.core.v1 import Pod


def rank_for_deletion(pods: Sequence[Pod]) -> list[Pod]:
    """Return the pods in the order of their deletion when there are too many.

    As in Kubernetes: unscheduled, pending, not ready, lower deletion cost, more pods on the same node, ready for a
    shorter time, more restarts, younger.
    """
    per_node = Counter(pod.spec.node_name for pod in pods)

    def rank(pod: Pod) -> tuple[object, ...]:
        phase = {"Pending": 0, "Unknown": 1, "": 0}.get(pod.status.phase, 2)
        ready_at = available_at(pod, 0)
        restarts = max((c.restart_count for c in pod.status.container_statuses), default=0)
        return (
            bool(pod.spec.node_name),
            phase,
            is_ready(pod),
            _cost(pod),
            -per_node[pod.spec.node_name],
            -(ready_at.timestamp() if ready_at is not None else 0),
            -restarts,
            -from_timestamp(pod.metadata.creation_timestamp).timestamp(),
            pod.metadata.name,
        )

    return sorted(pods, key=rank)


def _cost(pod: Pod) -> int:
    try:
        return int(pod.metadata.annotations.get("controller.kubernetes.io/pod-deletion-cost", "0"))
    except ValueError:
        return 0
