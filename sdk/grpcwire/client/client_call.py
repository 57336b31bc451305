"""Client side: the protocol of a connection, and its calls. `channel.py` opens and keeps connections."""

from __future__ import annotations

import asyncio
import math
from collections.abc import AsyncIterable, AsyncIterator, Callable, Generator, Iterable
from typing import Any

import grpc
from google.protobuf.message import DecodeError
from typing_extensions import override

from grpcwire import messages
from grpcwire.http2 import frames
from grpcwire.http2.connection import Http2Connection
from grpcwire.http2.frames import ErrorCode, H2StreamError
from grpcwire.http2.headers import MalformedHeaders, Metadata, ResponseHeaders
from grpcwire.http2.state import BufferLimits
from grpcwire.message_queue import MessageQueue
from grpcwire.messages import InvalidMessage, MessageTooLarge

CODES: dict[int, grpc.StatusCode] = {code.value[0]: code for code in grpc.StatusCode}
_OF_RESET = {
    ErrorCode.REFUSED_STREAM: grpc.StatusCode.UNAVAILABLE,
    ErrorCode.CANCEL: grpc.StatusCode.CANCELLED,
    ErrorCode.ENHANCE_YOUR_CALM: grpc.StatusCode.RESOURCE_EXHAUSTED,
    ErrorCode.INADEQUATE_SECURITY: grpc.StatusCode.PERMISSION_DENIED,
}
# Status of a response without grpc-status, by its HTTP status (gRPC's http-grpc-status-mapping).
_OF_HTTP = {
    b"400": grpc.StatusCode.INTERNAL,
    b"401": grpc.StatusCode.UNAUTHENTICATED,
    b"403": grpc.StatusCode.PERMISSION_DENIED,
    b"404": grpc.StatusCode.UNIMPLEMENTED,
    b"429": grpc.StatusCode.UNAVAILABLE,
    b"502": grpc.StatusCode.UNAVAILABLE,
    b"503": grpc.StatusCode.UNAVAILABLE,
    b"504": grpc.StatusCode.UNAVAILABLE,
}
# Status of a call whose response is invalid.
_CODE_UNREADABLE, _UNREADABLE = grpc.StatusCode.INTERNAL, "invalid response message"
# Concurrent streams of a server that sets no limit.
_UNLIMITED = 1 << 31
# The client asked for the data itself. A response that is read slowly must not block the others.
LIMITS = BufferLimits(1024 * 1024, 16 * 1024 * 1024, reserved=1 << 62, outstanding=1 << 62)


class ClientConnection(Http2Connection["ClientCall"]):
    """A connection to a server. The future `ready` completes when the server has sent its SETTINGS."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, limit: int, on_lost: Callable[[ClientConnection], None]
    ) -> None:
        """Accept messages of up to `limit` bytes. `on_lost` is called when no new calls can start."""
        super().__init__(loop, b"")
        self.limit = limit
        self.draining = False
        self.ready: asyncio.Future[None] = loop.create_future()
        self._on_lost = on_lost
        self._next_stream = 1
        self._streams_max = _UNLIMITED

    @property
    def is_usable(self) -> bool:
        """True if new calls can start."""
        return not self.closing and not self.draining and self.ready.done()

    @property
    def has_capacity(self) -> bool:
        """True if the server's limit of concurrent streams allows one more call."""
        return len(self.calls) < self._streams_max

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.begin(transport, frames.PREFACE, {frames.ENABLE_PUSH: 0}, LIMITS)

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        if not self.ready.done():
            self.ready.set_exception(exc or ConnectionResetError("the server closed the connection"))
            # The future is not awaited after a timeout of the handshake, and asyncio would log its error.
            self.ready.exception()
        super().connection_lost(exc)
        self._on_lost(self)

    @override
    def on_streams_max(self, streams: int) -> None:
        self._streams_max = streams

    @override
    def on_settings(self) -> None:
        if not self.ready.done():
            self.ready.set_result(None)

    @override
    def on_goaway(self, last_stream: int, reason: str) -> None:
        self.draining = True
        for stream in [stream for stream in self.calls if stream > last_stream]:
            self.calls.pop(stream).on_reset(reason or "the server is going away", ErrorCode.REFUSED_STREAM)
        self._on_lost(self)
        self.close_if_drained()

    def close_if_drained(self) -> None:
        """Close a connection that takes no new calls once its last call has ended."""
        self.wake()
        if self.draining and not self.calls:
            self.end(ErrorCode.NO_ERROR, "")

    def open(self, call: ClientCall) -> int:
        """Register `call` and return its new stream ID."""
        stream = self._next_stream
        self._next_stream += 2
        self.last_stream = stream
        self.calls[stream] = call
        if stream > frames.WINDOW_LIMIT - 1000:
            # Stream IDs are used up. New calls need a new connection.
            self.draining = True
            self._on_lost(self)
        return stream

    @override
    def on_block(self, stream: int, block: bytes, *, ended: bool, depends_on_itself: bool) -> None:
        call = self.calls.get(stream)
        try:
            read = self.reader.read(block, ResponseHeaders)
        except MalformedHeaders:
            if call is not None:
                raise H2StreamError(stream, ErrorCode.PROTOCOL_ERROR) from None
            return
        if call is not None:
            call.on_headers(read, ended=ended)

    @override
    def on_data(self, stream: int, payload: bytes, size: int, *, ended: bool) -> None:
        call = self.calls.get(stream)
        if call is not None:
            call.on_data(payload, size, ended=ended)


