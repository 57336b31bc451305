"""Metrics of type Pods, Object and External, from a `steersman.metrics.v1.MetricsProvider`."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from fractions import Fraction
from typing import TypeVar

from google.protobuf.message import Message
from steersman import errors, quantity
from steersman._base.transport import Channel
from steersman.autoscaling.v2.horizontal_pod_autoscaler_pb2 import MetricSpec
from steersman.clock import from_timestamp
from steersman.metrics.v1.metrics_provider_pb2 import (
    GetExternalMetricRequest,
    GetObjectMetricRequest,
    GetPodsMetricRequest,
    MetricValue,
    PodsMetricValue,
)
from steersman.metrics_provider import SERVICE

from controllers.horizontal_pod_autoscaler.metrics import MetricsError, Reading, Sample
from controllers.provider_channel import call

M = TypeVar("M", bound=Message)

TYPES = ("Pods", "Object", "External")
TIMEOUT_S = 10.0


class MetricsProviderClient:
    """Source of the metrics that a provider has."""

    def __init__(self, channel: Channel) -> None:
        self._channel = channel

    async def close(self) -> None:
        """Close the connection."""
        await self._channel.close()

    async def read(self, metrics: Sequence[MetricSpec], namespace: str, selector: str) -> Sequence[Reading]:
        """See `MetricsSource.read`."""
        return await asyncio.gather(*(self._read(metric, namespace, selector) for metric in metrics))

    async def _read(self, metric: MetricSpec, namespace: str, selector: str) -> Reading:
        try:
            match metric.type:
                case "Pods":
                    of_pods = GetPodsMetricRequest(
                        namespace=namespace, pod_selector=selector, metric=metric.pods.metric
                    )
                    found = await self._call("GetPodsMetric", of_pods, PodsMetricValue)
                    return {name: _sample(value) for name, value in found.pods.items()}
                case "Object":
                    of_object = GetObjectMetricRequest(
                        namespace=namespace, object=metric.object.described_object, metric=metric.object.metric
                    )
                    return _value(await self._call("GetObjectMetric", of_object, MetricValue))
                case _:
                    external = GetExternalMetricRequest(namespace=namespace, metric=metric.external.metric)
                    return _value(await self._call("GetExternalMetric", external, MetricValue))
        except errors.ApiError as error:
            return MetricsError(f"the metrics provider failed: {error.message}")
        except quantity.QuantityError as error:
            return MetricsError(f"the metrics provider returned an invalid value: {error}")

    async def _call(self, method: str, request: Message, response: type[M]) -> M:
        return await call(self._channel, f"/{SERVICE}/{method}", request, response, timeout_s=TIMEOUT_S)


def _value(found: MetricValue) -> Fraction:
    return Fraction(quantity.parse(found.value.value))


def _sample(found: MetricValue) -> Sample:
    return Sample(_value(found), from_timestamp(found.timestamp), found.window.ToTimedelta())
