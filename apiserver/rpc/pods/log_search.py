"""Pods/SearchLogs: asks all nodes at once, and merges their lines by time."""

from __future__ import annotations

import asyncio
import heapq
from collections import deque
from collections.abc import AsyncIterator, Iterable
from typing import TYPE_CHECKING, Any

import grpc
from google.protobuf.message import DecodeError
from steersman.core.v1.pod_log_search_pb2 import PodLogLine, PodSearchLogsRequest, PodSearchLogsResponse
from steersman.metrics.v1.unanswered_pb2 import Unanswered
from steersman.rules import selectors
from steersman.rules.conditions import condition
from steersman.rules.patterns import compile_pattern

from apiserver import errors
from apiserver.authn.user import User
from apiserver.registry.registry import Registry
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline
from apiserver.watchcache.watcher import WatchSelector
from component_base.node_channels import NodeChannel, address_of

if TYPE_CHECKING:
    from steersman.core.v1 import Node

_SEARCH = "/steersman.nodeagent.v1.Logs/Search"
PATTERN_BYTES_MAX = 1000
LINES_DEFAULT, LINES_MAX = 1000, 10_000
RESPONSE_BYTES, RESPONSE_LINES = 32 * 1024, 300
# A node that needs longer is listed as unanswered.
NODE_TIMEOUT_S = 120.0


class NodeLines:
    """The lines that a node has found, the newest first. At most one response is in memory.

    Attributes:
        node: name of the node.
        has_older: whether the node left out older lines; known at the end.
        problem: why the node was not searched completely; empty: it was.
    """

    def __init__(self, node: str, call: Any = None, problem: str = "") -> None:
        """Read the responses of a call; without one, there are no lines because of `problem`."""
        self.node = node
        self.has_older = False
        self.problem = problem
        self._call = call
        self._responses = aiter(call) if call is not None else None
        self._lines: deque[PodLogLine] = deque()

    async def next_line(self) -> PodLogLine | None:
        """Return the next line; None at the end."""
        while not self._lines and self._responses is not None:
            try:
                response = PodSearchLogsResponse.FromString(await anext(self._responses))
            except StopAsyncIteration:
                self._responses = None
            except grpc.aio.AioRpcError as error:
                self._responses, self.problem = None, error.details() or error.code().name
            except DecodeError:
                self._responses, self.problem = None, "invalid response"
            else:
                self._lines.extend(response.lines)
                self.has_older |= response.has_older
                self.problem = next((each.reason for each in response.unanswered), self.problem)
        if not self._lines:
            return None
        line = self._lines.popleft()
        line.node = self.node
        return line

    def cancel(self) -> None:
        """End the search on the node. Idempotent."""
        if self._call is not None:
            self._call.cancel()


async def merge(nodes: Iterable[NodeLines], limit: int) -> AsyncIterator[PodSearchLogsResponse]:
    """Yield the newest lines of all nodes, ordered by time."""
    nodes = list(nodes)
    response, size, count, has_older = PodSearchLogsResponse(), 0, 0, False
    first = await asyncio.gather(*(node.next_line() for node in nodes))
    heap = [(-line.time.ToNanoseconds(), index, line) for index, line in enumerate(first) if line is not None]
    heapq.heapify(heap)
    while heap:
        _, index, line = heap[0]
        if count == limit:
            has_older = True
            break
        response.lines.append(line)
        count, size = count + 1, size + len(line.text)
        if size >= RESPONSE_BYTES or len(response.lines) == RESPONSE_LINES:
            yield response
            response, size = PodSearchLogsResponse(), 0
        following = await nodes[index].next_line()
        if following is not None:
            heapq.heapreplace(heap, (-following.time.ToNanoseconds(), index, following))
            continue
        heapq.heappop(heap)
        if nodes[index].has_older:
            # Older lines of the others would seem complete, and are not.
            has_older = True
            break
    response.has_older = has_older
    response.unanswered.extend(Unanswered(node=each.node, reason=each.problem) for each in nodes if each.problem)
    yield response


class LogSearchHandlers:
    """Handler of Pods/SearchLogs."""

    def __init__(
        self,
        namespaces: Registry,
        pods: Registry,
        nodes: Registry,
        pipeline: RequestPipeline,
        node_channel: NodeChannel,
    ) -> None:
        self._namespaces = namespaces
        self._pods = pods
        self._nodes = nodes
        self._pipeline = pipeline
        self._node_channel = node_channel

    def methods(self) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
        """Return the handlers by rpc name."""
        call = self._pipeline.stream("pods", "searchlogs", self.search)
        return {"SearchLogs": grpc.unary_stream_rpc_method_handler(call)}

    async def search(self, user: User, request: bytes, context: HandlerContext) -> AsyncIterator[bytes]:
        """Pods/SearchLogs."""
        wanted = PodSearchLogsRequest.FromString(request)
        await _check(wanted)
        wanted.limit = wanted.limit or LINES_DEFAULT
        if wanted.namespace:
            await self._leave_out_predecessors(wanted)
        nodes = [self._ask(node, wanted) for node in await self._nodes.select(WatchSelector())]
        try:
            async for response in merge(nodes, wanted.limit):
                yield response.SerializeToString()
        finally:
            for each in nodes:
                each.cancel()

    async def _leave_out_predecessors(self, request: PodSearchLogsRequest) -> None:
        """Search only since the creation of the namespace. Whoever had its name before may have had other readers."""
        namespace, _ = await self._namespaces.get_object("", request.namespace)
        created = namespace.metadata.creation_timestamp
        if created.ToNanoseconds() > request.since_time.ToNanoseconds():
            request.since_time.CopyFrom(created)
        # The time of a line is not enough: a pod can outlive its namespace on a node that is cut off.
        request.pods_since_time.CopyFrom(created)
        # An apiserver whose clock is behind creates pods that seem older than their namespace.
        pods = await self._pods.select(WatchSelector(request.namespace, request.name))
        request.current_pod_uids[:] = [
            pod.metadata.uid for pod in pods if pod.metadata.creation_timestamp.seconds < created.seconds
        ]

    def _ask(self, node: Node, request: PodSearchLogsRequest) -> NodeLines:
        name, address = node.metadata.name, address_of(node)
        if not address:
            return NodeLines(name, problem="it has not reported the address of its agent")
        ready = condition(node, "Ready")
        if ready is not None and ready.status == "Unknown":
            # Waiting for a dead node would delay the lines of the others.
            return NodeLines(name, problem="the node is lost")
        method: Any = self._node_channel(name, address).unary_stream(_SEARCH)
        return NodeLines(name, method(request.SerializeToString(), timeout=NODE_TIMEOUT_S))


async def _check(request: PodSearchLogsRequest) -> None:
    """Raise `BadRequest` if a field is invalid."""
    if not 0 <= request.limit <= LINES_MAX:
        raise errors.BadRequest("limit", f"{request.limit} is not between 0 and {LINES_MAX}")
    if len(request.pattern.encode()) > PATTERN_BYTES_MAX:
        raise errors.BadRequest("pattern", f"more than {PATTERN_BYTES_MAX} bytes")
    try:
        await asyncio.to_thread(compile_pattern, request.pattern)
    except ValueError as error:
        raise errors.BadRequest("pattern", str(error)) from error
    try:
        selectors.parse(request.label_selector)
    except selectors.SelectorError as error:
        raise errors.BadRequest("label_selector", str(error)) from error
