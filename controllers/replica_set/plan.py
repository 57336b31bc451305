"""Plans the pods of a ReplicaSet or ReplicationController, and its status."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any

from steersman.apps.v1.replica_set_pb2 import ReplicaSet, ReplicaSetStatus
from steersman.clock import from_timestamp
from steersman.core.v1 import Pod, ReplicationController
from steersman.rules.conditions import is_active, is_available, is_ready, seconds_until_available
from steersman.rules.nodes.failover import asks_to_wait, is_replaceable

from controllers.ownership.creation_failure import TOO_MANY_PENDING, limit_pending, set_replica_failure
from controllers.replica_set import replacements
from controllers.replica_set.replacements import Surplus

if TYPE_CHECKING:
    from steersman.core.v1 import ReplicationControllerStatus

    from controllers.ownership.kinds import ReplicaOwner

# Maximum number of pods created or deleted in one round.
BURST = 500
# Maximum number of pods without a node.
PENDING_MAX = 5000
# Pods that fail within this time after their creation increase the back-off. The period is long enough to keep the
# longest delay.
FAILURES_WINDOW = timedelta(hours=1)
DELAY_MAX_S = 300.0


@dataclass(frozen=True)
class ReplicaSetPlan:
    """Changes to the pods of a ReplicaSet.

    Attributes:
        create: number of pods to create.
        delete: pods to delete.
        look_again_s: seconds after which the plan changes without an event; None: never.
        held_back: why missing pods are not created; empty: they are.
        replaces: for the first of the new pods, the groups that they join as replacements (`replacements.py`).
    """

    create: int = 0
    delete: Sequence[Pod] = ()
    look_again_s: float | None = None
    held_back: str = ""
    replaces: Sequence[str] = ()


def plan(replica_set: ReplicaOwner, pods: Sequence[Pod], now: datetime) -> ReplicaSetPlan:
    """Return the plan.

    Args:
        replica_set: a ReplicaSet or ReplicationController.
        pods: the pods that it controls.
        now: current time.
    """
    if replica_set.metadata.HasField("deletion_timestamp"):
        return ReplicaSetPlan()
    active, absent = _present_and_absent(replica_set, pods)
    missing = replica_set.spec.replicas - len(active)
    delay_s = _delay_s(pods, replica_set.spec.replicas, now) if missing > 0 else 0.0
    if delay_s > 0:
        return ReplicaSetPlan(look_again_s=delay_s)
    create, held_back = limit_pending(missing, active, PENDING_MAX)
    min_ready_s = replica_set.spec.min_ready_seconds
    extra = replacements.surplus(active, replica_set.spec.replicas, min_ready_s, now) if missing < 0 else Surplus()
    return ReplicaSetPlan(
        create=min(create, BURST),
        delete=extra.delete[:BURST],
        look_again_s=min(filter(None, (seconds_until_available(active, min_ready_s, now), extra.wait_s)), default=None),
        held_back=held_back,
        replaces=replacements.groups_to_fill(absent, active) if absent else (),
    )


def _present_and_absent(
    replica_set: ReplicaSet | ReplicationController, pods: Sequence[Pod]
) -> tuple[list[Pod], list[Pod]]:
    """Split the active pods. Absent ones are on unreachable nodes, and stay without counting while any is desired."""
    active = [pod for pod in pods if is_active(pod)]
    if not replica_set.spec.replicas or asks_to_wait(replica_set.spec.template.spec):
        return active, []
    absent = [pod for pod in active if is_replaceable(pod)]
    return [pod for pod in active if not is_replaceable(pod)] if absent else active, absent


def _delay_s(pods: Sequence[Pod], replicas: int, now: datetime) -> float:
    """Return the back-off in seconds before new pods replace ones that their node rejected or evicted.

    One failure of each replica is a round: 1 s after the first, 2 s after the second, 4 s after the third.
    """
    failed = [from_timestamp(pod.metadata.creation_timestamp) for pod in pods if pod.status.phase == "Failed"]
    # After a clock step, creation times may be in the future.
    recent = [created for created in failed if now - FAILURES_WINDOW < created <= now]
    if not recent:
        return 0.0
    rounds = -(-len(recent) // max(1, replicas))
    delay_s = min(DELAY_MAX_S, 2.0 ** min(rounds - 1, 10))
    return delay_s - (now - max(recent)).total_seconds()


def status(
    replica_set: ReplicaOwner, pods: Sequence[Pod], failure: str, now: datetime, *, held_back: str = ""
) -> ReplicaSetStatus | ReplicationControllerStatus:
    """Return the observed status.

    Args:
        replica_set: the object.
        pods: the pods that it owns and that match.
        failure: error of the last creation or deletion; empty if there was none.
        now: current time.
        held_back: from the plan.
    """
    active, _ = _present_and_absent(replica_set, pods)
    template = replica_set.spec.template.metadata.labels
    result = type(replica_set.status)(
        replicas=len(active),
        fully_labeled_replicas=sum(
            all(pod.metadata.labels.get(key) == value for key, value in template.items()) for pod in active
        ),
        ready_replicas=sum(map(is_ready, active)),
        available_replicas=sum(is_available(pod, replica_set.spec.min_ready_seconds, now) for pod in active),
        observed_generation=replica_set.metadata.generation,
    )
    if isinstance(result, ReplicaSetStatus):
        result.terminating_replicas = sum(pod.metadata.HasField("deletion_timestamp") for pod in pods)
    conditions: Any = replica_set.status.conditions
    result.conditions.extend(conditions)
    reason = "FailedCreate" if failure else TOO_MANY_PENDING
    set_replica_failure(result, failure or held_back, now, reason=reason)
    return result
