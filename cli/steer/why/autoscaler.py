"""Diagnosis of HorizontalPodAutoscalers."""

from __future__ import annotations

from collections.abc import Iterator
from fractions import Fraction
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.rules.conditions import condition
from steersman.rules.workloads.autoscaling import name_of, part_of

from steer.columns.workloads import figure
from steer.why.facts import Explanation, Facts, Finding, deletion, diagnose, one_line
from steer.why.workload import CHECK_CONTROLLERS

if TYPE_CHECKING:
    from steersman.autoscaling.v2 import HorizontalPodAutoscaler, MetricTarget, MetricValueStatus

_ADVICE = {
    "FailedGetScale": "correct spec.scaleTargetRef: it names a Deployment, StatefulSet or another kind with replicas",
    "FailedGetResourceMetric": "set resources.requests of the containers; check usage with: steer top pods",
    "FailedGetContainerResourceMetric": "check the name and the requests of the container",
    "ScalingDisabled": "scale the target to 1 or more",
    "AmbiguousSelector": "let only one autoscaler scale these pods",
    "TooManyReplicas": "raise spec.maxReplicas if more replicas are wanted",
}


def diagnose_autoscaler(facts: Facts[HorizontalPodAutoscaler]) -> Explanation:
    """Diagnose an autoscaler: the calculation of its replicas, and their limits."""
    obj = facts.obj
    name = f"hpa/{obj.metadata.name}"
    target = f"{obj.spec.scale_target_ref.kind.lower()}/{obj.spec.scale_target_ref.name}"
    findings = [deletion(facts, name), *_metrics(obj), *_conditions(obj)]
    if not obj.status.HasField("observed_generation"):
        findings.append(Finding("no calculation yet", (), (CHECK_CONTROLLERS,)))
    current, desired = obj.status.current_replicas, obj.status.desired_replicas
    state = f"scales {target} from {current} to {desired}" if current != desired else f"keeps {target} at {current}"
    return diagnose(
        facts, name, f"{state} replicas ({obj.spec.min_replicas} to {obj.spec.max_replicas})", findings, good=True
    )


def _metrics(obj: HorizontalPodAutoscaler) -> Iterator[Finding]:
    """Report the value, target and ratio of each metric."""
    for metric, measured in zip(obj.spec.metrics, obj.status.current_metrics, strict=False):
        target, current = part_of(metric).target, part_of(measured, metric.type).current
        ratio = _ratio(target, current)
        if ratio is not None:
            text = f"{name_of(metric)}: {figure(current)} of target {figure(target)}, ratio {float(ratio):.2f}"
            yield Finding(text, good=True)


def _ratio(target: MetricTarget, current: MetricValueStatus) -> Fraction | None:
    """Return the ratio of a measured value to its target; None without a value."""
    if target.HasField("average_utilization"):
        return Fraction(current.average_utilization, target.average_utilization) if current.ByteSize() else None
    name = "value" if target.HasField("value") else "average_value"
    if not current.HasField(name):
        return None
    return Fraction(quantity.parse(getattr(current, name).value)) / Fraction(
        quantity.parse(getattr(target, name).value)
    )


def _conditions(obj: HorizontalPodAutoscaler) -> Iterator[Finding]:
    """Report the recommendation, and what delayed, limited or prevented it."""
    for type_, good_value in (("ScalingActive", "True"), ("AbleToScale", "True"), ("ScalingLimited", "False")):
        found = condition(obj, type_)
        if found is None:
            continue
        text, advice = one_line(found.message), _ADVICE.get(found.reason)
        if found.reason == "ValidMetricFound":
            yield Finding(f"recommendation: {text}", good=True)
        elif found.status != good_value or found.reason.endswith("Stabilized"):
            harmless = found.reason.endswith(("Stabilized", "UpLimit", "DownLimit", "TooFewReplicas"))
            yield Finding(f"{found.reason}: {text}", (), (advice,) if advice else (), good=harmless)
