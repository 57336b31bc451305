"""Metrics of type Pods, Object and External from the cluster's own database, by PromQL.

    External  metric.name: sum(rate(shop_orders_total[1m]))            any expression
    Object    metric.name: queue_length, describedObject: Ingress/web  queue_length{ingress="web"}
    Pods      metric.name: open_sessions                               sum by (pod) (open_sessions)

A selector of the metric adds labels to its name. The database returns only series of the autoscaler's namespace.
"""

from __future__ import annotations

import asyncio
import json
import math
import re
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from fractions import Fraction
from typing import Any

from steersman import errors
from steersman.autoscaling.v2.horizontal_pod_autoscaler_pb2 import MetricIdentifier, MetricSpec
from steersman.client import Api
from steersman.clock import Clock
from steersman.metrics.v1.metrics_pb2 import QueryRangeRequest, QueryRangeResponse

from controllers.horizontal_pod_autoscaler.metrics import MetricsError, Reading, Sample

TIMEOUT_S = 25.0
# An older value would hide that the metric has ended.
AGE_MAX = timedelta(minutes=2)
STEP = timedelta(seconds=15)
_NAME = re.compile(r"[a-zA-Z_:][a-zA-Z0-9_:]*")
_LABEL = re.compile(r"[a-zA-Z_][a-zA-Z0-9_]*")


class QueriedMetrics:
    """Source of metrics that `Metrics/QueryRange` of the apiserver returns."""

    def __init__(self, api: Api, clock: Clock) -> None:
        self._api = api
        self._clock = clock
        self._query: Any = api.channel.unary_unary(
            "/steersman.metrics.v1.Metrics/QueryRange",
            request_serializer=QueryRangeRequest.SerializeToString,
            response_deserializer=QueryRangeResponse.FromString,
        )

    async def read(self, metrics: Sequence[MetricSpec], namespace: str, selector: str) -> Sequence[Reading]:
        """See `MetricsSource.read`."""
        return await asyncio.gather(*(self._read(metric, namespace) for metric in metrics))

    async def _read(self, metric: MetricSpec, namespace: str) -> Reading:
        now = self._clock.now()
        try:
            request = QueryRangeRequest(namespace=namespace, query=expression(metric))
        except MetricsError as error:
            return error
        request.start_time.FromDatetime(now - AGE_MAX)
        request.end_time.FromDatetime(now)
        request.step.FromTimedelta(STEP)
        try:
            found: Any = await self._api.unary(self._query, request, idempotent=True, timeout_s=TIMEOUT_S)
        except errors.ApiError as error:
            return MetricsError(f"{request.query}: {error.message}")
        latest = [(series.labels, value) for series in found.series if (value := newest(series.values)) is not None]
        if metric.type == "Pods":
            return _samples(latest, now)
        if not latest:
            return MetricsError(f"{request.query}: there are no samples in the namespace {namespace!r}")
        return sum((Fraction(value) for _, value in latest), Fraction(0))


def _samples(latest: Sequence[tuple[Mapping[str, str], float]], now: datetime) -> dict[str, Sample]:
    return {pod: Sample(Fraction(value), now) for labels, value in latest if (pod := labels.get("pod"))}


def newest(values: Sequence[float]) -> float | None:
    """Return the last value of a series; None if there is none."""
    return next((value for value in reversed(values) if math.isfinite(value)), None)


def expression(metric: MetricSpec) -> str:
    """Return the expression in PromQL for a metric.

    Raises:
        MetricsError: its selector has what the database cannot select.
    """
    if metric.type == "Pods":
        return f"sum by (pod) ({_selected(metric.pods.metric)})"
    if metric.type == "Object":
        about = metric.object.described_object
        return f"sum({_selected(metric.object.metric, **{about.kind.lower(): about.name})})"
    return f"sum({_selected(metric.external.metric)})"


def _selected(metric: MetricIdentifier, **labels: str) -> str:
    """Return the name of a metric with its labels. An expression has its own, and stays as it is."""
    if metric.selector.match_expressions:
        raise MetricsError(f"{metric.name}: selector.matchExpressions are not supported; use an expression as the name")
    labels |= dict(metric.selector.match_labels)
    if not _NAME.fullmatch(metric.name):
        if labels:
            raise MetricsError(f"{metric.name}: an expression selects its series itself, without a selector or object")
        return metric.name
    for name in labels:
        if not _LABEL.fullmatch(name):
            raise MetricsError(f"{metric.name}: {name!r} is not the name of a label of metrics")
    chosen = ",".join(f"{name}={json.dumps(value)}" for name, value in labels.items())
    return f"{metric.name}{{{chosen}}}" if chosen else metric.name