class ClientCall:
    """A call, with the interface of the calls of `grpc.aio`: await it, iterate over it, or use `read` and `write`.

    Long, because that interface is wide: one object is the result, the iterator and both ends of the stream.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        *,
        encode: Callable[[Any], bytes] | None,
        decode: Callable[[bytes], Any] | None,
        timeout_s: float | None,
    ) -> None:
        """Create a call without a stream.

        Args:
            loop: event loop of the call.
            encode: serializes requests.
            decode: deserializes responses.
            timeout_s: deadline in seconds from now; None for none.
        """
        self.window = 0
        self.sending = False
        self._loop = loop
        self._encode = encode
        self._decode = decode
        self._connection: ClientConnection | None = None
        self._stream = 0
        self._messages: MessageQueue | None = None
        self._started: asyncio.Future[None] | None = None
        self._finished: asyncio.Future[None] = loop.create_future()
        self._local_ended = False
        self._cancelled = False
        self._code: grpc.StatusCode | None = None
        self._details = ""
        self._http: bytes | None = None
        self._initial: Metadata = ()
        self._trailing: Metadata = ()
        self._deadline = loop.time() + timeout_s if timeout_s is not None else None
        self._timer = loop.call_later(timeout_s, self._expire) if timeout_s is not None else None
        self._retry_callback: Callable[[], None] | None = None
        self._feeding: asyncio.Task[None] | None = None

    # -- from the channel --------------------------------------------------------------------------------------

    def begin(self, connection: ClientConnection, block: bytes, request: bytes | None) -> None:
        """Open a stream with the header block `block`. With `request`, send it and end the client's side."""
        self._connection = connection
        self.window = connection.stream_window
        self._stream = stream = connection.open(self)
        self._messages = MessageQueue(connection, stream, b"identity", connection.limit)
        opening = frames.frame(frames.HEADERS, frames.FLAG_END_HEADERS, stream, block)
        if request is None:
            connection.push(opening)
        else:
            self._local_ended = True
            data = messages.pack(request)
            if connection.send_now(self, len(data)):
                connection.push(opening + frames.frame(frames.DATA, frames.FLAG_END_STREAM, stream, data))
            else:
                connection.push(opening)
                self._feeding = self._loop.create_task(connection.send(stream, self, data, last=True))
        if self._started is not None and not self._started.done():
            self._started.set_result(None)

    def set_retry(self, again: Callable[[], None]) -> None:
        """Call `again` once if the server refuses the stream before processing it."""
        self._retry_callback = again

    def feed(self, requests: AsyncIterable[object] | Iterable[object]) -> None:
        """Send requests as the iterator yields them, then end the client's side."""
        self._feeding = self._loop.create_task(self._feed(requests))

    async def _feed(self, requests: AsyncIterable[object] | Iterable[object]) -> None:
        try:
            if isinstance(requests, AsyncIterable):
                async for request in requests:
                    await self._write(request)
            else:
                for request in requests:
                    await self._write(request)
            await self.done_writing()
        except asyncio.InvalidStateError:
            # The call has ended. Its reader gets the status.
            pass
        except Exception:
            self.cancel()
            raise

    # -- from the connection -----------------------------------------------------------------------------------

    def on_headers(self, read: ResponseHeaders, *, ended: bool) -> None:
        """Process the initial headers or the trailers of the response."""
        if read.http is not None:
            self._http = read.http
        if ended:
            self._trailing = read.metadata
            if read.status is None:
                self._end_without_status()
            else:
                self._end(CODES.get(read.status, grpc.StatusCode.UNKNOWN), read.details)
        elif read.http is not None:
            self._initial = read.metadata

    def _end_without_status(self) -> None:
        code = _OF_HTTP.get(self._http or b"", grpc.StatusCode.UNKNOWN)
        http = (self._http or b"none").decode("latin-1")
        self._end(code, f"the server ended the call without a status (HTTP {http})")

    def on_data(self, payload: bytes, size: int, *, ended: bool) -> None:
        """Process data of the response, which used `size` bytes of the flow-control window."""
        assert self._messages is not None
        if self._http not in (b"200", None):
            if ended:
                self._end_without_status()
            return
        try:
            self._messages.feed(payload, size)
        except MessageTooLarge as error:
            self._cancel_with(grpc.StatusCode.RESOURCE_EXHAUSTED, str(error))
            return
        except InvalidMessage:
            self._cancel_with(_CODE_UNREADABLE, _UNREADABLE)
            return
        if ended:
            self._end(grpc.StatusCode.UNKNOWN, "the server ended the call without a status")

    def on_reset(self, reason: str, code: int | None = None) -> None:
        """The stream was reset, or the connection was lost."""
        if code == ErrorCode.REFUSED_STREAM and self._retry_callback is not None and self._http is None:
            self._retry(self._retry_callback)
            return
        status = grpc.StatusCode.UNAVAILABLE
        if code is not None:
            known = code in ErrorCode.__members__.values()
            status = _OF_RESET.get(ErrorCode(code), grpc.StatusCode.INTERNAL) if known else grpc.StatusCode.INTERNAL
        self._end(status, reason)

    def _retry(self, again: Callable[[], None]) -> None:
        self._retry_callback = None
        if self._connection is not None:
            self._connection.close_if_drained()
        feeding, self._feeding = self._feeding, None
        if feeding is None or feeding.done():
            again()
            return
        # A call sends on one stream at a time: let the present one stop first.
        feeding.add_done_callback(lambda _stopped: None if self.done() else again())
        feeding.cancel()

    def refuse(self, code: grpc.StatusCode, reason: str) -> None:
        """End the call without sending it."""
        self._end(code, reason)

    def _expire(self) -> None:
        self._cancel_with(grpc.StatusCode.DEADLINE_EXCEEDED, "Deadline Exceeded")

    def _cancel_with(self, code: grpc.StatusCode, details: str) -> None:
        connection = self._connection
        if connection is not None and connection.calls.pop(self._stream, None) is self:
            connection.push(frames.reset(self._stream, ErrorCode.CANCEL))
        self._end(code, details)

    def _end(self, code: grpc.StatusCode, details: str) -> None:
        if self._code is not None:
            return
        self._code, self._details = code, details
        # It refers to the call, which would leave request and response to the garbage collector.
        self._retry_callback = None
        if self._timer is not None:
            self._timer.cancel()
        if self._feeding is not None:
            # The call has ended. Cancelling tells the iterator of the requests.
            self._feeding.cancel()
        connection = self._connection
        if connection is not None:
            if connection.calls.pop(self._stream, None) is self and not self._local_ended:
                connection.push(frames.reset(self._stream, ErrorCode.NO_ERROR))
            connection.close_if_drained()
        if self._messages is not None:
            self._messages.close()
        for future in (self._started, self._finished):
            if future is not None and not future.done():
                future.set_result(None)

    # -- for the caller ----------------------------------------------------------------------------------------

    def _error(self) -> BaseException:
        if self._cancelled:
            return asyncio.CancelledError()
        assert self._code is not None
        initial, trailing = grpc.aio.Metadata(*self._initial), grpc.aio.Metadata(*self._trailing)
        return grpc.aio.AioRpcError(self._code, initial, trailing, details=self._details)

    async def _wait(self, future: asyncio.Future[Any]) -> None:
        """Wait for a future. Cancelling the caller cancels the call."""
        try:
            await future
        except asyncio.CancelledError:
            self.cancel()
            raise

    async def _wait_for_stream(self) -> None:
        if self._connection is None and self._code is None:
            if self._started is None:
                self._started = self._loop.create_future()
            # Cancelling a task cancels the future that it awaits, and the reader and the requests both await this one.
            await self._wait(asyncio.shield(self._started))

    async def _wait_for_end(self) -> None:
        if self._code is None:
            await asyncio.shield(self._finished)

    async def _only(self) -> Any:
        if self._code is None:
            await self._wait(self._finished)
        if self._code is not grpc.StatusCode.OK:
            raise self._error()
        try:
            raw = self._messages.single_message() if self._messages is not None else None
        except (MessageTooLarge, InvalidMessage):
            raw = None
        if raw is None:
            self._code, self._details = grpc.StatusCode.INTERNAL, "expected exactly one response message"
            raise self._error()
        return self._read(raw)

    def _read(self, raw: bytes) -> Any:
        """Deserialize a response. An invalid one fails the call."""
        if self._decode is None:
            return raw
        try:
            return self._decode(raw)
        except DecodeError:
            self._fail_unreadable()
            raise self._error() from None

    def _fail_unreadable(self) -> None:
        self._cancel_with(_CODE_UNREADABLE, _UNREADABLE)
        # Replace the status: the call may have ended with OK before its response was read.
        self._code, self._details = _CODE_UNREADABLE, _UNREADABLE

    def __await__(self) -> Generator[Any, Any, Any]:
        """Return the only response. Raises AioRpcError, or CancelledError if the call was cancelled locally."""
        return self._only().__await__()

    def __aiter__(self) -> AsyncIterator[Any]:
        """Iterate over the responses. Raises AioRpcError at the end unless the status is OK."""
        return self._iterate()

    async def _iterate(self) -> AsyncIterator[Any]:
        while (response := await self.read()) is not grpc.aio.EOF:
            yield response

    async def read(self) -> Any:
        """Return the next response, or `grpc.aio.EOF` after the last. Raises AioRpcError if the call fails."""
        if self._connection is None:
            await self._wait_for_stream()
        raw = None
        if self._messages is not None:
            try:
                raw = await self._messages.next()
            except asyncio.CancelledError:
                self.cancel()
                raise
            except (MessageTooLarge, InvalidMessage):
                self._fail_unreadable()
        if raw is not None:
            return self._read(raw)
        if self._code is not grpc.StatusCode.OK:
            raise self._error()
        return grpc.aio.EOF

    async def write(self, request: object) -> None:
        """Send a request when flow control allows it. Raises AioRpcError if the call has failed."""
        try:
            await self._write(request)
        except asyncio.InvalidStateError:
            if self._code in (None, grpc.StatusCode.OK):
                raise
            raise self._error() from None

    async def _write(self, request: Any) -> None:
        await self._wait_for_stream()
        connection = self._connection
        if self._code is not None or self._local_ended or connection is None:
            raise asyncio.InvalidStateError("the call has ended")
        raw = request if self._encode is None else self._encode(request)
        try:
            await connection.send(self._stream, self, messages.pack(raw))
        except asyncio.CancelledError:
            # A partly sent message makes the stream unusable.
            self.cancel()
            raise

    def write_now(self, request: bytes) -> bool:
        """Send a serialized request at once. False if flow control forbids it, or the call has ended.

        The request is with the kernel on return, so that the caller may block the event loop, as for a sync of a file.
        This extends the interface of `grpc.aio`. Use `write` after False, and where a call has no such method.
        """
        connection = self._connection
        data = messages.pack(request)
        if self._code is not None or connection is None or not connection.send_now(self, len(data)):
            return False
        connection.push_now(frames.frame(frames.DATA, 0, self._stream, data))
        return True

    async def done_writing(self) -> None:
        """End the client's side of the stream."""
        await self._wait_for_stream()
        if self._code is None and not self._local_ended and self._connection is not None:
            self._local_ended = True
            await self._connection.send(self._stream, self, b"", last=True)

    def cancel(self) -> bool:
        """Cancel the call. False if it has ended already."""
        if self._code is not None:
            return False
        self._cancelled = True
        self._cancel_with(grpc.StatusCode.CANCELLED, "Locally cancelled by application!")
        return True

    def cancelled(self) -> bool:
        """Return whether the call was cancelled locally."""
        return self._cancelled

    def done(self) -> bool:
        """Return whether the call has ended."""
        return self._code is not None

    def time_remaining(self) -> float | None:
        """Seconds until the deadline; None without one."""
        return None if self._deadline is None else max(0.0, self._deadline - self._loop.time())

    def add_done_callback(self, callback: Callable[[Any], None]) -> None:
        """Call `callback` with this call when it has ended."""
        self._finished.add_done_callback(lambda _done: callback(self))

    async def code(self) -> grpc.StatusCode:
        """Wait for the end of the call and return its status code."""
        await self._wait_for_end()
        assert self._code is not None
        return self._code

    async def details(self) -> str:
        """Wait for the end of the call and return its status message."""
        await self._wait_for_end()
        return self._details

    async def initial_metadata(self) -> Metadata:
        """Wait for the end of the call and return its initial metadata."""
        await self._wait_for_end()
        return self._initial

    async def trailing_metadata(self) -> Metadata:
        """Wait for the end of the call and return its trailing metadata."""
        await self._wait_for_end()
        return self._trailing


def write_timeout(seconds: float) -> bytes:
    """Encode a grpc-timeout, rounded up to two significant digits, so that servers can cache the header block."""
    for unit, parts in ((b"u", 1_000_000), (b"m", 1000)):
        if (amount := _rounded(seconds * parts)) <= _AMOUNT_MAX:
            return str(amount).encode() + unit
    return str(min(_rounded(seconds), _AMOUNT_MAX)).encode() + b"S"


def _rounded(amount: float) -> int:
    whole = max(1, math.ceil(amount))
    step = 10 ** max(0, len(str(whole)) - 2)
    return int(-(-whole // step) * step)


_AMOUNT_MAX = 99_999_999
