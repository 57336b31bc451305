"""Metrics of type Pods, Object and External, from the aggregated APIs that adapters such as KEDA register."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from fractions import Fraction
from urllib.parse import quote, urlencode

from steersman import kinds, quantity
from steersman.apiregistration.v1.api_service_pb2 import APIService
from steersman.autoscaling.v2.horizontal_pod_autoscaler_pb2 import CrossVersionObjectReference, MetricSpec
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.rules import selectors

from controllers.aggregation import client
from controllers.horizontal_pod_autoscaler.metrics import MetricsError, MetricsSource, Reading, Sample

_EXTERNAL = ("v1beta1.external.metrics.k8s.io",)
_CUSTOM = ("v1beta2.custom.metrics.k8s.io", "v1beta1.custom.metrics.k8s.io")
_DEFAULT_WINDOW_S = 60


class AggregatedMetrics:
    """Source that asks the adapter for a type of metric if one is registered, and another source otherwise."""

    def __init__(self, manager: Manager, otherwise: MetricsSource) -> None:
        self._api = manager.api
        self._api_services = manager.informer(APIService)
        self._otherwise = otherwise

    async def read(self, metrics: Sequence[MetricSpec], namespace: str, selector: str) -> Sequence[Reading]:
        """See `MetricsSource.read`."""
        return await asyncio.gather(*(self._read(metric, namespace, selector) for metric in metrics))

    async def _read(self, metric: MetricSpec, namespace: str, selector: str) -> Reading:
        found = (
            self._api_services.get(Key("", name)) for name in (_EXTERNAL if metric.type == "External" else _CUSTOM)
        )
        adapter = next((each.spec for each in found if each is not None and each.spec.HasField("service")), None)
        if adapter is None:
            [reading] = await self._otherwise.read([metric], namespace, selector)
            return reading
        try:
            url = f"/apis/{adapter.group}/{adapter.version}/namespaces/{namespace}/{_path(metric, selector)}"
            items = await client.items(self._api, url)
            if not items:
                return MetricsError(f"{adapter.group} has no value at {url}")
            return dict(map(_sample, items)) if metric.type == "Pods" else sum(map(_value, items), Fraction())
        except (client.AggregatedError, ValueError, OverflowError, kinds.UnknownKindError) as error:
            return MetricsError(f"cannot read the metric from {adapter.group}: {error}")


def _path(metric: MetricSpec, pod_selector: str) -> str:
    """Return the URL of a metric below its namespace."""
    wanted = {"Pods": metric.pods.metric, "Object": metric.object.metric}.get(metric.type, metric.external.metric)
    name = quote(wanted.name, safe="")
    labels = str(selectors.of_message(wanted.selector))
    match metric.type:
        case "Pods":
            return f"pods/*/{name}?{urlencode({'labelSelector': pod_selector, 'metricLabelSelector': labels})}"
        case "Object":
            return f"{_object_path(metric.object.described_object)}/{name}?{urlencode({'metricLabelSelector': labels})}"
        case _:
            return f"{name}?{urlencode({'labelSelector': labels})}"


def _object_path(reference: CrossVersionObjectReference) -> str:
    kind = kinds.by_api(reference.api_version or "v1", reference.kind)
    # An autoscaler can only ask about its own namespace.
    is_namespace = kind.qualified_plural == "namespaces"
    return "metrics" if is_namespace else f"{kind.qualified_plural}/{quote(reference.name, safe='')}"


def _value(item: Mapping[str, object]) -> Fraction:
    return Fraction(quantity.parse(str(item.get("value"))))


def _sample(item: Mapping[str, object]) -> tuple[str, Sample]:
    match item:
        case {"describedObject": {"name": str(pod)}, "timestamp": str(time)}:
            window_s = int(str(item.get("windowSeconds") or item.get("window") or _DEFAULT_WINDOW_S))
            return pod, Sample(_value(item), datetime.fromisoformat(time), timedelta(seconds=window_s))
    raise ValueError("a value lacks its pod or its time")
