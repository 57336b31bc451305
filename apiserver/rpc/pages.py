"""Pages: the metrics of this apiserver, and the pages of node agents."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import grpc
from prometheus_client import CollectorRegistry
from steersman.metrics.v1.pages_pb2 import ApiserverPageRequest, NodePageRequest, Page

from apiserver import errors
from apiserver.authn.user import User
from apiserver.registry.registry import Registry
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline
from apiserver.watchcache.watcher import WatchSelector
from component_base.metrics import page_of
from component_base.node_channels import NODE_TIMEOUT_S, NodeChannel, address_of

SERVICE = "steersman.metrics.v1.Pages"
_GET = "/steersman.nodeagent.v1.Pages/Get"


class PageHandlers:
    """Handlers of the service."""

    def __init__(self, metrics: Callable[[], CollectorRegistry], nodes: Registry, node_channel: NodeChannel) -> None:
        self._metrics = metrics
        self._nodes = nodes
        self._node_channel = node_channel

    def handler(self, pipeline: RequestPipeline) -> grpc.GenericRpcHandler:
        """Return the handler for the gRPC server."""
        return grpc.method_handlers_generic_handler(
            SERVICE,
            {
                "GetApiserverPage": grpc.unary_unary_rpc_method_handler(
                    pipeline.unary("/metrics", "get", self._of_apiserver),
                    request_deserializer=ApiserverPageRequest.FromString,
                    response_serializer=Page.SerializeToString,
                ),
                "GetNodePage": grpc.unary_unary_rpc_method_handler(
                    pipeline.unary("nodes", "getnodepage", self._of_node),
                    request_deserializer=NodePageRequest.FromString,
                    response_serializer=Page.SerializeToString,
                ),
            },
        )

    async def _of_apiserver(self, user: User, request: ApiserverPageRequest, context: HandlerContext) -> Page:
        return await asyncio.to_thread(page_of, self._metrics())

    async def _of_node(self, user: User, request: NodePageRequest, context: HandlerContext) -> Page:
        name = request.name
        nodes = await self._nodes.select(WatchSelector("", name)) if name else []
        if not nodes:
            raise errors.ObjectNotFound("nodes", name)
        address = address_of(nodes[0])
        if not address:
            raise errors.NodeUnreachable(name, "it has not reported the address of its agent")
        get = self._node_channel(name, address).unary_unary(
            _GET, request_serializer=NodePageRequest.SerializeToString, response_deserializer=Page.FromString
        )
        try:
            page: Page = await get(request, timeout=NODE_TIMEOUT_S)
            return page
        except grpc.aio.AioRpcError as error:
            if error.code() is grpc.StatusCode.NOT_FOUND:
                raise errors.ObjectNotFound("nodes/proxy", f"{name}{request.path}") from None
            if error.code() is grpc.StatusCode.UNIMPLEMENTED:
                raise errors.NodeUnreachable(name, "its agent is too old to serve pages; upgrade it") from None
            raise errors.NodeUnreachable(name, error.details() or error.code().name) from None
