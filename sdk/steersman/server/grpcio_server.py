"""The transport of stock grpcio for `GrpcServer`, with what the services use beyond `grpc.aio`'s handler contract."""

from __future__ import annotations

import asyncio
import inspect
import logging
from collections.abc import AsyncIterator, Callable, Iterable
from typing import Any, NoReturn

import grpc
from grpcwire.server.listener import BindError
from grpcwire.server.method import Batch
from typing_extensions import override

from steersman.server.tls import TLSFileError, TLSFiles, read_pem

log = logging.getLogger(__name__)

# Time between the end of a cancelled request stream and the cancellation of its handler, with a margin.
CANCELLATION_S = 0.01
_BEHAVIOURS = ("unary_unary", "unary_stream", "stream_unary", "stream_stream")


class GrpcioServer:
    """A server of `grpc.aio`.

    Its TLS ports either demand a client certificate or never request one: the C core can make it optional, but its
    Python binding cannot.
    """

    def __init__(self, message_bytes_max: int) -> None:
        """Create a server without handlers. Requests may have `message_bytes_max` bytes."""
        self._handlers: list[grpc.GenericRpcHandler] = []
        self._message_bytes_max = message_bytes_max
        self._server: grpc.aio.Server | None = None

    def add_generic_rpc_handlers(self, handlers: Iterable[grpc.GenericRpcHandler]) -> None:
        """Add handlers. Named as in grpcio, because its generated code calls it."""
        self._handlers += [_Handler(handler) for handler in handlers]

    def add_registered_method_handlers(self, service: str, handlers: dict[str, Any]) -> None:
        """Do nothing: generated code adds the same methods as generic handlers too."""

    def _made(self) -> grpc.aio.Server:
        # Not earlier: a server belongs to the event loop that runs when it is created.
        if self._server is None:
            options = [
                ("grpc.max_receive_message_length", self._message_bytes_max),
                ("grpc.max_send_message_length", -1),
                # Otherwise a second server could bind the same port.
                ("grpc.so_reuseport", 0),
                # Clients may send keepalive pings as often as they like.
                ("grpc.http2.max_ping_strikes", 0),
            ]
            self._server = grpc.aio.server(options=options)
            self._server.add_generic_rpc_handlers((*self._handlers, _UnknownMethod()))
        return self._server

    def listen(self, address: str, tls: TLSFiles | None, *, require_client: bool) -> int:
        """Bind an address and return the port. Without `require_client`, certificates of clients are not seen.

        Raises:
            BindError: the address cannot be bound.
            TLSFileError: a certificate file cannot be read.
        """
        if address.startswith(":"):
            address = f"[::]{address}"
        try:
            if tls is None:
                port = self._made().add_insecure_port(address)
            else:
                port = self._made().add_secure_port(address, _credentials(tls, require_client=require_client))
        except RuntimeError:
            raise BindError(address) from None
        return 0 if address.startswith("unix:") else port

    async def start(self) -> None:
        """Accept calls."""
        await self._made().start()

    async def stop(self, grace_s: float) -> None:
        """Accept no more calls, and cancel the open ones after `grace_s` seconds."""
        await self._made().stop(grace_s)


def _credentials(tls: TLSFiles, *, require_client: bool) -> grpc.ServerCredentials:
    """Credentials that follow their files."""
    paths = (tls.certificate, tls.key, tls.authority)

    def read() -> tuple[bytes, ...]:
        return tuple(map(read_pem, paths))

    def configuration(pem: tuple[bytes, ...]) -> grpc.ServerCertificateConfiguration:
        certificate, key, authority = pem
        return grpc.ssl_server_certificate_configuration([(key, certificate)], root_certificates=authority)

    latest = read()

    def changed() -> Any:
        # Called for each handshake. None keeps the present configuration.
        nonlocal latest
        try:
            found = read()
        except TLSFileError:
            return None
        if found == latest:
            return None
        latest = found
        return configuration(found)

    return grpc.dynamic_ssl_server_credentials(
        configuration(latest), changed, require_client_authentication=require_client
    )


class _Handler(grpc.GenericRpcHandler):
    """A handler written for `grpcwire`, for use by grpcio."""

    def __init__(self, handler: grpc.GenericRpcHandler) -> None:
        self._handler = handler

    @override
    def service(self, handler_call_details: grpc.HandlerCallDetails) -> Any:
        found: Any = self._handler.service(handler_call_details)
        if found is None:
            return None
        name = next(name for name in _BEHAVIOURS if getattr(found, name) is not None)
        return found._replace(**{name: _adapted(getattr(found, name), handler_call_details.method)})


class _UnknownMethod(grpc.GenericRpcHandler):
    """Names the method that does not exist, which grpcio does not."""

    @override
    def service(self, handler_call_details: grpc.HandlerCallDetails) -> Any:
        async def refuse(_requests: object, context: grpc.aio.ServicerContext[object, object]) -> None:
            await context.abort(grpc.StatusCode.UNIMPLEMENTED, f"unknown method {handler_call_details.method}")

        return grpc.stream_stream_rpc_method_handler(refuse)


def _adapted(behaviour: Callable[[Any, Any], Any], method: str) -> Callable[[Any, Any], Any]:
    async def serve(request: Any, grpcio_context: grpc.aio.ServicerContext[object, object]) -> Any:
        context = GrpcioContext(grpcio_context)
        if hasattr(request, "__aiter__"):
            request = _until_closed(request)
        try:
            made = behaviour(request, context)
            if not inspect.isasyncgen(made):
                return await made
            try:
                async for item in made:
                    await context.write_all(item if type(item) is Batch else (item,))
            finally:
                await made.aclose()
        except grpc.aio.AbortError:
            raise
        except asyncio.CancelledError:
            if context.ended_with is None:
                raise
            await context.abort_with_status(context.ended_with)
        except Exception:
            log.exception("handler of %s failed", method)
            await context.abort(grpc.StatusCode.INTERNAL, "internal error; see the server's log")

    return serve


async def _until_closed(requests: AsyncIterator[object]) -> AsyncIterator[object]:
    """Iterate over the requests of a stream.

    When a client cancels a call, grpcio first ends the iteration as if the stream were complete, and cancels the
    handler a moment later. Wait for that, so that no handler takes half an upload for all of it.
    """
    async for request in requests:
        yield request
    await asyncio.sleep(CANCELLATION_S)


class GrpcioContext:
    """The context of a call: that of grpcio, and the methods that `grpcwire.server.server_call.ServerCall` adds to it.

    Attributes:
        caller: free for the service; None at first.
        ended_with: the status that `end_with_status` was called with.
    """

    def __init__(self, context: Any) -> None:
        """Wrap a context of grpcio. Must be called in the task of the handler."""
        self.caller: Any = None
        self.ended_with: grpc.Status | None = None
        self._context = context
        self._task = asyncio.current_task()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._context, name)

    async def write_all(self, responses: Iterable[object]) -> None:
        """Send several responses."""
        for response in responses:
            await self._context.write(response)

    async def abort_with_status(self, status: grpc.Status) -> NoReturn:
        """End the call with a status. Always raises AbortError."""
        await self._context.abort(status.code, status.details, tuple(status.trailing_metadata or ()))
        raise AssertionError("abort raises")

    def end_with_status(self, status: grpc.Status) -> None:
        """Cancel the handler and end the call with a status."""
        if self.ended_with is None and self._task is not None:
            self.ended_with = status
            self._task.cancel()
