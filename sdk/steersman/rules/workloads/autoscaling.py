"""Metrics of HorizontalPodAutoscalers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from steersman.rules.validation.workloads.autoscaling import METRICS

if TYPE_CHECKING:
    from steersman.autoscaling.v2 import MetricSpec, MetricStatus


def part_of(metric: MetricSpec | MetricStatus, kind: str = "") -> Any:
    """Return the field of a MetricSpec or MetricStatus that belongs to its type, or to another one."""
    return getattr(metric, METRICS[kind or metric.type][0])


def name_of(metric: MetricSpec | MetricStatus) -> str:
    """Return the name of a metric for people, such as "cpu of container web"."""
    part = part_of(metric)
    if metric.type == "Resource":
        return str(part.name)
    if metric.type == "ContainerResource":
        return f"{part.name} of container {part.container}"
    if metric.type == "Object":
        return f"{part.metric.name} of {part.described_object.kind} {part.described_object.name}"
    return str(part.metric.name)
