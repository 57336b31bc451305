"""CPU and memory usage of pods, which the apiserver requests from their node agents."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from fractions import Fraction
from typing import Any

from steersman import errors, quantity
from steersman.autoscaling.v2.horizontal_pod_autoscaler_pb2 import MetricSpec
from steersman.client import Api
from steersman.clock import from_timestamp
from steersman.metrics.v1.pod_metrics_pb2 import ListPodMetricsRequest, PodMetrics, PodMetricsList
from steersman.rules.workloads.autoscaling import part_of

from controllers.horizontal_pod_autoscaler.metrics import MetricsError, Reading, Sample

# The apiserver stops waiting for silent nodes before this time.
TIMEOUT_S = 20.0


class NodeUsage:
    """Source of metrics of type Resource and ContainerResource. One call for all metrics of an autoscaler."""

    def __init__(self, api: Api) -> None:
        self._api = api
        self._list: Any = api.channel.unary_unary(
            "/steersman.metrics.v1.Pods/List",
            request_serializer=ListPodMetricsRequest.SerializeToString,
            response_deserializer=PodMetricsList.FromString,
        )

    async def read(self, metrics: Sequence[MetricSpec], namespace: str, selector: str) -> Sequence[Reading]:
        """See `MetricsSource.read`."""
        request = ListPodMetricsRequest(namespace=namespace, label_selector=selector)
        try:
            found: Any = await self._api.unary(self._list, request, idempotent=True, timeout_s=TIMEOUT_S)
        except errors.ApiError as error:
            return [MetricsError(f"the apiserver returned no metrics: {error.message}") for _ in metrics]
        return [_reading(metric, found) for metric in metrics]


def _reading(metric: MetricSpec, found: PodMetricsList) -> Reading:
    resource = part_of(metric).name
    container = part_of(metric).container if metric.type == "ContainerResource" else ""
    samples = {
        pod.metadata.name: Sample(value, from_timestamp(pod.timestamp), _duration(pod))
        for pod in found.items
        if (value := usage_of(pod, resource, container)) is not None
    }
    if not samples and found.unanswered:
        silent = found.unanswered[0]
        return MetricsError(f"no metrics from node {silent.node}: {silent.reason}")
    return samples


def _duration(pod: PodMetrics) -> timedelta:
    found: timedelta = pod.window.ToTimedelta()
    return found


def usage_of(pod: PodMetrics, resource: str, container: str = "") -> Fraction | None:
    """Return the usage of a pod or one of its containers; None if a container was not measured."""
    containers = [each for each in pod.containers if not container or each.name == container]
    if not containers or any(resource not in each.usage for each in containers):
        return None
    return sum((Fraction(quantity.parse(each.usage[resource].value)) for each in containers), Fraction(0))
