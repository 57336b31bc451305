"""Logs, commands, and the usage of CPU and memory."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator
from math import isnan
from typing import Any

from steersman import errors
from steersman.client import Api
from steersman.core.v1.pod_pb2 import PodExecRequest, PodExecStart, PodLogsRequest
from steersman.dashboard.v1 import (
    ExecRequest,
    ExecResponse,
    LogsRequest,
    LogsResponse,
    UsageRequest,
    UsageResponse,
    UsageSample,
)
from steersman.metrics.v1.node_metrics_pb2 import ListNodeMetricsRequest, NodeMetricsList
from steersman.metrics.v1.pod_metrics_pb2 import ListPodMetricsRequest, PodMetricsList

from steer.columns.usage import Usage, of_pod, use_of
from steer.describe.usage_reader import read_usage

TAIL_LINES = 500
USAGE_S, ANSWER_S, HISTORY_S = 5.0, 20.0, 3600.0


async def logs(api: Api, request: LogsRequest) -> AsyncIterator[LogsResponse]:
    """Yield the lines of a log as they are written."""
    asked = PodLogsRequest(
        namespace=request.namespace,
        name=request.name,
        container=request.container,
        previous=request.previous,
        follow=not request.previous,
        timestamps=True,
        tail_lines=request.tail_lines or TAIL_LINES,
    )
    rest = b""
    async for piece in api.pods.rpc.logs(asked):
        *lines, rest = (rest + piece).split(b"\n")
        if lines:
            yield LogsResponse(lines=[line.decode(errors="replace") for line in lines])
    if rest:
        yield LogsResponse(lines=[rest.decode(errors="replace")])


async def execute(api: Api, request: ExecRequest) -> AsyncIterator[ExecResponse]:
    """Run a line in the shell of a container, and yield its output."""
    start = PodExecStart(
        namespace=request.namespace,
        name=request.name,
        container=request.container,
        command=["/bin/sh", "-c", request.line],
    )

    async def requests() -> AsyncIterator[PodExecRequest]:
        yield PodExecRequest(start=start)

    async for answer in api.pods.rpc.exec(requests()):
        message: Any = answer
        match message.WhichOneof("message"):
            case "stdout" | "stderr" as name:
                yield ExecResponse(output=getattr(message, name).decode(errors="replace"))
            case "exit_code":
                yield ExecResponse(exit_code=message.exit_code)


async def usage(api: Api, request: UsageRequest) -> AsyncIterator[UsageResponse]:
    """Yield the usage of nodes, or of pods: of the last hour if it is known, then every few seconds."""
    for response in await _history(api, request):
        yield response
    while True:
        found = await (_of_pods(api, request) if request.namespace else _of_nodes(api))
        yield UsageResponse(
            time=int(time.time()),
            samples=[UsageSample(name=name, cpu=float(use.cpu), memory=float(use.memory)) for name, use in found],
        )
        await asyncio.sleep(USAGE_S)


async def _history(api: Api, request: UsageRequest) -> list[UsageResponse]:
    """Return the usage of the last hour. Empty without a database of metrics."""
    by, matchers = (
        (["pod"], {"pod": request.name} if request.name else {}) if request.namespace else (["node"], {"pod": ""})
    )
    try:
        cpu, memory = await read_usage(api, HISTORY_S, by, matchers, request.namespace)
    except errors.ApiError:
        return []
    count = max((len(values) for values in cpu.values()), default=0)
    now, step_s = time.time(), HISTORY_S / max(1, count - 1)
    found = []
    for index in range(count):
        samples = [
            UsageSample(name=key[0], cpu=values[index], memory=memory[key][index])
            for key, values in cpu.items()
            if key in memory and not isnan(values[index]) and not isnan(memory[key][index])
        ]
        if samples:
            found.append(UsageResponse(time=int(now - (count - 1 - index) * step_s), samples=samples))
    return found


async def _of_nodes(api: Api) -> list[tuple[str, Usage]]:
    method = api.channel.unary_unary(
        "/steersman.metrics.v1.Nodes/List",
        request_serializer=ListNodeMetricsRequest.SerializeToString,
        response_deserializer=NodeMetricsList.FromString,
    )
    found: Any = await api.unary(method, ListNodeMetricsRequest(), idempotent=True, timeout_s=ANSWER_S)
    return [(each.metadata.name, use_of(each.usage)) for each in found.items]


async def _of_pods(api: Api, request: UsageRequest) -> list[tuple[str, Usage]]:
    method = api.channel.unary_unary(
        "/steersman.metrics.v1.Pods/List",
        request_serializer=ListPodMetricsRequest.SerializeToString,
        response_deserializer=PodMetricsList.FromString,
    )
    asked = ListPodMetricsRequest(namespace=request.namespace, name=request.name, label_selector=request.label_selector)
    found: Any = await api.unary(method, asked, idempotent=True, timeout_s=ANSWER_S)
    return [(each.metadata.name, of_pod(each)) for each in found.items]
