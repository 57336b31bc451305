"""The pages by their paths, and their gRPC service for the apiserver."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable, Callable, Mapping

import grpc
from prometheus_client import CollectorRegistry
from steersman.metrics.v1.pages_pb2 import NodePageRequest, Page

from component_base.metrics import page_of
from nodeagent.errors import RuntimeFailedError

SERVICE = "steersman.nodeagent.v1.Pages"
# Pages are rendered in the threads that also start pods.
RENDERINGS_MAX = 2
_JSON = "application/json"


class UnknownPage(Exception):
    """The agent has no page at a path."""


def text_page(text: str, content_type: str = "text/plain; charset=utf-8") -> Page:
    """Return a page with a text."""
    return Page(content_type=content_type, content=text.encode())


class NodePages:
    """Renders each page on request."""

    def __init__(
        self,
        metrics: Mapping[str, CollectorRegistry],
        summary: Callable[[], Awaitable[Mapping[str, object]]],
        pods: Callable[[], str],
    ) -> None:
        """Serve registries by their paths, the summary of usage, and the pods in JSON."""
        self._metrics = metrics
        self._summary = summary
        self._pods = pods
        self._renderings = asyncio.Semaphore(RENDERINGS_MAX)

    async def get(self, path: str) -> Page:
        """Return a page. Raises UnknownPage, or RuntimeFailedError if it needs the runtime and that is unavailable."""
        path = path.removesuffix("/")
        if path == "/healthz":
            return text_page("ok")
        if path == "/stats/summary":
            return text_page(json.dumps(await self._summary()), _JSON)
        async with self._renderings:
            if path in self._metrics:
                return await asyncio.to_thread(page_of, self._metrics[path])
            if path == "/pods":
                return text_page(await asyncio.to_thread(self._pods), _JSON)
        raise UnknownPage(f"no such page; the node has {', '.join(self._metrics)}, /stats/summary, /pods and /healthz")

    def handler(self) -> grpc.GenericRpcHandler:
        """Return the handler for the gRPC server."""
        get = grpc.unary_unary_rpc_method_handler(
            self._get, request_deserializer=NodePageRequest.FromString, response_serializer=Page.SerializeToString
        )
        return grpc.method_handlers_generic_handler(SERVICE, {"Get": get})

    async def _get(self, request: NodePageRequest, context: grpc.aio.ServicerContext[NodePageRequest, Page]) -> Page:
        try:
            return await self.get(request.path)
        except UnknownPage as error:
            await context.abort(grpc.StatusCode.NOT_FOUND, str(error))
        except RuntimeFailedError as error:
            await context.abort(grpc.StatusCode.UNAVAILABLE, error.message)
