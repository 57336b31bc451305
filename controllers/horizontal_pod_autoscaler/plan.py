"""Plans the number of replicas of a HorizontalPodAutoscaler's target, and the autoscaler's status."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime
from fractions import Fraction
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.autoscaling.v1.scale_pb2 import Scale
from steersman.autoscaling.v2.horizontal_pod_autoscaler_pb2 import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerBehavior,
    HorizontalPodAutoscalerStatus,
    MetricSpec,
    MetricStatus,
)
from steersman.clock import to_timestamp
from steersman.rules.conditions import set_condition
from steersman.rules.defaults.autoscaling import fill_behavior
from steersman.rules.workloads.autoscaling import name_of, part_of

from controllers.horizontal_pod_autoscaler.behavior import ScalingHistory, limit, stabilize
from controllers.horizontal_pod_autoscaler.metrics import MetricsError, Reading
from controllers.horizontal_pod_autoscaler.pods import Readiness
from controllers.horizontal_pod_autoscaler.recommendation import Recommendation, Tolerance, recommend

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

ABLE, ACTIVE, LIMITED = "AbleToScale", "ScalingActive", "ScalingLimited"


@dataclass(frozen=True)
class AutoscalerSettings:
    """Settings of the controller.

    Attributes:
        sync_period_s: seconds between two calculations for one autoscaler.
        tolerance: ignored deviation from a target, as a fraction; spec.behavior can override it.
        downscale_stabilization_s: stabilization window for scaling down, unless spec.behavior has one.
        readiness: times of new pods.
    """

    sync_period_s: float = 15.0
    tolerance: Fraction = Fraction(1, 10)
    downscale_stabilization_s: float = 300.0
    readiness: Readiness = field(default_factory=Readiness)


@dataclass(frozen=True)
class Observed:
    """The state that a plan is based on.

    Attributes:
        autoscaler: the object.
        scale: the scale of its target.
        pods: pods that the selector of the scale matches.
        readings: a reading for each metric of the spec; empty unless `needs_metrics`.
        history: recent decisions.
    """

    autoscaler: HorizontalPodAutoscaler
    scale: Scale
    pods: Sequence[Pod]
    readings: Sequence[Reading]
    history: ScalingHistory


@dataclass(frozen=True)
class AutoscalerPlan:
    """A decision.

    Attributes:
        replicas: the number of replicas of the target.
        reason: cause of a change, for people.
        status: the new status.
        warnings: reasons and messages of events.
        history: recent decisions with this one.
    """

    replicas: int
    reason: str
    status: HorizontalPodAutoscalerStatus
    warnings: Sequence[tuple[str, str]]
    history: ScalingHistory


def needs_metrics(autoscaler: HorizontalPodAutoscaler, scale: Scale) -> bool:
    """Return whether metrics decide: the replicas are within the limits, and not scaled to zero by a user."""
    spec, current = autoscaler.spec, scale.spec.replicas
    return spec.min_replicas <= current <= spec.max_replicas


def plan(observed: Observed, settings: AutoscalerSettings, now: datetime, now_s: float) -> AutoscalerPlan:
    """Return the decision.

    Args:
        observed: the state.
        settings: settings of the controller.
        now: the current time.
        now_s: monotonic time, which the history refers to.
    """
    autoscaler, current = observed.autoscaler, observed.scale.spec.replicas
    spec, status = autoscaler.spec, begin_status(autoscaler)
    history = observed.history if observed.history.recommendations else ScalingHistory().recommended(current, now_s)
    replicas, reason = current, ""
    warnings: list[tuple[str, str]] = []
    set_condition(status, ABLE, "True", "SucceededGetScale", "read the scale of the target", now)
    if current == 0 and spec.min_replicas > 0:
        text = "the target is scaled to zero; set its replicas to 1 or more to enable autoscaling"
        set_condition(status, ACTIVE, "False", "ScalingDisabled", text, now)
    elif current > spec.max_replicas:
        replicas, reason = spec.max_replicas, "Current number of replicas above Spec.MaxReplicas"
    elif current < spec.min_replicas:
        replicas, reason = spec.min_replicas, "Current number of replicas below Spec.MinReplicas"
    else:
        highest = _evaluate(observed, settings, status, warnings, now)
        if highest is not None:
            metric, found = highest
            history = history.recommended(found.replicas, now_s)
            replicas = _limited(observed, found.replicas, history, settings, status, now, now_s)
            above = replicas > current
            reason = f"{name_of(metric)} above target" if above else "All metrics below target"
    status.current_replicas, status.desired_replicas = current, replicas
    if replicas != current:
        history = history.changed(replicas - current, now_s)
        status.last_scale_time.CopyFrom(to_timestamp(now, whole_seconds=True))
        set_condition(status, ABLE, "True", "SucceededRescale", f"set the replicas of the target to {replicas}", now)
    return AutoscalerPlan(replicas, reason, status, warnings, history)


def begin_status(autoscaler: HorizontalPodAutoscaler) -> HorizontalPodAutoscalerStatus:
    """Return a copy of the status for the present generation."""
    status = HorizontalPodAutoscalerStatus()
    status.CopyFrom(autoscaler.status)
    status.observed_generation = autoscaler.metadata.generation
    return status


def _evaluate(
    observed: Observed,
    settings: AutoscalerSettings,
    status: HorizontalPodAutoscalerStatus,
    warnings: list[tuple[str, str]],
    now: datetime,
) -> tuple[MetricSpec, Recommendation] | None:
    """Return the metric that calls for the most replicas; None if that cannot be said. Fill in the metrics' status."""
    found: list[tuple[MetricSpec, Recommendation]] = []
    del status.current_metrics[:]
    tolerance = _tolerance(observed.autoscaler.spec.behavior, settings)
    for metric, reading in zip(observed.autoscaler.spec.metrics, observed.readings, strict=True):
        entry = status.current_metrics.add()
        entry.CopyFrom(_identity(metric))
        try:
            made = recommend(metric, reading, observed.pods, observed.scale, tolerance, settings.readiness, now)
        except MetricsError as error:
            warnings.append((f"FailedGet{metric.type}Metric", f"{name_of(metric)}: {error}"))
            continue
        part_of(entry).current.CopyFrom(made.current)
        found.append((metric, made))
    highest = max(found, key=lambda each: each[1].replicas, default=None)
    # A metric that cannot be read might call for more replicas than the others.
    if highest is None or (warnings and highest[1].replicas < observed.scale.spec.replicas):
        set_condition(status, ACTIVE, "False", *warnings[0], now)
        warnings.append(("FailedComputeMetricsReplicas", f"the replicas stay unchanged: {warnings[0][1]}"))
        return None
    text = f"{name_of(highest[0])}: {highest[1].arithmetic}"
    set_condition(status, ACTIVE, "True", "ValidMetricFound", text, now)
    return highest


