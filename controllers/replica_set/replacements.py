"""Replacements that run beside the pods of unreachable nodes, and go when those return.

A pod and its replacements form a group, named after the first pod. With one replica:

    a runs                                     a
    a's node is unreachable, b is created      a (absent), b
    b's node too, c is created                 a (absent), b (absent), c
    a's node returns                           a (not ready), b (absent), c
    a is ready, c is deleted                   a, b (absent)
    b's toleration ends, or b returns          a
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from steersman.clock import from_timestamp
from steersman.core.v1 import Pod
from steersman.rules.conditions import condition, is_available, is_ready
from steersman.rules.nodes.failover import NO_SURGE, NODE_UNREACHABLE, REPLACES, TOLERATION_S

from controllers.ownership.deletion_rank import rank_for_deletion

# Time for a returned pod to become available. After it, a ready replacement stays and the pod goes.
RECOVERY = timedelta(seconds=TOLERATION_S)


@dataclass(frozen=True)
class Surplus:
    """Pods above the desired number.

    Attributes:
        delete: the pods to delete now.
        wait_s: seconds until the wait for a returned pod ends; None: no pod is waited for.
    """

    delete: Sequence[Pod] = ()
    wait_s: float | None = None


def group_of(pod: Pod) -> str:
    """Return the name of a pod's group."""
    return pod.metadata.annotations.get(REPLACES) or pod.metadata.name


def groups_to_fill(absent: Sequence[Pod], present: Sequence[Pod]) -> list[str]:
    """Return the groups that new pods join, in this order; groups without a present pod come first."""
    filled = set(map(group_of, present))
    return sorted(set(map(group_of, absent)), key=lambda group: (group in filled, group))


def surplus(present: Sequence[Pod], replicas: int, min_ready_s: int, now: datetime) -> Surplus:
    """Choose among too many pods: replacements of returned pods go first, but only once those serve again."""
    originals: dict[str, Pod] = {}
    needless: list[Pod] = []
    waits_s: list[float] = []
    waiting: set[str] = set()
    for pod in sorted(present, key=_age_in_group):
        original = originals.setdefault(group_of(pod), pod)
        if original is pod:
            continue
        if not is_ready(pod) or is_available(original, min_ready_s, now) or _allows_no_surge(original):
            needless.append(pod)
        elif (left_s := _recovery_left_s(original, now)) > 0:
            waits_s.append(left_s)
            waiting.update((pod.metadata.name, original.metadata.name))
    first = {pod.metadata.name for pod in needless}
    others = [pod for pod in rank_for_deletion(present) if pod.metadata.name not in first]
    ranked = [*reversed(needless), *sorted(others, key=lambda pod: pod.metadata.name in waiting)]
    count = len(present) - replicas - min(len(waits_s), replicas)
    return Surplus(ranked[: max(0, count)], min(waits_s) + 0.01 if waits_s else None)


def _allows_no_surge(pod: Pod) -> bool:
    """Return whether a pod must not have a replacement, which an earlier strategy or release has started."""
    found = condition(pod, NODE_UNREACHABLE)
    return found is not None and found.reason == NO_SURGE


def _age_in_group(pod: Pod) -> tuple[bool, int, str]:
    return REPLACES in pod.metadata.annotations, pod.metadata.creation_timestamp.seconds, pod.metadata.name


def _recovery_left_s(pod: Pod, now: datetime) -> float:
    returned = condition(pod, NODE_UNREACHABLE)
    if returned is None:
        return 0.0
    return (from_timestamp(returned.last_transition_time) + RECOVERY - now).total_seconds()
