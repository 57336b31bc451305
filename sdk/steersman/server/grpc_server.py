"""The gRPC server of every service, with health, reflection and graceful shutdown."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence

import grpc
from grpc_health.v1 import health, health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection_pb2_grpc
from grpcwire.server.connection_limits import ConnectionLimiter, max_connections
from grpcwire.server.listener import BindError, Listener, OtherProtocol, SharedSockets
from grpcwire.server.method_table import MethodTable
from grpcwire.server.server_connection import BUFFERED_MAX, Limits, ServerConnection

from steersman._base import transport
from steersman.server.authorization import RestrictedHandler
from steersman.server.grpcio_server import GrpcioServer
from steersman.server.reflection import SERVICE_NAME as REFLECTION
from steersman.server.reflection import ReflectionServicer
from steersman.server.tls import CallerRule, TLSFiles, server_context

__all__ = ["MESSAGE_BYTES_MAX", "BindError", "GrpcServer", "SharedSockets"]

# An object of 1.5 MB with its envelope, a page of a list, or a chunk of a snapshot.
MESSAGE_BYTES_MAX = 16 * 1024 * 1024


class GrpcwireServer(MethodTable):
    """The transport of grpcwire for `GrpcServer`.

    Attributes:
        connections: the open connections.
    """

    def __init__(self, limits: Limits, shared: SharedSockets | None = None, other: OtherProtocol | None = None) -> None:
        """Create a server without handlers."""
        super().__init__()
        self._shared = shared
        self.connections: set[ServerConnection] = set()
        self._limits = limits
        self._other = other
        self._listeners: list[Listener] = []

    def listen(self, address: str, tls: TLSFiles | None, *, require_client: bool) -> int:
        """Bind an address and return the port. See `GrpcServer.listen`."""
        context = server_context(tls, require_client=require_client) if tls is not None else None
        listener = Listener(address, context, self._shared)
        self._listeners.append(listener)
        return listener.port

    async def start(self) -> None:
        """Accept connections."""
        limiter = ConnectionLimiter(max_connections())
        for listener in self._listeners:
            listener.start(
                lambda: ServerConnection(self.open_call, self._limits, self.connections), limiter, self._other
            )

    async def stop(self, grace_s: float) -> None:
        """Accept no more calls, and cancel the open ones after `grace_s` seconds."""
        for listener in self._listeners:
            listener.close()
        running = []
        for connection in list(self.connections):
            running += connection.drain()
        if running and grace_s > 0:
            await asyncio.wait(running, timeout=grace_s)
        handlers = [task for connection in list(self.connections) for task in connection.abort_calls()]
        if handlers:
            await asyncio.wait(handlers, timeout=grace_s)


class GrpcServer:
    """A gRPC server with `grpc.health.v1` and reflection.

    Create it, add ports with `listen`, then `start()` and `stop()`. The health status is NOT_SERVING until
    `set_serving(True)`, and again during shutdown, so that clients move on before their calls are cancelled.
    """

    def __init__(
        self,
        handlers: Iterable[grpc.GenericRpcHandler],
        *,
        services: Sequence[str],
        callers: CallerRule | None = None,
        message_bytes_max: int = MESSAGE_BYTES_MAX,
        buffered_bytes_max: int = BUFFERED_MAX,
        shared: SharedSockets | None = None,
        other_protocol: OtherProtocol | None = None,
    ) -> None:
        """Create a server.

        Args:
            handlers: handlers of the services, as for `grpc.aio`.
            services: full names of the services, for reflection and health.
            callers: who may call the services; None admits every authenticated client. Does not restrict health and
                reflection.
            message_bytes_max: size limit of a request message.
            buffered_bytes_max: memory for large requests of one connection, and again for responses that it does not
                read.
            shared: sockets that this process shares with others; `listen` uses them for their addresses. Not for
                grpcio.
            other_protocol: gets each new connection first, for a second protocol at the same port. Not for grpcio.

        Raises:
            UnknownTransportError: STEER_TRANSPORT has an invalid value.
        """
        limits = Limits(message_bytes_max, buffered_bytes=buffered_bytes_max)
        self._shared = shared
        self._server: GrpcwireServer | GrpcioServer = (
            GrpcwireServer(limits, shared, other_protocol)
            if transport.selected() == transport.GRPCWIRE
            else GrpcioServer(message_bytes_max)
        )
        if callers is not None:
            handlers = [RestrictedHandler(handler, callers) for handler in handlers]
        self._server.add_generic_rpc_handlers(handlers)
        self._health = health.aio.HealthServicer()
        health_pb2_grpc.add_HealthServicer_to_server(self._health, self._server)
        self._services = set(services)
        self._is_serving = False
        self._reports: set[asyncio.Task[None]] = set()
        own = (health_pb2.DESCRIPTOR.services_by_name["Health"].full_name, REFLECTION)
        self._reflection = ReflectionServicer([*services, *own])
        reflection_pb2_grpc.add_ServerReflectionServicer_to_server(self._reflection, self._server)

    @property
    def connections(self) -> set[ServerConnection]:
        """The open connections; always empty with grpcio, which does not expose them."""
        return self._server.connections if isinstance(self._server, GrpcwireServer) else set()

    def listen(self, address: str, tls: TLSFiles | None, *, require_client: bool = True) -> int:
        """Bind "host:port" or "unix:/path" and return the port (0 for a unix socket).

        Without `tls` the port is plain text. Without `require_client`, clients may connect without a certificate, but
        one that they present must be valid. grpcio cannot do that and does not request one.

        Raises:
            BindError: the address cannot be bound.
            TLSFileError: a certificate file cannot be read.
        """
        return self._server.listen(address, tls, require_client=require_client)

    async def start(self) -> None:
        """Accept calls. The health service says NOT_SERVING until `set_serving(True)`."""
        await self.set_serving(False)
        await self._server.start()

    def add_service(self, name: str, file: bytes) -> None:
        """Add a service to health and reflection, or replace its file, an encoded FileDescriptorProto."""
        self._services.add(name)
        self._reflection.add(name, file)
        self._report(name, _status(self._is_serving))

    def remove_service(self, name: str) -> None:
        """Remove a service that `add_service` has added."""
        self._services.discard(name)
        self._reflection.remove(name)
        self._report(name, health_pb2.HealthCheckResponse.SERVICE_UNKNOWN)

    def _report(self, name: str, status: health_pb2.HealthCheckResponse.ServingStatus.ValueType) -> None:
        task = asyncio.create_task(self._health.set(name, status))
        self._reports.add(task)
        task.add_done_callback(self._reports.discard)

    async def set_serving(self, serving: bool) -> None:
        """Set the status that the health service reports."""
        self._is_serving = serving
        status = _status(serving)
        for name in ("", *self._services):
            await self._health.set(name, status)
        if self._shared is not None:
            self._shared.set_available(serving)

    async def stop(self, grace_s: float = 2.0) -> None:
        """Stop accepting calls, wait up to `grace_s` seconds for open ones, then cancel them."""
        await self._health.enter_graceful_shutdown()
        if self._shared is not None:
            self._shared.set_available(False)
        await self._server.stop(grace_s)


def _status(serving: bool) -> health_pb2.HealthCheckResponse.ServingStatus.ValueType:
    return health_pb2.HealthCheckResponse.SERVING if serving else health_pb2.HealthCheckResponse.NOT_SERVING
