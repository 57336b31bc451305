"""Defaults of HorizontalPodAutoscalers."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.autoscaling.v2 import HorizontalPodAutoscaler, HorizontalPodAutoscalerBehavior

CPU_PERCENT = 80
PERIOD_S = 15
UP_PODS, UP_PERCENT, DOWN_PERCENT = 4, 100, 100


def autoscaler(obj: HorizontalPodAutoscaler) -> None:
    """Fill in a HorizontalPodAutoscaler."""
    spec = obj.spec
    if not spec.HasField("min_replicas"):
        spec.min_replicas = 1
    if not spec.metrics:
        metric = spec.metrics.add(type="Resource")
        metric.resource.name = "cpu"
        metric.resource.target.type = "Utilization"
        metric.resource.target.average_utilization = CPU_PERCENT
    if spec.HasField("behavior"):
        fill_behavior(spec.behavior)


def fill_behavior(behavior: HorizontalPodAutoscalerBehavior) -> None:
    """Fill in the rules for scaling up and down. The window for scaling down is a setting of the controller."""
    up, down = behavior.scale_up, behavior.scale_down
    if not up.HasField("stabilization_window_seconds"):
        up.stabilization_window_seconds = 0
    for rules, policies in (
        (up, (("Pods", UP_PODS), ("Percent", UP_PERCENT))),
        (down, (("Percent", DOWN_PERCENT),)),
    ):
        if not rules.HasField("select_policy"):
            rules.select_policy = "Max"
        if not rules.policies:
            for kind, value in policies:
                rules.policies.add(type=kind, value=value, period_seconds=PERIOD_S)
