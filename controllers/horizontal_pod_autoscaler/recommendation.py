"""The number of replicas that one metric calls for.

    cpu target 50% of requests, 4 pods at 80%  ->  ratio 1.6, and 1.6 * 4 pods = 7 replicas

Pods without a usable sample only dampen a change. When scaling down, a pod without metrics counts as fully used, and
one that is not ready yet does not count. When scaling up, both count as idle.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from fractions import Fraction
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.autoscaling.v1.scale_pb2 import Scale
from steersman.autoscaling.v2.horizontal_pod_autoscaler_pb2 import MetricSpec, MetricValueStatus
from steersman.rules.conditions import is_ready
from steersman.rules.workloads.autoscaling import part_of

from controllers.horizontal_pod_autoscaler.metrics import MetricsError, Reading, Sample
from controllers.horizontal_pod_autoscaler.pods import CountedPods, Readiness, group, request_of

if TYPE_CHECKING:
    from steersman.core.v1 import Pod


@dataclass(frozen=True)
class Tolerance:
    """Deviations of a metric from its target that change nothing, as fractions."""

    up: Fraction
    down: Fraction

    def accepts(self, ratio: Fraction) -> bool:
        """Return whether the ratio of a metric to its target is close enough to 1."""
        return 1 - self.down <= ratio <= 1 + self.up


@dataclass(frozen=True)
class Recommendation:
    """The result for one metric.

    Attributes:
        replicas: the number of replicas.
        current: the measured value, for the status.
        arithmetic: the calculation, for people.
    """

    replicas: int
    current: MetricValueStatus
    arithmetic: str


@dataclass(frozen=True)
class _Usage:
    """Usage of pods, by name.

    Attributes:
        used: values of the measured pods.
        targets: target of every pod.
        full: value that stands for a missing one when scaling down.
    """

    used: Mapping[str, Fraction]
    targets: Mapping[str, Fraction]
    full: Mapping[str, Fraction]

    def ratio(self, values: Mapping[str, Fraction]) -> Fraction:
        """Return the ratio of some pods' values to their targets."""
        return sum(values.values(), Fraction(0)) / sum(self.targets[name] for name in values)


def recommend(
    metric: MetricSpec,
    reading: Reading,
    pods: Sequence[Pod],
    scale: Scale,
    tolerance: Tolerance,
    readiness: Readiness,
    now: datetime,
) -> Recommendation:
    """Return the number of replicas that a metric calls for.

    Args:
        metric: the metric and its target.
        reading: the measured values.
        pods: the pods that the selector of the scale matches.
        scale: desired and existing replicas.
        tolerance: ignored deviations.
        readiness: times of new pods.
        now: the current time.

    Raises:
        MetricsError: there is no usable value.
    """
    if isinstance(reading, MetricsError):
        raise reading
    if isinstance(reading, Fraction):
        return _of_value(metric, reading, pods, scale, tolerance)
    if not pods:
        raise MetricsError("no pods match the selector of the scale")
    resource = part_of(metric).name if metric.type in ("Resource", "ContainerResource") else ""
    groups = group(pods, reading, readiness, now, cpu=resource == "cpu")
    if not groups.measured:
        unready, missing = len(groups.unready), len(groups.missing)
        raise MetricsError(f"no ready pod has metrics: {unready} pods are not ready, {missing} have no metrics")
    usage, current, compared = _compare(metric, resource, reading, pods, groups)
    replicas, considered = _of_usage(usage, groups, scale.spec.replicas, tolerance)
    return Recommendation(replicas, current, f"{compared} * {considered}")


