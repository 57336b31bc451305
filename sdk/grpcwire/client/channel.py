"""Channels: a connection to a server, opened on demand and reopened when it is lost."""

from __future__ import annotations

import asyncio
import os
import socket
import ssl
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Any

import grpc

from grpcwire.client.backoff import Backoff
from grpcwire.client.client_call import ClientCall, ClientConnection, write_timeout
from grpcwire.http2 import headers
from grpcwire.http2.frames import ErrorCode
from grpcwire.http2.headers import literal

# Timeout for connecting, in seconds, and for each server if there are several.
CONNECT_S = 10.0
CONNECT_ONE_S = 2.0
# Longest delay between attempts to connect to a server on this machine that does not run yet. They cost it nothing.
LOCAL_START_S = 0.1


@dataclass(frozen=True, slots=True)
class ChannelOptions:
    """Options of a channel.

    Attributes:
        tls: TLS context; None for plain text.
        server_name: name in the server's certificate, if it differs from the host in the address.
        message_bytes: size limit of a response message.
        backoff_min_s, backoff_max_s: shortest and longest delay between attempts to connect.
        tcp_timeout_s: close a connection whose peer does not acknowledge TCP data or keepalive probes for this many
            seconds. At least 2; 0 leaves it to the kernel's defaults.
        connect_s: time limit for a connection to one server, seconds; 0: 10, and 2 if there are other servers.
        user_agent: value of the user-agent header.
    """

    tls: ssl.SSLContext | None = None
    server_name: str = ""
    message_bytes: int = 256 * 1024 * 1024
    backoff_min_s: float = 0.05
    backoff_max_s: float = 1.0
    tcp_timeout_s: int = 0
    connect_s: float = 0.0
    user_agent: str = "grpcwire"


def _reason(error: Exception, *, secure: bool) -> str:
    if isinstance(error, TimeoutError):
        return "timed out"
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"server certificate rejected: {error.verify_message}"
    reason = str(error) or type(error).__name__
    if isinstance(error, OSError) and error.errno and not isinstance(error, ssl.SSLError):
        reason = os.strerror(error.errno).lower() if error.errno > 0 else str(error.strerror)
    if secure and isinstance(error, (ConnectionResetError, BrokenPipeError)):
        # Most servers just close the connection when they reject a client certificate.
        reason += ", as one does that does not accept the certificate of a client, or that it has none"
    return reason


def _enable_tcp_keepalive(opened: Any, tcp_timeout_s: int) -> None:
    """Enable TCP keepalive, and limit the time that sent data may stay unacknowledged."""
    probes = 2
    opened.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    interval_s = max(1, tcp_timeout_s // (probes + 1))
    options = {
        "TCP_KEEPIDLE": interval_s,
        # The same on macOS.
        "TCP_KEEPALIVE": interval_s,
        "TCP_KEEPINTVL": interval_s,
        "TCP_KEEPCNT": probes,
        # Keepalive probes are not sent while data is unacknowledged, so that needs the same limit. Linux only.
        "TCP_USER_TIMEOUT": tcp_timeout_s * 1000,
    }
    for name, value in options.items():
        if hasattr(socket, name):
            opened.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)


class MultiCallable:
    """A method of a server, called like the multicallables of `grpc.aio`.

    Attributes:
        path: "/package.Service/Method".
    """

    def __init__(
        self,
        channel: Channel,
        path: str,
        encode: Callable[[Any], bytes] | None,
        decode: Callable[[bytes], Any] | None,
        *,
        request_streaming: bool,
    ) -> None:
        """Create the method. `request_streaming` says whether it takes a stream of requests or just one."""
        self.path = path
        self._channel = channel
        self._encode = encode
        self._decode = decode
        self._takes_stream = request_streaming
        self._block = channel.static_headers(path)

    def __call__(
        self,
        request: Any = None,
        *,
        timeout: float | None = None,
        metadata: Iterable[tuple[str, str | bytes]] | None = None,
        wait_for_ready: bool | None = None,
        **_ignored: object,
    ) -> ClientCall:
        """Start a call with one request, with an iterable of them, or with none, to `write` them afterwards."""
        call = ClientCall(
            self._channel.loop,
            encode=self._encode,
            decode=self._decode,
            timeout_s=timeout,
        )
        block = self._block
        if timeout is not None:
            block += literal(b"grpc-timeout", write_timeout(timeout))
        if metadata:
            block += headers.encode_metadata(metadata)
        raw = None
        if not self._takes_stream:
            raw = request if self._encode is None else self._encode(request)
            call.set_retry(lambda: self._channel.submit(call, block, raw, wait_for_ready=False))
        self._channel.submit(call, block, raw, wait_for_ready=bool(wait_for_ready))
        if self._takes_stream and request is not None:
            call.feed(request)
        return call


