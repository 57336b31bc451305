"""The usage service of a simulated node, which the apiserver calls for `steer top` and autoscalers."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from datetime import timedelta
from typing import Any

import grpc

from steersman import quantity
from steersman.clock import Clock, to_timestamp
from steersman.core.v1 import Pod
from steersman.nodeagent.v1 import GetUsageRequest, NodeUsage
from steersman.server.grpc_server import GrpcServer
from steersman.server.tls import TLSFiles

SERVICE = "steersman.nodeagent.v1.Usages"
WINDOW = timedelta(seconds=15)
# From a pod and the name of a container to quantities of "cpu" and "memory".
UsageOf = Callable[[Pod, str], Mapping[str, str]]


class UsageServer:
    """Serves the usage of a node's pods on a loopback port.

    Attributes:
        port: its port.
        usage_of: the usage of a container; may be replaced.
    """

    def __init__(self, pods: Callable[[], Iterable[Pod]], usage_of: UsageOf, clock: Clock, tls: TLSFiles) -> None:
        self._pods = pods
        self._clock = clock
        self.usage_of = usage_of
        method = grpc.unary_unary_rpc_method_handler(
            self._get, request_deserializer=GetUsageRequest.FromString, response_serializer=NodeUsage.SerializeToString
        )
        handler = grpc.method_handlers_generic_handler(SERVICE, {"Get": method})
        self._server = GrpcServer([handler], services=[SERVICE])
        self.port = self._server.listen("127.0.0.1:0", tls)

    async def start(self) -> None:
        """Accept calls."""
        await self._server.start()

    async def stop(self) -> None:
        """Close the port."""
        await self._server.stop(0)

    async def _get(self, request: GetUsageRequest, context: object) -> NodeUsage:
        found = NodeUsage()
        now = to_timestamp(self._clock.now())
        containers = [(pod, container.name) for pod in self._pods() for container in pod.spec.containers]
        for used in (found.node, *(self._add(found, pod, name) for pod, name in containers)):
            used.time.CopyFrom(now)
            used.window.FromTimedelta(WINDOW)
        found.node.cpu_nanocores = sum(each.usage.cpu_nanocores for each in found.containers)
        found.node.memory_bytes = sum(each.usage.memory_bytes for each in found.containers)
        if request.without_containers:
            del found.containers[:]
        return found

    def _add(self, found: NodeUsage, pod: Pod, container: str) -> Any:
        amounts = self.usage_of(pod, container)
        used = found.containers.add(pod_uid=pod.metadata.uid, name=container).usage
        used.cpu_nanocores = int(quantity.parse(amounts.get("cpu", "0")) * 10**9)
        used.memory_bytes = quantity.whole(amounts.get("memory", "0"))
        return used
