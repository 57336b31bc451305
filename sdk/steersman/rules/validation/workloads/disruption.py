"""Rules of PodDisruptionBudgets."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import meta
from steersman.rules.validation.meta import not_negative, one_of
from steersman.rules.validation.names import violation
from steersman.rules.validation.workloads.workload import at_most_all

if TYPE_CHECKING:
    from steersman.policy.v1 import PodDisruptionBudget, PodDisruptionBudgetStatus


def budget(obj: PodDisruptionBudget) -> list[FieldViolation]:
    """Return the violations in a PodDisruptionBudget."""
    spec = obj.spec
    found: list[FieldViolation] = []
    if spec.HasField("min_available") and spec.HasField("max_unavailable"):
        found += violation("spec", "minAvailable and maxUnavailable may not be given together")
    for name, shown in (("min_available", "minAvailable"), ("max_unavailable", "maxUnavailable")):
        if spec.HasField(name):
            found += at_most_all(f"spec.{shown}", getattr(spec, name))
    found += meta.selector("spec.selector", spec.selector)
    if spec.HasField("unhealthy_pod_eviction_policy"):
        policies = ("IfHealthyBudget", "AlwaysAllow")
        found += one_of("spec.unhealthyPodEvictionPolicy", spec.unhealthy_pod_eviction_policy, policies)
    return found


def budget_status(status: PodDisruptionBudgetStatus) -> list[FieldViolation]:
    """Return the violations in a budget's status."""
    found = meta.conditions("status.conditions", status.conditions)
    for name in ("disruptions_allowed", "current_healthy", "desired_healthy", "expected_pods"):
        found += not_negative(f"status.{status.DESCRIPTOR.fields_by_name[name].json_name}", getattr(status, name))
    return found
