"""Evictions and PodDisruptionBudgets: the budget's decision, and the record of the eviction in its status."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from google.protobuf.timestamp_pb2 import Timestamp
from steersman.rules import selectors
from steersman.rules.conditions import is_ready

from apiserver import errors

if TYPE_CHECKING:
    from steersman.core.v1 import Pod
    from steersman.policy.v1 import PodDisruptionBudget, PodDisruptionBudgetStatus

# Maximum number of evictions that the disruption controller has not observed yet.
DISRUPTED_PODS_MAX = 2000
RETRY_S = 10.0
ALWAYS_ALLOW = "AlwaysAllow"
DISRUPTION_ALLOWED, SYNC_FAILED = "DisruptionAllowed", "SyncFailed"


def bypasses_budget(pod: Pod) -> bool:
    """Return whether a pod can be evicted without a budget: pending, finished or terminating."""
    return pod.status.phase in ("Pending", "Succeeded", "Failed") or pod.metadata.HasField("deletion_timestamp")


def find_budget(pod: Pod, budgets: Iterable[PodDisruptionBudget]) -> PodDisruptionBudget | None:
    """Return the budget that selects a pod; None: no budget does.

    Raises:
        FailedPrecondition: several budgets select the pod, which Kubernetes does not support.
    """
    found = []
    for budget in budgets:
        if not budget.spec.HasField("selector"):
            continue
        try:
            if selectors.of_message(budget.spec.selector).matches(pod.metadata.labels):
                found.append(budget)
        except selectors.SelectorError:
            continue
    if len(found) > 1:
        names = ", ".join(sorted(budget.metadata.name for budget in found))
        raise errors.FailedPrecondition(f"pod {pod.metadata.name!r} has more than one PodDisruptionBudget: {names}")
    return found[0] if found else None


def is_exempt_from_budget(pod: Pod, budget: PodDisruptionBudget) -> bool:
    """Return whether the eviction of a pod is not counted, because the pod is not ready."""
    if is_ready(pod):
        return False
    if budget.spec.unhealthy_pod_eviction_policy == ALWAYS_ALLOW:
        return True
    status = budget.status
    return bool(status.desired_healthy > 0 and status.current_healthy >= status.desired_healthy)


def record_eviction(budget: PodDisruptionBudget, pod_name: str, now: Timestamp) -> None:
    """Record the eviction of a pod in the budget's status.

    Raises:
        DisruptionRefused: the budget allows no eviction now.
    """
    name, status = budget.metadata.name, budget.status
    if status.observed_generation < budget.metadata.generation:
        raise errors.DisruptionRefused(
            pod_name, name, "the disruption controller has not processed its last change yet", RETRY_S
        )
    if len(status.disrupted_pods) >= DISRUPTED_PODS_MAX and pod_name not in status.disrupted_pods:
        raise errors.DisruptionRefused(
            pod_name, name, f"{len(status.disrupted_pods)} evictions are in progress", RETRY_S
        )
    if status.disruptions_allowed <= 0:
        raise errors.DisruptionRefused(pod_name, name, _why_none(status), 0.0)
    status.disruptions_allowed -= 1
    status.disrupted_pods[pod_name] = now
    if status.disruptions_allowed == 0:
        _set_condition(status, budget.metadata.generation, now)


def _why_none(status: PodDisruptionBudgetStatus) -> str:
    found = next((each for each in status.conditions if each.type == DISRUPTION_ALLOWED), None)
    if found is not None and found.status == "False" and found.reason == SYNC_FAILED:
        # The other fields of the status are outdated.
        return f"its pods could not be counted: {found.message}"
    return f"it needs {status.desired_healthy} healthy pods and has {status.current_healthy}"


def _set_condition(status: PodDisruptionBudgetStatus, generation: int, now: Timestamp) -> None:
    found = next((each for each in status.conditions if each.type == DISRUPTION_ALLOWED), None)
    condition = found if found is not None else status.conditions.add(type=DISRUPTION_ALLOWED)
    if condition.status != "False":
        condition.last_transition_time.CopyFrom(now)
    condition.status, condition.reason, condition.message = "False", "InsufficientPods", ""
    condition.observed_generation = generation
