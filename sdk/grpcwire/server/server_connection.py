"""Server side of a connection: starts calls, and limits what a client can use."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

import grpc
from typing_extensions import override

from grpcwire.http2 import frames
from grpcwire.http2.connection import Http2Connection, share_tls_buffer
from grpcwire.http2.frames import ErrorCode, H2ConnectionError, H2StreamError
from grpcwire.http2.headers import MalformedHeaders, RequestHeaders
from grpcwire.http2.state import BufferLimits, Stream

STREAMS_MAX = 10_000
# Streams whose request is incomplete. Each may buffer a full flow-control window.
OPEN_REQUESTS_MAX = 1000
STREAM_WINDOW = frames.DEFAULT_WINDOW
CONNECTION_WINDOW = 4 * 1024 * 1024
BUFFERED_MAX = 32 * 1024 * 1024
# Limits of a client without credentials: few streams, whose windows add up to one megabyte.
ANONYMOUS_STREAMS = 15
ANONYMOUS_LIMITS = BufferLimits(STREAM_WINDOW, connection_window=STREAM_WINDOW, reserved=0, outstanding=STREAM_WINDOW)
# Seconds between calls of a client without credentials, after the first few.
ANONYMOUS_INTERVAL_S = 0.1
ANONYMOUS_BURST = 16
# Bytes that are read from such a client: at once, per second, and before that rate applies. Every frame costs CPU time,
# even that of a call which is refused.
ANONYMOUS_READ_BYTES, ANONYMOUS_BYTES_PER_S, ANONYMOUS_BURST_BYTES = 1024, 8 * 1024, 128 * 1024
# Share that counts of the payload of DATA frames for calls that have ended. Flow control limits that of open calls.
ANONYMOUS_DATA_SHARE = 1 / 16
# Handlers of cancelled calls that still run. Beyond this the connection is closed (rapid reset attack).
CANCELLED_HANDLERS_MAX = 10_000
_UNAVAILABLE = int(grpc.StatusCode.UNAVAILABLE.value[0])


@dataclass(frozen=True, slots=True)
class Limits:
    """Limits of a client.

    Attributes:
        message_bytes: size limit of a request message.
        streams: concurrent calls.
        buffered_bytes: budget for requests larger than a stream's window, and another one for responses that the client
            does not read.
    """

    message_bytes: int
    streams: int = STREAMS_MAX
    buffered_bytes: int = BUFFERED_MAX


class ServerStream(Stream, Protocol):
    """A call as its connection sees it.

    Attributes:
        remote_ended: whether the client has sent its last request.
        task: the task of the handler, once it runs.
    """

    remote_ended: bool
    task: asyncio.Task[None] | None

    def begin(self) -> None:
        """Start the handler when the request allows it, or refuse the call."""
        ...

    def receive(self, data: bytes, size: int, ended: bool) -> None:
        """Process data that used `size` bytes of the flow-control window."""
        ...

    def check_stalled(self) -> None:
        """End the call if its client has made no progress for too long. Called every few seconds."""
        ...

    def finish(self, code: int | None = None, details: str = "") -> None:
        """End the call with a status."""
        ...


class ServerConnection(Http2Connection[ServerStream]):
    """A connection to one client."""

    def __init__(
        self,
        open_call: Callable[[ServerConnection, int, RequestHeaders], ServerStream],
        limits: Limits,
        connections: set[ServerConnection],
    ) -> None:
        """Create the protocol of a connection that is not open yet.

        Args:
            open_call: creates the call of a new stream.
            limits: limits of the client once it has credentials.
            connections: contains this connection while it is open.

        Attributes:
            cancelled_handlers: number of handlers that still run although their call has ended.
            open_requests: number of calls with an incomplete request.
            is_authenticated: whether the client has a certificate, or the port does not ask for one.
            on_identity: called with the client's name when it is known, and with an empty one before that.
            on_lost: called when the connection is closed.
        """
        super().__init__(asyncio.get_running_loop(), frames.PREFACE)
        self._open_call = open_call
        self.limits = limits
        self.cancelled_handlers = self.open_requests = 0
        self.is_authenticated = False
        self.on_identity: Callable[[str], object] = lambda _: None
        self.on_lost: Callable[[], object] = lambda: None
        self._connections = connections
        self._identity: dict[str, list[bytes]] | None = None
        # Trusted connections have the full limits; on throttled ones calls are delayed.
        self._is_trusted = False
        self._is_throttled = True
        self._next_call = self._next_read = float("-inf")
        self._resuming: asyncio.TimerHandle | None = None
        self._is_draining = False
        self._streams_max = min(ANONYMOUS_STREAMS, limits.streams)

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._connections.add(self)
        self.transport = transport
        share_tls_buffer(transport)
        context = self.auth_context()
        memory = ANONYMOUS_LIMITS
        if not context or "x509_pem_cert" in context:
            self.is_authenticated = True
            memory = self._trust(b",".join(context.get("x509_common_name", [])).decode("utf-8", "replace"))
        else:
            self.on_identity("")
        self.begin(transport, b"", {frames.MAX_CONCURRENT_STREAMS: self._streams_max}, memory)

    def _trust(self, name: str) -> BufferLimits:
        self._is_trusted = True
        self._streams_max = self.limits.streams
        self.on_identity(name or self.peer.rpartition(":")[0])
        buffered = self.limits.buffered_bytes
        return BufferLimits(STREAM_WINDOW, CONNECTION_WINDOW, reserved=buffered, outstanding=buffered)

    def identify(self, name: str) -> None:
        """Raise the limits: the client has authenticated with a call's metadata."""
        self._is_throttled = False
        self._resume_reading()
        if not self._is_trusted and not self.closing and not self._is_draining:
            self.set_limits(self._trust(name))
            self.push(frames.settings({frames.MAX_CONCURRENT_STREAMS: self._streams_max}))

    def revoke_trust(self) -> None:
        """Delay the client's next calls until it sends valid credentials again: the last ones were invalid."""
        self._is_throttled = True

    async def throttle(self) -> None:
        """Delay a call if the client makes many without valid credentials."""
        if not self._is_throttled:
            return
        now = self.loop.time()
        self._next_call = max(self._next_call, now - ANONYMOUS_BURST * ANONYMOUS_INTERVAL_S) + ANONYMOUS_INTERVAL_S
        if self._next_call > now:
            await asyncio.sleep(self._next_call - now)

    @override
    def get_buffer(self, sizehint: int) -> memoryview:
        buffer = super().get_buffer(sizehint)
        return buffer[:ANONYMOUS_READ_BYTES] if self._is_throttled and not self.is_authenticated else buffer

    @override
    def buffer_updated(self, nbytes: int) -> None:
        super().buffer_updated(nbytes)
        if self._is_throttled and not self.is_authenticated and not self.closing and self._resuming is None:
            now = self.loop.time()
            earliest = now - ANONYMOUS_BURST_BYTES / ANONYMOUS_BYTES_PER_S
            self._next_read = max(self._next_read, earliest) + nbytes / ANONYMOUS_BYTES_PER_S
            if self._next_read > now:
                self.transport.pause_reading()
                self._resuming = self.loop.call_at(self._next_read, self._resume_reading)

    def _resume_reading(self) -> None:
        if self._resuming is not None:
            self._resuming.cancel()
            self._resuming = None
            if not self.closing:
                self.transport.resume_reading()

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        self._connections.discard(self)
        self.on_lost()
        super().connection_lost(exc)

    # -- the end -----------------------------------------------------------------------------------------------

    def drain(self) -> list[asyncio.Task[None]]:
        """Send GOAWAY, so that clients open new calls elsewhere. Return the tasks of the open calls, which continue."""
        if not self.closing:
            self._is_draining, self._streams_max = True, 0
            self.push(frames.goaway(self.last_stream, ErrorCode.NO_ERROR, "server shutting down"))
        return self._running()

    def abort_calls(self) -> list[asyncio.Task[None]]:
        """Close the connection and cancel its calls. Return the tasks of their handlers."""
        running = self._running()
        for call in list(self.calls.values()):
            call.finish(_UNAVAILABLE, "server shutting down")
            call.on_reset("server shutting down")
        self.end(ErrorCode.NO_ERROR, "server shutting down")
        return running

    def _running(self) -> list[asyncio.Task[None]]:
        return [call.task for call in self.calls.values() if call.task is not None and not call.task.done()]

    def forget_cancelled(self, _task: asyncio.Task[None]) -> None:
        """Done callback of the handlers of cancelled calls."""
        self.cancelled_handlers -= 1

    @override
    def on_keepalive_timer(self) -> None:
        for call in list(self.calls.values()):
            call.check_stalled()

    # -- identity --------------------------------------------------------------------------------------------------

    def auth_context(self) -> dict[str, list[bytes]]:
        """Return the properties of the client's certificate; nothing without a certificate.

        They have grpcio's names, which has no property for the organizations.
        """
        if self._identity is None:
            self._identity = self._peer_identity()
        return self._identity

    def _peer_identity(self) -> dict[str, list[bytes]]:
        layer = self.transport.get_extra_info("ssl_object")
        if layer is None:
            return {}
        context = {"transport_security_type": [b"ssl"]}
        certificate = layer.getpeercert(binary_form=True)
        if certificate:
            subject = [pair for part in layer.getpeercert()["subject"] for pair in part]
            for attribute, name in (
                ("commonName", "x509_common_name"),
                ("organizationName", "x509_organization_name"),
            ):
                context[name] = [value.encode() for key, value in subject if key == attribute]
            context["x509_pem_cert"] = [ssl.DER_cert_to_PEM_cert(certificate).encode()]
        return context

    # -- in ----------------------------------------------------------------------------------------------------

    @override
    def on_data(self, stream: int, payload: bytes, size: int, *, ended: bool) -> None:
        call = self.calls.get(stream)
        if not self.is_authenticated:
            share = ANONYMOUS_DATA_SHARE if call is None else 0
            self._next_read -= size * (1 - share) / ANONYMOUS_BYTES_PER_S
        if call is None or call.remote_ended:
            # Also frames that crossed our RST_STREAM. The client ignores the reply, for it knows the stream no more.
            raise H2StreamError(stream, ErrorCode.STREAM_CLOSED)
        call.receive(payload, size, ended)

    @override
    def on_block(self, stream: int, block: bytes, *, ended: bool, depends_on_itself: bool) -> None:
        call = self.calls.get(stream)
        if call is not None or stream <= self.last_stream:
            self._trailers(call, stream, block, ended)
            return
        if not stream & 1:
            raise H2ConnectionError(ErrorCode.PROTOCOL_ERROR, "even stream ID from a client")
        self.last_stream = stream
        try:
            head = self.reader.read(block, RequestHeaders)
        except MalformedHeaders:
            raise H2StreamError(stream, ErrorCode.PROTOCOL_ERROR) from None
        if depends_on_itself:
            raise H2StreamError(stream, ErrorCode.PROTOCOL_ERROR)
        if len(self.calls) >= self._streams_max or self.open_requests >= OPEN_REQUESTS_MAX:
            raise H2StreamError(stream, ErrorCode.REFUSED_STREAM)
        if self.cancelled_handlers > CANCELLED_HANDLERS_MAX:
            raise H2ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "too many cancelled calls")
        self.calls[stream] = call = self._open_call(self, stream, head)
        call.begin()
        if ended:
            call.receive(b"", 0, True)

    def _trailers(self, call: ServerStream | None, stream: int, block: bytes, ended: bool) -> None:
        # Decode the block in any case: later ones depend on the dynamic table.
        fields = self.reader.fields(block)
        if call is None:
            raise H2ConnectionError(ErrorCode.STREAM_CLOSED, "HEADERS on a closed stream")
        if call.remote_ended:
            raise H2StreamError(stream, ErrorCode.STREAM_CLOSED)
        if not ended or any(name.startswith(b":") for name, _ in fields):
            raise H2StreamError(stream, ErrorCode.PROTOCOL_ERROR)
        call.receive(b"", 0, True)
