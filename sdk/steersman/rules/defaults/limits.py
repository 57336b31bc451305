"""Defaults of LimitRanges and PriorityClasses."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.core.v1 import LimitRange
    from steersman.scheduling.v1 import PriorityClass


def limit_range(obj: LimitRange) -> None:
    """Fill in the missing limits of containers: `default` from `max`, `defaultRequest` from `default` or `min`."""
    for item in obj.spec.limits:
        if item.type != "Container":
            continue
        for name, amount in item.max.items():
            if name not in item.default:
                item.default[name] = amount.value
        for name, amount in item.default.items():
            if name not in item.default_request:
                item.default_request[name] = amount.value
        for name, amount in item.min.items():
            if name not in item.default_request:
                item.default_request[name] = amount.value


def priority_class(obj: PriorityClass) -> None:
    """Set the preemption policy: pods of a class preempt others."""
    if not obj.preemption_policy:
        obj.preemption_policy = "PreemptLowerPriority"
