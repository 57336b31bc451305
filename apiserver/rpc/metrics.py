"""CPU and memory usage of pods and nodes, requested from the node agents."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import grpc
from steersman.metrics.v1 import node_metrics_pb2, pod_metrics_pb2
from steersman.metrics.v1.node_metrics_pb2 import ListNodeMetricsRequest, NodeMetrics, NodeMetricsList
from steersman.metrics.v1.pod_metrics_pb2 import ListPodMetricsRequest, PodMetrics, PodMetricsList
from steersman.metrics.v1.unanswered_pb2 import Unanswered
from steersman.nodeagent.v1.usage_pb2 import ContainerUsage, GetUsageRequest, NodeUsage, Usage
from steersman.rules import selectors
from steersman.rules.pods.static_pods import uid_on_node

from apiserver import errors
from apiserver.authn.user import User
from apiserver.registry.registry import Registry
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline
from apiserver.watchcache.watcher import WatchSelector
from component_base.node_channels import NodeChannel, address_of

if TYPE_CHECKING:
    from steersman.core.v1 import Node, Pod
    from steersman.messages.types import MessageMap, Quantity, QuantityLike

PODS: str = pod_metrics_pb2.DESCRIPTOR.services_by_name["Pods"].full_name
NODES: str = node_metrics_pb2.DESCRIPTOR.services_by_name["Nodes"].full_name
GROUP = "metrics.k8s.io"
_GET = "/steersman.nodeagent.v1.Usages/Get"
# A node that does not respond in time is listed as unanswered.
NODE_TIMEOUT_S = 5.0
CONCURRENT_MAX = 64


@dataclass(frozen=True)
class NodeUsages:
    """The responses of node agents.

    Attributes:
        usages: usage by node name.
        unanswered: nodes without a response, and the reason.
    """

    usages: dict[str, NodeUsage]
    unanswered: list[Unanswered]


class MetricsHandlers:
    """Handlers of pod and node metrics."""

    def __init__(self, pods: Registry, nodes: Registry, pipeline: RequestPipeline, node_channel: NodeChannel) -> None:
        self._pods = pods
        self._nodes = nodes
        self._pipeline = pipeline
        self._node_channel = node_channel

    def handlers(self) -> list[grpc.GenericRpcHandler]:
        """Return the handlers of both services."""
        rows: tuple[tuple[str, str, Any, Any, Any], ...] = (
            (PODS, "pods", ListPodMetricsRequest, PodMetricsList, self.pods),
            (NODES, "nodes", ListNodeMetricsRequest, NodeMetricsList, self.nodes),
        )
        return [
            grpc.method_handlers_generic_handler(
                service,
                {
                    "List": grpc.unary_unary_rpc_method_handler(
                        self._pipeline.unary(f"{plural}.{GROUP}", "list", call),
                        request_deserializer=request.FromString,
                        response_serializer=answer.SerializeToString,
                    )
                },
            )
            for service, plural, request, answer, call in rows
        ]

    async def pods(self, user: User, request: ListPodMetricsRequest, context: HandlerContext) -> PodMetricsList:
        """Pods/List."""
        selected = await self._pods.select(
            WatchSelector(
                request.namespace,
                request.name,
                _selector("label_selector", request.label_selector),
                self._fields("field_selector", request.field_selector),
            ),
        )
        running = [pod for pod in selected if pod.spec.node_name and pod.status.phase not in ("Succeeded", "Failed")]
        names = {pod.spec.node_name for pod in running}
        nodes = [node for node in await self._nodes.select(WatchSelector()) if node.metadata.name in names]
        usages = await self._collect(nodes, containers=True)
        answer = PodMetricsList(unanswered=usages.unanswered)
        answer.unanswered.extend(
            Unanswered(node=name, reason="the node does not exist")
            for name in sorted(names - {node.metadata.name for node in nodes})
        )
        by_pod: dict[str, list[ContainerUsage]] = {}
        for usage in usages.usages.values():
            for each in usage.containers:
                by_pod.setdefault(each.pod_uid, []).append(each)
        for pod in sorted(running, key=lambda each: (each.metadata.namespace, each.metadata.name)):
            if uid_on_node(pod) in by_pod:
                answer.items.append(pod_metrics(pod, by_pod[uid_on_node(pod)]))
        return answer

    async def nodes(self, user: User, request: ListNodeMetricsRequest, context: HandlerContext) -> NodeMetricsList:
        """Nodes/List."""
        labels = _selector("label_selector", request.label_selector)
        nodes = await self._nodes.select(WatchSelector("", request.name, labels))
        usages = await self._collect(nodes, containers=False)
        answer = NodeMetricsList(unanswered=usages.unanswered)
        for node in sorted(nodes, key=lambda each: each.metadata.name):
            usage = usages.usages.get(node.metadata.name)
            if usage is not None and usage.HasField("node"):
                answer.items.append(node_metrics(node, usage.node))
        return answer

    async def _collect(self, nodes: Iterable[Node], *, containers: bool) -> NodeUsages:
        """Request the usage of nodes concurrently. Each node has its own timeout."""
        collected = NodeUsages({}, [])
        semaphore = asyncio.Semaphore(CONCURRENT_MAX)

        async def one(node: Node) -> None:
            name, address = node.metadata.name, address_of(node)
            if not address:
                collected.unanswered.append(
                    Unanswered(node=name, reason="it has not reported the address of its agent")
                )
                return
            async with semaphore:
                method: Any = self._node_channel(name, address).unary_unary(
                    _GET,
                    request_serializer=GetUsageRequest.SerializeToString,
                    response_deserializer=NodeUsage.FromString,
                )
                try:
                    collected.usages[name] = await method(
                        GetUsageRequest(without_containers=not containers), timeout=NODE_TIMEOUT_S
                    )
                except grpc.aio.AioRpcError as error:
                    collected.unanswered.append(Unanswered(node=name, reason=error.details() or error.code().name))

        await asyncio.gather(*map(one, nodes))
        collected.unanswered.sort(key=lambda each: each.node)
        return collected

    def _fields(self, name: str, text: str) -> selectors.Selector:
        try:
            return selectors.parse_fields(text, self._pods.field_paths)
        except selectors.SelectorError as error:
            raise errors.BadRequest(name, str(error)) from error


def _selector(name: str, text: str) -> selectors.Selector:
    try:
        return selectors.parse(text)
    except selectors.SelectorError as error:
        raise errors.BadRequest(name, str(error)) from error


def _fill(made: PodMetrics | NodeMetrics, obj: Pod | Node, usage: Usage) -> None:
    made.metadata.name, made.metadata.namespace = obj.metadata.name, obj.metadata.namespace
    made.metadata.labels.update(obj.metadata.labels)
    made.timestamp.CopyFrom(usage.time)
    made.window.CopyFrom(usage.window)


def _quantities(made: MessageMap[str, Quantity, QuantityLike], usage: Usage) -> None:
    made["cpu"] = f"{usage.cpu_nanocores}n"
    made["memory"] = f"{usage.memory_bytes // 1024}Ki"


def pod_metrics(pod: Pod, usages: Iterable[ContainerUsage]) -> PodMetrics:
    """Return the usage of a pod from that of its containers; the timestamp is that of the oldest measurement."""
    made = PodMetrics()
    ordered = sorted(usages, key=lambda each: each.name)
    oldest = min(ordered, key=lambda each: (each.usage.time.seconds, each.usage.time.nanos))
    _fill(made, pod, oldest.usage)
    for each in ordered:
        _quantities(made.containers.add(name=each.name).usage, each.usage)
    return made


def node_metrics(node: Node, usage: Usage) -> NodeMetrics:
    """Return the usage of a node."""
    made = NodeMetrics()
    _fill(made, node, usage)
    _quantities(made.usage, usage)
    return made