@dataclass(frozen=True, slots=True)
class ServerAddress:
    """Address of a server: host and port, or the path of a unix socket."""

    host: str = ""
    port: str = ""
    path: str = ""

    @classmethod
    def parse(cls, text: str) -> ServerAddress:
        """Parse "host:port" or "unix:/path"."""
        if text.startswith("unix:"):
            return cls(path=text.removeprefix("unix:").removeprefix("//"))
        host, _, port = text.rpartition(":")
        return cls(host=host.removeprefix("[").removesuffix("]"), port=port)

    @property
    def is_local(self) -> bool:
        """True if the server is on this machine."""
        return bool(self.path) or self.host in ("localhost", "::1") or self.host.startswith("127.")

    def __str__(self) -> str:
        if self.path:
            return f"unix:{self.path}"
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


class Channel:
    """A channel to one server, or to whichever of several responds. Has the interface of `grpc.aio.Channel`."""

    def __init__(self, address: str, options: ChannelOptions) -> None:
        """Create a channel to "host:port" or "unix:/path", or to several of them separated by commas.

        The first call connects, and binds the channel to its event loop. After a lost connection the last server is
        tried first, then the others.
        """
        self._loop: asyncio.AbstractEventLoop | None = None
        self._options = options
        self._addresses = [ServerAddress.parse(one.strip()) for one in address.split(",")]
        first = self._addresses[0]
        self._authority = options.server_name or ("localhost" if first.path else str(first))
        self._connection: ClientConnection | None = None
        self._all: set[ClientConnection] = set()
        self._ended: list[ClientConnection] = []
        self._connecting: asyncio.Task[None] | None = None
        self._waiting: list[tuple[ClientCall, bytes, bytes | None, bool]] = []
        self._backoff = Backoff(options.backoff_min_s, options.backoff_max_s)
        self._not_before = 0.0
        self._failure = ""
        self._closed = False
        self._choose_server_name: Callable[[Sequence[str]], str] | None = None

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        """The event loop of the channel."""
        if self._loop is None:
            self._loop = asyncio.get_running_loop()
        return self._loop

    def static_headers(self, path: str) -> bytes:
        """Encode the header fields that all calls of a method share."""
        scheme = b"\x87" if self._options.tls is not None else b"\x86"
        return b"".join(
            (
                b"\x83",
                scheme,
                literal(b":path", path.encode()),
                literal(b":authority", self._authority.encode()),
                literal(b"te", b"trailers"),
                literal(b"content-type", b"application/grpc"),
                literal(b"user-agent", self._options.user_agent.encode()),
            )
        )

    def unary_unary(
        self, path: str, request_serializer: Any = None, response_deserializer: Any = None
    ) -> MultiCallable:
        """Return a method with one request and one response."""
        return MultiCallable(self, path, request_serializer, response_deserializer, request_streaming=False)

    def unary_stream(
        self, path: str, request_serializer: Any = None, response_deserializer: Any = None
    ) -> MultiCallable:
        """Return a method with one request and a stream of responses."""
        return MultiCallable(self, path, request_serializer, response_deserializer, request_streaming=False)

    def stream_unary(
        self, path: str, request_serializer: Any = None, response_deserializer: Any = None
    ) -> MultiCallable:
        """Return a method with a stream of requests and one response."""
        return MultiCallable(self, path, request_serializer, response_deserializer, request_streaming=True)

    def stream_stream(
        self, path: str, request_serializer: Any = None, response_deserializer: Any = None
    ) -> MultiCallable:
        """Return a method with streams in both directions."""
        return MultiCallable(self, path, request_serializer, response_deserializer, request_streaming=True)

    def submit(self, call: ClientCall, block: bytes, request: bytes | None, *, wait_for_ready: bool) -> None:
        """Start a call, or queue it until there is a connection. Only with `wait_for_ready` it survives a failure."""
        connection = self._connection
        if connection is not None and connection.is_usable and connection.has_capacity and not self._waiting:
            call.begin(connection, block, request)
        elif self._closed:
            call.refuse(grpc.StatusCode.UNAVAILABLE, "the channel is closed")
        elif not wait_for_ready and self._connecting is None and self.loop.time() < self._not_before:
            call.refuse(grpc.StatusCode.UNAVAILABLE, self._failure)
        else:
            self._waiting.append((call, block, request, wait_for_ready))
            if self._connecting is None:
                self._connecting = self.loop.create_task(self._connect())

    async def _connect(self) -> None:
        """Connect, retrying while calls with wait_for_ready are queued, and start the queued calls."""
        try:
            while self._waiting and not self._closed:
                connection = self._connection
                if connection is None or not connection.is_usable:
                    await asyncio.sleep(max(0.0, self._not_before - self.loop.time()))
                    if not await self._connect_any():
                        continue
                    connection = self._connection
                if connection is not None:
                    await self._begin_waiting(connection)
        finally:
            self._connecting = None

    async def _begin_waiting(self, connection: ClientConnection) -> None:
        while self._waiting and connection.is_usable:
            if not connection.has_capacity:
                await connection.wait_for_window()
                continue
            call, block, request, _ = self._waiting.pop(0)
            if not call.done():
                call.begin(connection, block, request)

    async def _connect_any(self) -> bool:
        failures = []
        starts_here = True
        for _ in range(len(self._addresses)):
            try:
                self._connection = await self._connect_to(self._addresses[0])
            except (OSError, ssl.SSLError, TimeoutError, ValueError) as error:
                failures.append(f"{self._addresses[0]}: {_reason(error, secure=self._options.tls is not None)}")
                is_absent = isinstance(error, (ConnectionRefusedError, FileNotFoundError))
                starts_here = starts_here and is_absent and self._addresses[0].is_local
                self._addresses.append(self._addresses.pop(0))
                continue
            self._note_server_names()
            self._backoff.reset()
            self._not_before = 0.0
            return True
        self._failure = f"failed to connect to {'; '.join(failures)}"
        delay_s = self._backoff.next_s()
        self._not_before = self.loop.time() + (min(delay_s, LOCAL_START_S) if starts_here else delay_s)
        wait_for_ready = [item for item in self._waiting if item[3] and not item[0].done()]
        for call, _, _, is_patient in self._waiting:
            if not is_patient:
                call.refuse(grpc.StatusCode.UNAVAILABLE, self._failure)
        self._waiting = wait_for_ready
        return False

    async def _connect_to(self, address: ServerAddress) -> ClientConnection:
        connection = None
        try:
            limit_s = self._options.connect_s or (CONNECT_S if len(self._addresses) == 1 else CONNECT_ONE_S)
            async with asyncio.timeout(limit_s):
                connection = await self._open(address)
                self._all.add(connection)
                await connection.ready
            if not connection.is_usable:
                raise ConnectionResetError("the server is going away")
        except BaseException:
            if connection is not None:
                connection.transport.abort()
            raise
        return connection

    async def _open(self, address: ServerAddress) -> ClientConnection:
        def make() -> ClientConnection:
            return ClientConnection(self.loop, self._options.message_bytes, self._lost)

        tls = self._options.tls
        if address.path:
            if not hasattr(socket, "AF_UNIX"):
                raise OSError("this system has no unix sockets; use the server's HOST:PORT")
            name = (self._options.server_name or "localhost") if tls is not None else None
            _, connection = await self.loop.create_unix_connection(make, address.path, ssl=tls, server_hostname=name)
        else:
            name = (self._options.server_name or address.host) if tls is not None else None
            _, connection = await self.loop.create_connection(
                make, address.host, int(address.port), ssl=tls, server_hostname=name
            )
            if self._options.tcp_timeout_s:
                _enable_tcp_keepalive(connection.transport.get_extra_info("socket"), self._options.tcp_timeout_s)
        return connection

    def _lost(self, connection: ClientConnection) -> None:
        if connection is self._connection:
            self._connection = None
        if connection.closing:
            self._all.discard(connection)

    def add_servers(self, addresses: Iterable[str], removed: Iterable[str] = ()) -> None:
        """Also connect to these servers when the others do not respond. Known ones are ignored.

        Args:
            addresses: the servers.
            removed: servers that are not connected to again. Running connections stay.
        """
        old = {str(ServerAddress.parse(each)) for each in removed}
        self._addresses = [one for one in self._addresses if str(one) not in old] or self._addresses
        known = {str(one) for one in self._addresses}
        new = {str(one): one for one in map(ServerAddress.parse, addresses)}
        self._addresses += [one for text, one in new.items() if text not in known]

    def follow_server_name(self, choose: Callable[[Sequence[str]], str]) -> None:
        """Call `choose` with the host names in each server's certificate; later servers need the name it returns."""
        self._choose_server_name = choose
        self._note_server_names()

    def _note_server_names(self) -> None:
        if self._choose_server_name is not None and self._connection is not None:
            certificate = self._connection.transport.get_extra_info("peercert") or {}
            names = [name for kind, name in certificate.get("subjectAltName", ()) if kind == "DNS"]
            self._options = replace(self._options, server_name=self._choose_server_name(names))

    def leave_server(self) -> None:
        """Use another server for new calls, because this one does not respond. Without another one, do nothing.

        Running calls go on. If the server has failed, they end when its connection is given up.
        """
        if self._connection is not None and len(self._addresses) > 1:
            self._connection = None
            self._addresses.append(self._addresses.pop(0))

    async def close(self, grace: float | None = None) -> None:
        """Close the connections. Open calls have `grace` seconds to end, then they are cancelled."""
        self._closed = True
        if grace:
            running = [asyncio.ensure_future(call.code()) for one in self._all for call in one.calls.values()]
            if running:
                await asyncio.wait(running, timeout=grace)
        if self._connecting is not None:
            self._connecting.cancel()
            await asyncio.gather(self._connecting, return_exceptions=True)
        for call, _, _, _ in self._waiting:
            call.cancel()
        self._waiting = []
        for connection in list(self._all):
            for running_call in list(connection.calls.values()):
                running_call.cancel()
            connection.end(ErrorCode.NO_ERROR, "")
            self._ended.append(connection)
        self._all.clear()

    def abort(self) -> None:
        """Give up the connections of a closed channel, instead of waiting for their servers.

        For event loops that end now. It extends the interface of `grpc.aio`.
        """
        for connection in self._ended:
            connection.transport.abort()

    async def __aenter__(self) -> Channel:
        """Return the channel."""
        return self

    async def __aexit__(self, *_exception: object) -> None:
        """Close the channel."""
        await self.close()
