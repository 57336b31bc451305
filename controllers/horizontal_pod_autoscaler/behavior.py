"""Stabilization and rate limits of an autoscaler: spec.behavior.

    4 pods, 12 recommended, scaleUp policies "4 Pods per 15 s" and "100 Percent per 15 s", selectPolicy Max
    -> limit max(4 + 4, 4 * 2) = 8

Policies count from the number of replicas at the beginning of their period, which follows from the changes since.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

from steersman.rules.validation.workloads.autoscaling import PERIOD_S_MAX, STABILIZATION_S_MAX

if TYPE_CHECKING:
    from steersman.autoscaling.v2 import HPAScalingPolicy, HPAScalingRules


class ReplicaCount(NamedTuple):
    """A recommendation or a change of the number of replicas, at a monotonic time."""

    at_s: float
    replicas: int


@dataclass(frozen=True)
class ScalingHistory:
    """Recent decisions about one autoscaler. Lost when the controller restarts, which delays scaling down.

    Attributes:
        recommendations: numbers of replicas that the metrics called for.
        changes: replicas added, or removed if negative.
    """

    recommendations: Sequence[ReplicaCount] = ()
    changes: Sequence[ReplicaCount] = ()

    def recommended(self, replicas: int, now_s: float) -> ScalingHistory:
        """Return the history with a recommendation, and without expired ones."""
        kept = _since(self.recommendations, now_s - STABILIZATION_S_MAX)
        return replace(self, recommendations=(*kept, ReplicaCount(now_s, replicas)))

    def changed(self, replicas: int, now_s: float) -> ScalingHistory:
        """Return the history with a change, and without expired ones."""
        return replace(self, changes=(*_since(self.changes, now_s - PERIOD_S_MAX), ReplicaCount(now_s, replicas)))


class Limit(NamedTuple):
    """The number of replicas up to which, or down to which, policies allow scaling, and the policy that says so."""

    replicas: int
    policy: str


def _since(entries: Sequence[ReplicaCount], start_s: float) -> list[ReplicaCount]:
    return [entry for entry in entries if entry.at_s > start_s]


def stabilize(current: int, wanted: int, history: ScalingHistory, up_s: float, down_s: float, now_s: float) -> int:
    """Return the smallest change that was recommended within the stabilization window of its direction."""
    up = min([wanted, *(entry.replicas for entry in _since(history.recommendations, now_s - up_s))])
    down = max([wanted, *(entry.replicas for entry in _since(history.recommendations, now_s - down_s))])
    return min(max(current, up), down)


def limit(current: int, rules: HPAScalingRules, history: ScalingHistory, now_s: float, *, up: bool) -> Limit:
    """Return the limit of an HPAScalingRules message in one direction, at best the current number."""
    if rules.select_policy == "Disabled":
        return Limit(current, "selectPolicy Disabled")
    limits = [_limit_of(policy, current, history, now_s, up=up) for policy in rules.policies]
    # The largest change is the highest limit for scaling up, and the lowest for scaling down.
    largest = max if up == (rules.select_policy != "Min") else min
    found = largest(limits, key=lambda each: each.replicas)
    return found._replace(replicas=max(current, found.replicas) if up else min(current, found.replicas))


def _limit_of(policy: HPAScalingPolicy, current: int, history: ScalingHistory, now_s: float, *, up: bool) -> Limit:
    changed = sum(entry.replicas for entry in _since(history.changes, now_s - policy.period_seconds))
    start = current - changed
    # Percentages are rounded up in both directions, so that a small one does not prevent every change.
    change = policy.value if policy.type == "Pods" else -(-start * policy.value // 100)
    name = f"{policy.value} {policy.type} per {policy.period_seconds} s"
    return Limit(start + change if up else max(0, start - change), name)