def _identity(metric: MetricSpec) -> MetricStatus:
    """Return a MetricStatus for a metric, without a value."""
    made = MetricStatus(type=metric.type)
    source, target = part_of(metric), part_of(made)
    target.SetInParent()
    for descriptor, value in source.ListFields():
        if descriptor.name not in target.DESCRIPTOR.fields_by_name:
            continue
        if descriptor.message_type is None:
            setattr(target, descriptor.name, value)
        else:
            getattr(target, descriptor.name).CopyFrom(value)
    return made


def _tolerance(behavior: HorizontalPodAutoscalerBehavior, settings: AutoscalerSettings) -> Tolerance:
    up, down = (
        Fraction(quantity.parse(rules.tolerance.value)) if rules.HasField("tolerance") else settings.tolerance
        for rules in (behavior.scale_up, behavior.scale_down)
    )
    return Tolerance(up, down)


def _limited(
    observed: Observed,
    wanted: int,
    history: ScalingHistory,
    settings: AutoscalerSettings,
    status: HorizontalPodAutoscalerStatus,
    now: datetime,
    now_s: float,
) -> int:
    """Return the recommended replicas within stabilization, policies, minimum and maximum; explain it in conditions."""
    spec, current = observed.autoscaler.spec, observed.scale.spec.replicas
    behavior = HorizontalPodAutoscalerBehavior()
    behavior.CopyFrom(spec.behavior)
    fill_behavior(behavior)
    up, down = behavior.scale_up, behavior.scale_down
    down_s = settings.downscale_stabilization_s
    if down.HasField("stabilization_window_seconds"):
        down_s = down.stabilization_window_seconds
    stable = stabilize(current, wanted, history, up.stabilization_window_seconds, down_s, now_s)
    if stable == wanted:
        set_condition(status, ABLE, "True", "ReadyForNewScale", "no recent recommendation prevents scaling", now)
    else:
        name, window_s = ("ScaleDown", down_s) if stable > wanted else ("ScaleUp", up.stabilization_window_seconds)
        text = f"{wanted} replicas recommended, {stable} within the stabilization window of {window_s:g} s"
        set_condition(status, ABLE, "True", f"{name}Stabilized", text, now)
    allowed, reason, text = stable, "DesiredWithinRange", "the recommended replicas are within all limits"
    if stable != current:
        scaling_up = stable > current
        rate = limit(current, up if scaling_up else down, history, now_s, up=scaling_up)
        allowed = min(stable, rate.replicas) if scaling_up else max(stable, rate.replicas)
        if allowed != stable:
            reason = "ScaleUpLimit" if scaling_up else "ScaleDownLimit"
            text = f"{stable} replicas limited to {allowed} by {reason.removesuffix('Limit')} policy {rate.policy}"
    if allowed > spec.max_replicas:
        allowed, reason = spec.max_replicas, "TooManyReplicas"
        text = f"{stable} replicas limited to {allowed} by maxReplicas"
    elif allowed < spec.min_replicas:
        allowed, reason = spec.min_replicas, "TooFewReplicas"
        text = f"{stable} replicas raised to {allowed} by minReplicas"
    set_condition(status, LIMITED, "False" if reason == "DesiredWithinRange" else "True", reason, text, now)
    return allowed


def failed_status(
    autoscaler: HorizontalPodAutoscaler, name: str, reason: str, message: str, now: datetime
) -> HorizontalPodAutoscalerStatus:
    """Return the status after a failure that a condition explains."""
    status = begin_status(autoscaler)
    set_condition(status, name, "False", reason, message, now)
    return status