def _compare(
    metric: MetricSpec, resource: str, samples: Mapping[str, Sample], pods: Sequence[Pod], groups: CountedPods
) -> tuple[_Usage, MetricValueStatus, str]:
    """Return the usage of the pods, its average for the status, and both figures for people."""
    target = part_of(metric).target
    used = {name: samples[name].value for name in groups.measured}
    counted = {*groups.measured, *groups.unready, *groups.missing}
    total = sum(used.values(), Fraction(0))
    current = MetricValueStatus()
    current.average_value.value = show(total / len(used), resource)
    if target.HasField("average_value"):
        wanted = dict.fromkeys(counted, Fraction(quantity.parse(target.average_value.value)))
        return _Usage(used, wanted, wanted), current, f"{current.average_value.value} / {target.average_value.value}"
    container = part_of(metric).container if metric.type == "ContainerResource" else ""
    requests = {pod.metadata.name: request_of(pod, resource, container) for pod in pods if pod.metadata.name in counted}
    share = Fraction(target.average_utilization, 100)
    usage = _Usage(
        used,
        {name: request * share for name, request in requests.items()},
        {name: request * max(Fraction(1), share) for name, request in requests.items()},
    )
    utilization = 100 * total / sum(requests[name] for name in used)
    current.average_utilization = min(int(utilization), 2**31 - 1)
    return usage, current, f"{float(utilization):.4g}% / {target.average_utilization}%"


def _of_usage(usage: _Usage, groups: CountedPods, current: int, tolerance: Tolerance) -> tuple[int, str]:
    """Return the number of replicas, and the rest of the arithmetic."""
    ratio = usage.ratio(usage.used)
    assumed = dict(usage.used)
    terms = [_count(len(assumed), "")]
    if groups.missing and ratio != 1:
        assumed |= {name: usage.full[name] if ratio < 1 else Fraction(0) for name in groups.missing}
        terms.append(_count(len(groups.missing), f" without metrics as {'fully used' if ratio < 1 else 'idle'}"))
    if groups.unready and ratio > 1:
        assumed |= dict.fromkeys(groups.unready, Fraction(0))
        terms.append(_count(len(groups.unready), " not ready as idle"))
    considered = ", ".join(terms)
    corrected = usage.ratio(assumed)
    if tolerance.accepts(corrected):
        return current, f"{considered} = {current}, within tolerance"
    replicas = math.ceil(corrected * len(assumed))
    # Neither assumptions nor pods that are yet to be created or deleted may reverse the direction.
    if (ratio < 1) != (corrected < 1) or (replicas > current if ratio < 1 else replicas < current):
        return current, f"{considered} = {current}, unchanged"
    return replicas, f"{considered} = {replicas}"


def _count(pods: int, kind: str) -> str:
    return f"{pods} pod{'s' if pods != 1 else ''}{kind}"


def _of_value(
    metric: MetricSpec, value: Fraction, pods: Sequence[Pod], scale: Scale, tolerance: Tolerance
) -> Recommendation:
    """Return the recommendation for one value that all pods share."""
    target = part_of(metric).target
    current = MetricValueStatus()
    if target.HasField("average_value") and not (target.type == "Value" and target.HasField("value")):
        wanted, existing = Fraction(quantity.parse(target.average_value.value)), scale.status.replicas
        current.average_value.value = show(value / existing if existing else value)
        within = existing > 0 and tolerance.accepts(value / (wanted * existing))
        replicas = existing if within else math.ceil(value / wanted)
        text = f"{show(value)} / {target.average_value.value} per pod = {replicas}"
        return Recommendation(replicas, current, f"{text}, within tolerance" if within else text)
    ratio = value / Fraction(quantity.parse(target.value.value))
    current.value.value = show(value)
    text = f"{show(value)} / {target.value.value}"
    if scale.spec.replicas == 0:
        return Recommendation(math.ceil(ratio), current, f"{text} = {math.ceil(ratio)}")
    if tolerance.accepts(ratio):
        return Recommendation(scale.spec.replicas, current, f"{text} = {scale.spec.replicas}, within tolerance")
    if not pods:
        raise MetricsError("no pods match the selector of the scale")
    ready = sum(pod.status.phase == "Running" and is_ready(pod) for pod in pods)
    # Overload may be why pods are not ready, and must not cause fewer of them.
    needed, present = math.ceil(ratio * ready), scale.spec.replicas
    replicas = max(needed, present) if ratio > 1 else min(needed, present)
    return Recommendation(replicas, current, f"{text} * {_count(ready, ' that are ready')} = {replicas}")


def show(value: Fraction, resource: str = "") -> str:
    """Return a quantity, rounded up to thousandths; memory to bytes."""
    if resource == "memory":
        return quantity.show(math.ceil(value), binary=True)
    return quantity.show(Decimal(math.ceil(value * 1000)) / 1000)
