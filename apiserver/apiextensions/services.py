"""The gRPC services of custom resources, which come and go while the apiserver runs."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from functools import cache
from typing import Any, TypeAlias

import grpc
from google.protobuf.message import DecodeError
from grpcwire.server.method import AuthenticatedHandler
from steersman._crd_descriptors.service_names import RESERVED
from typing_extensions import override

from apiserver.rpc.context import HandlerContext

Handler: TypeAlias = "grpc.RpcMethodHandler[Any, Any]"
"""A `grpc.RpcMethodHandler`, which is generic for type checkers only."""
Methods = Callable[[], Mapping[str, Handler]]
_UNARY = frozenset(
    {
        *("Get", "List", "Create", "Update", "Patch", "Apply", "Delete", "DeleteCollection", "UpdateStatus"),
        *("Scale", "GetScale", "UpdateScale"),
    }
)


class CustomServices(grpc.GenericRpcHandler):
    """Finds the handler of a call when it arrives.

    A client that has created a definition expects the kind at once, from every apiserver. So a call for an unknown
    service waits until this apiserver has seen all definitions that were acknowledged before.

    Attributes:
        is_changing: tells grpcwire not to remember the handlers.
    """

    is_changing = True

    def __init__(self, catch_up: Callable[[], Awaitable[object]]) -> None:
        """Create a handler without services.

        Args:
            catch_up: waits until all acknowledged definitions have been seen.
        """
        self._catch_up = catch_up
        self._services: dict[str, Methods] = {}

    def put(self, service: str, methods: Methods) -> None:
        """Add or replace a service. `methods` is called once, with the first call of the service."""
        self._services[service] = cache(methods)

    def remove(self, service: str) -> None:
        """Remove a service."""
        self._services.pop(service, None)

    @override
    def service(self, handler_call_details: grpc.HandlerCallDetails) -> Handler | None:
        service, _, method = str(handler_call_details.method).removeprefix("/").rpartition("/")
        known = self._services.get(service)
        if known is not None:
            return known().get(method)
        if service.partition(".")[0] in RESERVED or service.count(".") < 2:
            return None
        pending = _PendingCall(self._find, service, method)
        if method in _UNARY:
            return grpc.unary_unary_rpc_method_handler(AuthenticatedHandler(pending.authenticate, pending.unary))
        if method == "Watch":
            return grpc.unary_stream_rpc_method_handler(AuthenticatedHandler(pending.authenticate, pending.stream))
        return None

    async def _find(self, service: str, method: str) -> Handler | None:
        await self._catch_up()
        known = self._services.get(service)
        return known().get(method) if known is not None else None


class _PendingCall:
    """A call for a service that this apiserver does not know yet."""

    def __init__(self, find: Callable[[str, str], Awaitable[Handler | None]], service: str, method: str) -> None:
        self._find = find
        self._service, self._method = service, method

    async def _handler(self, context: HandlerContext) -> Any:
        found = await self._find(self._service, self._method)
        if found is None:
            await context.abort(grpc.StatusCode.UNIMPLEMENTED, f"unknown method /{self._service}/{self._method}")
        return found

    async def authenticate(self, context: HandlerContext) -> str:
        """Authenticate the caller as the method does."""
        handler = await self._handler(context)
        name: str = await (handler.unary_unary or handler.unary_stream).authenticate(context)
        return name

    async def _decoded(self, handler: Any, request: bytes, context: HandlerContext) -> Any:
        try:
            return handler.request_deserializer(request)
        except DecodeError:
            await context.abort(grpc.StatusCode.INTERNAL, "the request cannot be decoded")

    async def unary(self, request: bytes, context: HandlerContext) -> object:
        """Serve a unary call."""
        handler = await self._handler(context)
        return await handler.unary_unary(await self._decoded(handler, request, context), context)

    async def stream(self, request: bytes, context: HandlerContext) -> AsyncIterator[object]:
        """Serve a watch."""
        handler = await self._handler(context)
        responses = handler.unary_stream(await self._decoded(handler, request, context), context)
        try:
            async for response in responses:
                yield response
        finally:
            await responses.aclose()
