"""Accepts connections: bounds them, and passes gRPC clients on to the apiserver.

While the addon is on, `KUBERNETES_SERVICE_PORT` names its port, which the SDK of earlier releases reads too. Those
clients are recognized in the TLS handshake, and their bytes are copied to the apiserver, whose TLS they then speak.
"""

from __future__ import annotations

import asyncio
import socket
import ssl
import time
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path

import structlog
from grpcwire.server.connection_limits import ConnectionLimiter, max_connections
from steersman.server.flags import split_host_port
from steersman.server.run import StartError
from typing_extensions import override

from component_base import client_hello
from component_base.client_hello import HANDSHAKE_S

log = structlog.get_logger(__name__)

CHUNK_BYTES = 64 * 1024
# A peer that has vanished is noticed after about two minutes.
_KEEPALIVE = ((socket.TCP_KEEPIDLE, 60), (socket.TCP_KEEPINTVL, 15), (socket.TCP_KEEPCNT, 4))


def bind(address: str) -> socket.socket:
    """Return a socket that listens at "host:port". Raises StartError."""
    try:
        host, port = split_host_port(address)
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        listening = socket.create_server((host, port), family=family, backlog=1024)
    except (OSError, ValueError) as error:
        raise StartError(f"cannot listen at {address}: {error}") from error
    listening.setblocking(False)
    return listening


async def serve_unix(
    path: Path, serve_http: Callable[[], asyncio.Protocol], tls: ssl.SSLContext | None
) -> asyncio.Server:
    """Serve at a unix socket. Its client, the gateway of a lab, bounds the connections. Raises StartError."""
    try:
        return await asyncio.get_running_loop().create_unix_server(
            serve_http, path, ssl=tls, ssl_handshake_timeout=HANDSHAKE_S if tls is not None else None
        )
    except OSError as error:
        raise StartError(f"cannot listen at {path}: {error}") from error


class _Watched(asyncio.Protocol):
    """Passes all on to the HTTP server's protocol, and tells when the connection has ended."""

    def __init__(self, inner: asyncio.Protocol) -> None:
        self._inner = inner
        self.is_lost = asyncio.Event()

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._inner.connection_made(transport)

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        self.is_lost.set()
        self._inner.connection_lost(exc)

    @override
    def data_received(self, data: bytes) -> None:
        self._inner.data_received(data)

    @override
    def pause_writing(self) -> None:
        self._inner.pause_writing()

    @override
    def resume_writing(self) -> None:
        self._inner.resume_writing()


class Listener:
    """The connections of a server.

    Attributes:
        idle_since_s: when the last connection ended, on the monotonic clock; None while there is one.
    """

    def __init__(
        self,
        listening: socket.socket,
        serve_http: Callable[[], asyncio.Protocol],
        *,
        tls: ssl.SSLContext | None,
        grpc_address: str = "",
        admits: Callable[[socket.socket], bool] = lambda _: True,
    ) -> None:
        """Prepare it; `run` accepts connections.

        Args:
            listening: the socket, which is closed at the end.
            serve_http: returns the protocol for a new connection.
            tls: identity of the server; None: plain HTTP.
            grpc_address: "host:port" of the apiserver for gRPC clients; empty: they are not passed on.
            admits: decides whether a new connection may stay.
        """
        self._listening = listening
        self._serve_http = serve_http
        self._tls = tls
        self._grpc_address = grpc_address
        self._admits = admits
        # A gRPC client that is passed on takes two descriptors.
        self._limiter = ConnectionLimiter(max_connections() // 2)
        self._tasks: set[asyncio.Task[None]] = set()
        self.idle_since_s: float | None = time.monotonic()

    async def run(self) -> None:
        """Accept connections until cancelled; then close all."""
        loop = asyncio.get_running_loop()
        try:
            while True:
                try:
                    connection, peer = await loop.sock_accept(self._listening)
                except OSError as error:
                    log.warning("cannot accept a connection", error=str(error))
                    await asyncio.sleep(0.1)
                    continue
                self._start(connection, peer[0])
        finally:
            self._listening.close()
            for task in self._tasks:
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)

    def _start(self, connection: socket.socket, address: str) -> None:
        def close() -> None:
            task.cancel()

        def end(_: object) -> None:
            connection.close()
            self._limiter.remove(entry)
            self._tasks.discard(task)
            self.idle_since_s = None if self._tasks else time.monotonic()

        task = asyncio.create_task(self._serve(connection))
        task.add_done_callback(end)
        self._tasks.add(task)
        self.idle_since_s = None
        # At the limit, the address with the most connections loses its oldest.
        entry = self._limiter.add(address, close)

    async def _serve(self, connection: socket.socket) -> None:
        with suppress(OSError):
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for option, value in (*_KEEPALIVE, (socket.TCP_NODELAY, 1)):
                connection.setsockopt(socket.IPPROTO_TCP, option, value)
            if not self._admits(connection):
                return
            if self._grpc_address and client_hello.is_grpc(await client_hello.peek_record(connection)):
                await self._pass_on(connection)
            else:
                await self._serve_rest(connection)

    async def _serve_rest(self, connection: socket.socket) -> None:
        watched = _Watched(self._serve_http())
        transport, _ = await asyncio.get_running_loop().connect_accepted_socket(
            lambda: watched,
            socket.socket(fileno=connection.detach()),
            ssl=self._tls,
            ssl_handshake_timeout=HANDSHAKE_S if self._tls is not None else None,
        )
        try:
            await watched.is_lost.wait()
        finally:
            if not watched.is_lost.is_set():
                transport.abort()

    async def _pass_on(self, connection: socket.socket) -> None:
        async with asyncio.timeout(HANDSHAKE_S):
            from_server, to_server = await asyncio.open_connection(*split_host_port(self._grpc_address))
        with closing(to_server):
            from_client, to_client = await asyncio.open_connection(sock=socket.socket(fileno=connection.detach()))
            with closing(to_client):
                await asyncio.gather(_copy(from_client, to_server), _copy(from_server, to_client))


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Copy until either side ends; closing the writer then ends the other direction too."""
    with closing(writer), suppress(OSError):
        while (data := await reader.read(CHUNK_BYTES)) and not writer.is_closing():
            writer.write(data)
            await writer.drain()
