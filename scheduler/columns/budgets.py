"""PodDisruptionBudgets, which preemption respects where it can."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from steersman.policy.v1 import PodDisruptionBudget
from steersman.rules.selectors import Selector, selector_of

from scheduler.model.pod import PodInfo


@dataclass(frozen=True)
class DisruptionBudget:
    """A PodDisruptionBudget.

    Attributes:
        selector: selects its pods in the namespace.
        allowed: number of disruptions allowed now.
        disrupted: names of pods whose disruption is already counted.
    """

    selector: Selector
    allowed: int
    disrupted: frozenset[str]


def budget_of(message: PodDisruptionBudget) -> DisruptionBudget:
    """Read a budget; one without a selector selects no pod."""
    spec, status = message.spec, message.status
    return DisruptionBudget(
        selector_of(spec.selector, spec.HasField("selector")),
        status.disruptions_allowed,
        frozenset(status.disrupted_pods),
    )


class Budgets:
    """All budgets, by namespace and name."""

    def __init__(self) -> None:
        self._by_namespace: dict[str, dict[str, DisruptionBudget]] = {}

    def set(self, namespace: str, name: str, budget: DisruptionBudget | None) -> None:
        """Update a budget, or remove it (None)."""
        here = self._by_namespace.setdefault(namespace, {})
        if budget is not None:
            here[name] = budget
        else:
            here.pop(name, None)
            if not here:
                del self._by_namespace[namespace]

    def violations(self, pods: Sequence[PodInfo]) -> list[bool] | None:
        """Return for each pod whether its eviction violates a budget after those before it; None if none does."""
        if not self._by_namespace:
            return None
        left: dict[DisruptionBudget, int] = {}
        broken = [self._breaks(pod, left) for pod in pods]
        return broken if any(broken) else None

    def _breaks(self, pod: PodInfo, left: dict[DisruptionBudget, int]) -> bool:
        broken = False
        for budget in self._by_namespace.get(pod.namespace, {}).values():
            if pod.name not in budget.disrupted and budget.selector.matches(pod.template.labels):
                left[budget] = left.get(budget, budget.allowed) - 1
                broken |= left[budget] < 0
        return broken
