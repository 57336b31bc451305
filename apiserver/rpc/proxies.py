"""Proxies: HTTP requests to pods, Services and aggregated APIs."""

from __future__ import annotations

from collections.abc import AsyncIterator

import grpc
from steersman.proxy.v1.proxy_pb2 import DiscoverRequest, ForwardRequest, ForwardResponse, Header
from typing_extensions import override

from apiserver.authn.user import User
from apiserver.authz.attributes import Attributes
from apiserver.proxy import target
from apiserver.proxy.discovery import Discovery
from apiserver.proxy.forwarder import Forwarder
from apiserver.rpc.attributes import ApiMethod
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline
from component_base import aggregation

SERVICE = aggregation.PROXIES


class _ProxyMethod(ApiMethod):
    """A method whose permission follows from a URL."""

    @override
    def decode_request(self, request: object) -> object:
        # The audit log gets the result, and headers can be secret.
        return (
            ForwardRequest(method=request.method, url=request.url) if isinstance(request, ForwardRequest) else request
        )

    @override
    def attributes_of(self, request: ForwardRequest | DiscoverRequest) -> Attributes:
        if isinstance(request, DiscoverRequest):
            return Attributes("get", path="/apis")
        return target.parse(request.method, request.url).attributes


def handler(pipeline: RequestPipeline, forwarder: Forwarder, discovery: Discovery) -> grpc.GenericRpcHandler:
    """Return the handler of the service."""

    async def forward(user: User, request: ForwardRequest, _context: HandlerContext) -> AsyncIterator[bytes]:
        async with forwarder.forward(user, request) as response:
            headers = [Header(name=name, value=value) for name, value in aggregation.forwarded(response.headers)]
            yield ForwardResponse(status=response.status, headers=headers).SerializeToString()
            async for data in response.body:
                yield ForwardResponse(data=data).SerializeToString()

    async def discover(_user: User, _request: DiscoverRequest, _context: HandlerContext) -> AsyncIterator[bytes]:
        for api in await discovery.apis():
            yield api.SerializeToString()

    return grpc.method_handlers_generic_handler(
        SERVICE,
        {
            "Forward": grpc.unary_stream_rpc_method_handler(
                pipeline.stream_of(_ProxyMethod("proxies", "forward"), forward), ForwardRequest.FromString
            ),
            "Discover": grpc.unary_stream_rpc_method_handler(
                pipeline.stream_of(_ProxyMethod("proxies", "discover"), discover), DiscoverRequest.FromString
            ),
        },
    )
