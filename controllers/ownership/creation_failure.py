"""The condition ReplicaFailure: why a workload has fewer pods than desired."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from typing import TYPE_CHECKING

from steersman.rules.conditions import set_condition

if TYPE_CHECKING:
    from steersman.apps.v1 import ReplicaSetStatus
    from steersman.batch.v1 import JobStatus
    from steersman.core.v1 import Pod, ReplicationControllerStatus

REPLICA_FAILURE = "ReplicaFailure"
TOO_MANY_PENDING = "TooManyPendingPods"


def limit_pending(missing: int, active: Iterable[Pod], pending_max: int) -> tuple[int, str]:
    """Return how many of the missing pods to create now, and the reason if there are none.

    Pods above the limit are created when others have a node: a billion replicas must not fill the store.

    Args:
        missing: number of missing pods.
        active: the workload's pods that run or will run.
        pending_max: maximum number of pods without a node.
    """
    pending = sum(not pod.spec.node_name for pod in active)
    room = max(0, pending_max - pending)
    if missing > 0 and not room:
        return 0, f"{pending} pods wait for a node; {missing} more are created once these have one"
    return min(max(missing, 0), room), ""


def set_replica_failure(
    status: ReplicaSetStatus | ReplicationControllerStatus | JobStatus,
    message: str,
    now: datetime,
    *,
    reason: str = "FailedCreate",
) -> None:
    """Set the condition in a status; remove it if the message is empty."""
    if message:
        set_condition(status, REPLICA_FAILURE, "True", reason, message, now)
        return
    for index in reversed(range(len(status.conditions))):
        if status.conditions[index].type == REPLICA_FAILURE:
            del status.conditions[index]
