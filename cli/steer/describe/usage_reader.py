"""Reads the usage of the past from the database of metrics."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta
from math import isnan
from typing import Any

from steersman.client import Api
from steersman.metrics.v1.metrics_pb2 import QueryRangeRequest, QueryRangeResponse

from steer.columns import usage_history

ANSWER_S = 20.0
VOLUME_S = 60.0
Series = dict[tuple[str, ...], list[float]]


async def read_usage(
    api: Api, since_s: float, by: Sequence[str], matchers: Mapping[str, str], namespace: str
) -> tuple[Series, Series]:
    """Return CPU and memory over time, by the values of labels. The last value is that of now; NaN: there is none.

    Args:
        api: the client.
        since_s: length of the time in seconds.
        by: the labels.
        matchers: values of other labels.
        namespace: only this namespace; empty: all.

    Raises:
        ApiError: there is no database, or the user may not read it.
    """
    step_s = since_s / (usage_history.POINTS - 1)
    if "pod" in by:
        matchers = {"container": "", **matchers}
    cpu, memory = usage_history.queries(by, matchers, step_s)
    return (
        await _ask(api, cpu, by, namespace, since_s, step_s),
        await _ask(api, memory, by, namespace, since_s, step_s),
    )


async def read_volume_usage(api: Api, namespace: str) -> dict[tuple[str, ...], float]:
    """Return the used bytes of volumes by the namespace and the name of their claims.

    Raises:
        ApiError: there is no database, or the user may not read it.
    """
    query = "max by (namespace, persistentvolumeclaim) (kubelet_volume_stats_used_bytes)"
    found = await _ask(api, query, ["namespace", "persistentvolumeclaim"], namespace, VOLUME_S, VOLUME_S)
    known = {key: [value for value in values if not isnan(value)] for key, values in found.items()}
    return {key: values[-1] for key, values in known.items() if values}


async def _ask(api: Api, query: str, by: Sequence[str], namespace: str, since_s: float, step_s: float) -> Series:
    """Return the values of a query from some time ago until now, by the values of labels."""
    end = datetime.now(UTC)
    request = QueryRangeRequest(namespace=namespace, query=query)
    request.start_time.FromDatetime(end - timedelta(seconds=since_s))
    request.end_time.FromDatetime(end)
    request.step.FromTimedelta(timedelta(seconds=step_s))
    method = api.channel.unary_unary(
        "/steersman.metrics.v1.Metrics/QueryRange",
        request_serializer=QueryRangeRequest.SerializeToString,
        response_deserializer=QueryRangeResponse.FromString,
    )
    found: Any = await api.unary(method, request, timeout_s=ANSWER_S)
    return {tuple(each.labels.get(label, "") for label in by): list(each.values) for each in found.series}
