"""The status of a PodDisruptionBudget, from its pods and the scale of their controllers."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from steersman.clock import from_timestamp, to_timestamp
from steersman.policy.v1.pod_disruption_budget_pb2 import PodDisruptionBudget, PodDisruptionBudgetStatus
from steersman.rules import selectors
from steersman.rules.conditions import FINISHED, condition, is_ready, set_condition
from steersman.rules.workloads.int_or_string import scaled_value

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

DISRUPTION_ALLOWED, DISRUPTION_TARGET = "DisruptionAllowed", "DisruptionTarget"
SUFFICIENT, INSUFFICIENT, SYNC_FAILED = "SufficientPods", "InsufficientPods", "SyncFailed"
# The nodeagent's own reason: such a pod may end long before it is deleted.
BY_KUBELET = "TerminationByKubelet"
# Within this time a pod whose eviction was granted is deleted, or it counts as healthy again.
DELETION_TIMEOUT = timedelta(minutes=2)


@dataclass(frozen=True)
class DisruptedPods:
    """Pods whose eviction was granted.

    Attributes:
        expected: when it was, by name; their deletion is still to be seen.
        overdue: names of those that were not deleted in time.
    """

    expected: Mapping[str, datetime]
    overdue: Sequence[str]

    def next_timeout(self) -> datetime | None:
        """Return when the first expected eviction is overdue."""
        return min(self.expected.values()) + DELETION_TIMEOUT if self.expected else None


def selector_of(budget: PodDisruptionBudget) -> selectors.Selector:
    """Return the selector of a budget; a budget without one has no pods."""
    return selectors.of_message(budget.spec.selector) if budget.spec.HasField("selector") else selectors.NOTHING


def covers(budget: PodDisruptionBudget, labels: Mapping[str, str]) -> bool:
    """Return whether a pod counts for a budget of its namespace."""
    return selector_of(budget).matches(labels)


def needs_scale(budget: PodDisruptionBudget) -> bool:
    """Return whether the budget depends on the desired number of pods: a percentage, or maxUnavailable."""
    return budget.spec.HasField("max_unavailable") or budget.spec.min_available.type != 0


def disrupted(budget: PodDisruptionBudget, pods: Sequence[Pod], now: datetime) -> DisruptedPods:
    """Split the pods whose eviction was granted into expected and overdue ones; drop deleted pods."""
    expected: dict[str, datetime] = {}
    overdue: list[str] = []
    granted = {name: from_timestamp(stamp) for name, stamp in budget.status.disrupted_pods.items()}
    for pod in pods:
        at = granted.get(pod.metadata.name)
        if at is None or pod.metadata.HasField("deletion_timestamp"):
            continue
        if at + DELETION_TIMEOUT < now:
            overdue.append(pod.metadata.name)
        else:
            # After a step of the clock, the time may be in the future.
            expected[pod.metadata.name] = min(at, now)
    return DisruptedPods(expected, overdue)


def status(
    budget: PodDisruptionBudget, pods: Sequence[Pod], scale: int, granted: DisruptedPods, now: datetime
) -> PodDisruptionBudgetStatus:
    """Return the observed status.

    Args:
        budget: the object.
        pods: the pods that it covers.
        scale: replicas that the controllers of these pods ask for; counts only if `needs_scale`.
        granted: from `disrupted`.
        now: present time.
    """
    expected = scale if needs_scale(budget) else len(pods)
    if not budget.spec.HasField("min_available") and not budget.spec.HasField("max_unavailable"):
        # As in Kubernetes, a budget without a limit allows nothing.
        expected = 0
    if budget.spec.HasField("max_unavailable"):
        desired = max(0, expected - scaled_value(budget.spec.max_unavailable, expected))
    else:
        desired = scaled_value(budget.spec.min_available, expected)
    healthy = sum(
        is_ready(pod) and not pod.metadata.HasField("deletion_timestamp") and pod.metadata.name not in granted.expected
        for pod in pods
    )
    # Without pods nothing is allowed: the first ones may be there before this status is.
    allowed = max(0, healthy - desired) if expected > 0 else 0
    result = PodDisruptionBudgetStatus(
        observed_generation=budget.metadata.generation,
        disruptions_allowed=allowed,
        current_healthy=healthy,
        desired_healthy=desired,
        expected_pods=expected,
        conditions=budget.status.conditions,
    )
    for name, at in granted.expected.items():
        result.disrupted_pods[name] = to_timestamp(at)
    _set_condition(result, budget, SUFFICIENT if allowed else INSUFFICIENT, "", now)
    return result


def failed_status(budget: PodDisruptionBudget, message: str, now: datetime) -> PodDisruptionBudgetStatus:
    """Return the status of a budget whose pods cannot be counted: it allows nothing."""
    result = PodDisruptionBudgetStatus()
    result.CopyFrom(budget.status)
    result.observed_generation = budget.metadata.generation
    result.disruptions_allowed = 0
    _set_condition(result, budget, SYNC_FAILED, message, now)
    return result


def _set_condition(
    result: PodDisruptionBudgetStatus, budget: PodDisruptionBudget, reason: str, message: str, now: datetime
) -> None:
    value = "True" if reason == SUFFICIENT else "False"
    set_condition(result, DISRUPTION_ALLOWED, value, reason, message, now, generation=budget.metadata.generation)


def stale_at(pod: Pod) -> datetime | None:
    """Return when the DisruptionTarget condition of a running pod expires; None if it has none."""
    target = condition(pod, DISRUPTION_TARGET)
    if target is None or target.status != "True" or target.reason == BY_KUBELET:
        return None
    if pod.metadata.HasField("deletion_timestamp") or pod.status.phase in FINISHED:
        return None
    return from_timestamp(target.last_transition_time) + DELETION_TIMEOUT
