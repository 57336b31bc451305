"""A call on the server: from the first header block to the trailers."""

from __future__ import annotations

import asyncio
import inspect
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from typing import Any, NoReturn

import grpc
from typing_extensions import override

from grpcwire import messages
from grpcwire.http2 import frames, headers
from grpcwire.http2.frames import ErrorCode, H2StreamError
from grpcwire.http2.headers import Metadata, RequestHeaders
from grpcwire.message_queue import MessageQueue
from grpcwire.messages import InvalidMessage, MessageTooLarge
from grpcwire.server.call_context import OK, CallContext, checked_metadata
from grpcwire.server.method import Batch, ServerMethod, UndecodableRequest
from grpcwire.server.server_connection import ServerConnection

log = logging.getLogger(__name__)

_LAST = frames.FLAG_END_HEADERS | frames.FLAG_END_STREAM
_INTERNAL = int(grpc.StatusCode.INTERNAL.value[0])
_INVALID = int(grpc.StatusCode.INVALID_ARGUMENT.value[0])
# End a call after this many checks, about a minute, if its request is incomplete or its response is not read.
STALLED_CHECKS_MAX = 6


class ServerCall(CallContext):
    """A call, which is also the context of its handler.

    It ends once: with a status (`finish`), or because the client cancels it (`on_reset`), which cancels the handler.

    The class is long on purpose. State of the stream, task and context in one object save allocations and indirections,
    which at 12 to 20 µs per call would be noticed.
    """

    __slots__ = (
        "_authenticating",
        "_body_bytes",
        "_decompressed_bytes",
        "_found",
        "_initial",
        "_is_requesting",
        "_method",
        "_queue",
        "_request",
        "_stalled_checks",
        "_started",
        "_timer",
        "remote_ended",
        "sending",
        "stream",
        "task",
        "window",
    )

    def __init__(
        self,
        connection: ServerConnection,
        stream: int,
        head: RequestHeaders,
        found: ServerMethod | tuple[int, str] | None,
    ) -> None:
        """Create a call that has not started.

        Args:
            connection: connection of the client.
            stream: stream ID.
            head: headers of the request.
            found: its method, the status to refuse it with, or None if the request is not gRPC.

        Attributes:
            window: flow-control window for sending, in bytes.
            remote_ended: whether the client has sent its last request.
            task: the task of the handler, once it runs.
        """
        super().__init__(connection, head)
        self.stream = stream
        self.window = connection.stream_window
        self.remote_ended = False
        self.sending = False
        self._found = found
        self._method: ServerMethod | None = None
        self.task: asyncio.Task[None] | None = None
        # Most requests are one message in one frame, and need no queue.
        self._request: bytes | None = None
        self._queue: MessageQueue | None = None
        self._body_bytes = 0
        self._timer: asyncio.TimerHandle | None = None
        self._started = False
        self._initial: Metadata = ()
        # True while the authentication step runs.
        self._authenticating = False
        self._decompressed_bytes = 0
        self._stalled_checks = 0
        self._is_requesting = True
        connection.open_requests += 1

    @property
    def _messages(self) -> MessageQueue:
        if self._queue is None:
            limit = self._connection.limits.message_bytes
            self._queue = MessageQueue(self._connection, self.stream, self.head.encoding, limit)
            if self.ended or self._request is not None:
                self._queue.close()
        return self._queue

    # -- from the connection -----------------------------------------------------------------------------------

    def begin(self) -> None:
        """Start the handler once the request allows it, or refuse the call."""
        found = self._found
        if isinstance(found, tuple):
            self.finish(*found)
            return
        if found is None:
            # Plain HTTP. Its clients read the response only after they have sent the whole request.
            return
        self._method = found
        timeout_s = self.head.timeout_s
        if timeout_s is not None:
            loop = self._connection.loop
            self._deadline = loop.time() + timeout_s
            self._timer = loop.call_later(timeout_s, self._expire)
        if not self._connection.is_authenticated:
            self._authenticating = True
            self.task = self._connection.loop.create_task(self._run(found, is_authenticated=False))
        elif found.request_streaming:
            self._start()

    async def _authenticate(self, authenticate: Callable[[Any], Awaitable[str]] | None) -> None:
        """Authenticate the caller before more than one window of the request is buffered, then start the handler."""
        connection = self._connection
        await connection.throttle()
        if authenticate is not None:
            try:
                connection.identify(await authenticate(self))
            except grpc.aio.AbortError:
                connection.revoke_trust()
                raise
        self._authenticating = False
        self.task = None
        assert self._method is not None
        if self.ended:
            return
        if self._method.request_streaming:
            self._start()
        elif self.remote_ended:
            self._start_unary()

    @property
    def is_incomplete(self) -> bool:
        """True if the handler has not started because the request is incomplete."""
        return not self.remote_ended and (self._authenticating or self.task is None)

    def check_stalled(self) -> None:
        """End the call if its client has been too slow for too long."""
        is_unread = self.sending and self._method is not None and not self._method.response_streaming
        if not self.is_incomplete and not is_unread:
            return
        self._stalled_checks += 1
        if self._stalled_checks <= STALLED_CHECKS_MAX:
            return
        if self.is_incomplete:
            self._end_and_cancel(grpc.StatusCode.DEADLINE_EXCEEDED, "timed out while receiving the request")
        else:
            self._connection.reset(H2StreamError(self.stream, ErrorCode.ENHANCE_YOUR_CALM))

    def receive(self, data: bytes, size: int, ended: bool) -> None:
        """Process data that used `size` bytes of the flow-control window. `ended` marks the last.

        Raises:
            H2StreamError: the size of the body differs from the announced content-length.
        """
        self.remote_ended = ended
        if ended and self._is_requesting:
            self._close_request()
        self._body_bytes += len(data)
        announced = self.head.content_length
        if announced is not None and (self._body_bytes > announced or (ended and self._body_bytes < announced)):
            raise H2StreamError(self.stream, ErrorCode.PROTOCOL_ERROR)
        if self.ended:
            return
        if self._method is None:
            if ended:
                self.task = self._connection.loop.create_task(self._refuse())
            return
        if ended and self.task is None and self._queue is None and not self._method.request_streaming:
            self._request = messages.only_message(data, self._connection.limits.message_bytes)
            if self._request is not None:
                self._start()
                return
        try:
            self._messages.feed(data, size)
            is_truncated = ended and self._method.request_streaming and self._messages.is_truncated
        except MessageTooLarge as error:
            self._end_and_cancel(grpc.StatusCode.RESOURCE_EXHAUSTED, str(error))
            return
        except InvalidMessage:
            self._end_and_cancel(grpc.StatusCode.INTERNAL, "invalid request message")
            return
        if is_truncated:
            self._end_and_cancel(grpc.StatusCode.INTERNAL, "the last request message is truncated")
        elif ended:
            self._messages.close()
            if self.task is None:
                self._start_unary()

    def end_with_status(self, status: grpc.Status) -> None:
        """End the call from another task with a status, and cancel its handler.

        This extends the interface of `grpc.aio`.
        """
        if not self.ended:
            self._trailing = checked_metadata(status.trailing_metadata or ())
            self._end_and_cancel(status.code, status.details)

    def _end_and_cancel(self, code: grpc.StatusCode, details: str) -> None:
        """End the call because of an invalid request. The handler must not take a part of the stream for all of it."""
        self.finish(code.value[0], details)
        self._cancel()

    def _start_unary(self) -> None:
        if not self._messages.is_single:
            self.finish(grpc.StatusCode.INTERNAL.value[0], "expected exactly one request message")
            return
        self._start()

    def _start(self) -> None:
        assert self._method is not None
        # Not by the loop's `create_task`, which costs more, and with a name, because making one up costs more too.
        self.task = asyncio.Task(self._run(self._method), loop=self._connection.loop, name=self._method.path)

    def _expire(self) -> None:
        self.finish(grpc.StatusCode.DEADLINE_EXCEEDED.value[0], "Deadline Exceeded")
        self._cancel()

    def on_reset(self, _reason: str, _code: int | None = None) -> None:
        """End the call and cancel its handler: the client has reset the stream, or the connection is lost."""
        if not self.ended:
            self.ended = True
            self._code = grpc.StatusCode.CANCELLED.value[0]
            self._clean_up()
        self._cancel()

    def _cancel(self) -> None:
        task = self.task
        if task is not None and not task.done():
            connection = self._connection
            connection.cancelled_handlers += 1
            task.add_done_callback(connection.forget_cancelled)
            task.cancel()

    # -- the handler's task -----------------------------------------------------------------------------------

    async def _run(self, method: ServerMethod, *, is_authenticated: bool = True) -> None:
        """Run the handler and end the call with its result. Raises only CancelledError.

        With `is_authenticated=False`, only run the authentication step, which then starts the handler.
        """
        try:
            await (self._serve(method) if is_authenticated else self._authenticate(method.authenticate))
        except grpc.aio.AbortError:
            # The handler has ended the call by `abort`.
            pass
        except MessageTooLarge as error:
            self.finish(grpc.StatusCode.RESOURCE_EXHAUSTED.value[0], str(error))
        except InvalidMessage:
            self.finish(_INTERNAL, "invalid request message")
        except UndecodableRequest:
            self.finish(_INVALID, "the request is not a message of the method's type")
        except asyncio.CancelledError:
            self.finish(grpc.StatusCode.CANCELLED.value[0], "handler cancelled")
            raise
        except Exception:
            log.exception("handler of %s failed", method.path)
            self.finish(_INTERNAL, "internal error; see the server's log")

    async def _serve(self, method: ServerMethod) -> None:
        if self.is_blocked:
            await self.wait_for_capacity()
        request = self._decoded_requests(method) if method.request_streaming else method.decode(self.only_request())
        result = method.behaviour(request, self)
        if not method.response_streaming:
            response = method.encode(await result)
            if self.is_ok and self.send_unary_response(response):
                return
            if self.is_ok:
                await self.send(response)
        elif inspect.isasyncgen(result):
            try:
                async for item in result:
                    if type(item) is Batch:
                        await self.send_all(method.encode_all(item))
                    else:
                        await self.send(method.encode(item))
                    if self.ended:
                        return
            finally:
                await result.aclose()
        else:
            await result
        self.finish()

    async def _decoded_requests(self, method: ServerMethod) -> AsyncIterator[object]:
        async for raw in self.requests():
            yield method.decode(raw)

    # -- to the client -----------------------------------------------------------------------------------------

    @property
    def is_blocked(self) -> bool:
        """True if the client leaves so much unread that none of its new calls may start."""
        return self._connection.outstanding.is_full

    async def wait_for_capacity(self) -> None:
        """Wait until the call may start."""
        while self.is_blocked and not self.ended:
            await self._connection.wait_for_window()

    def only_request(self) -> bytes:
        """Return the request of a call that has exactly one.

        Raises:
            MessageTooLarge: it exceeds the limit when decompressed.
            InvalidMessage: it cannot be decompressed.
        """
        if self._request is not None:
            return self._request
        request = self._messages.single_message()
        assert request is not None
        if self._messages.is_compressed:
            self._decompressed_bytes = len(request)
            self._connection.outstanding.take(self._decompressed_bytes)
        return request

    async def requests(self) -> AsyncIterator[bytes]:
        """Iterate over the serialized requests until the client ends its side."""
        while (request := await self._messages.next()) is not None:
            yield request

    def _initial_headers(self) -> bytes:
        """Return the HEADERS frame that starts the response; empty if it was sent."""
        if self._started:
            return b""
        self._started = True
        block = headers.RESPONSE
        if self._initial:
            block += headers.encode_metadata(self._initial)
        return frames.frame(frames.HEADERS, frames.FLAG_END_HEADERS, self.stream, block)

    def send_unary_response(self, response: bytes) -> bool:
        """Send the only response and end the call. False if flow control does not allow it at once."""
        if self.ended:
            return True
        if not self._connection.send_now(self, len(response) + messages.PREFIX_BYTES):
            return False
        if self._started or self._initial or self._trailing or self._details:
            data = frames.frame(frames.DATA, 0, self.stream, messages.pack(response))
            self._connection.push(self._initial_headers() + data + self._final_headers())
        else:
            self._started = True
            self._connection.push(headers.unary_response(self.stream, response))
        self._end()
        return True

    async def send(self, response: bytes) -> None:
        """Send a serialized response when flow control allows it. Does nothing if the call has ended."""
        await self._send(messages.pack(response))

    async def send_all(self, responses: Iterable[bytes]) -> None:
        """Send several serialized responses together."""
        await self._send(messages.pack_all(responses))

    async def _send(self, data: bytes) -> None:
        if self.ended:
            return
        if not self._started:
            self._connection.push(self._initial_headers())
        if data:
            await self._connection.send(self.stream, self, data)

    async def _refuse(self) -> None:
        """Refuse a request that is not gRPC with an HTTP status."""
        self._started = True
        self._connection.push(frames.frame(frames.HEADERS, frames.FLAG_END_HEADERS, self.stream, headers.NOT_GRPC))
        await self._connection.send(self.stream, self, b"This server speaks gRPC.\n", last=True)
        if not self.ended:
            self._end()

    @property
    def is_ok(self) -> bool:
        """True if the status is still OK."""
        return self._code == OK

    def _final_headers(self) -> bytes:
        block = headers.OK
        if self._code != OK or self._details or self._trailing:
            block = headers.status(self._code, self._details, headers.encode_metadata(self._trailing))
        if not self._started:
            self._started = True
            block = headers.RESPONSE + headers.encode_metadata(self._initial) + block
        return self._header_frames(block)

    def _header_frames(self, block: bytes) -> bytes:
        """Split a header block into frames that the client accepts."""
        limit = self._connection.frame_bytes
        if len(block) <= limit:
            return frames.frame(frames.HEADERS, _LAST, self.stream, block)
        parts = [block[offset : offset + limit] for offset in range(0, len(block), limit)]
        out = [frames.frame(frames.HEADERS, frames.FLAG_END_STREAM, self.stream, parts[0])]
        out += [frames.frame(frames.CONTINUATION, 0, self.stream, part) for part in parts[1:-1]]
        out.append(frames.frame(frames.CONTINUATION, frames.FLAG_END_HEADERS, self.stream, parts[-1]))
        return b"".join(out)

    def finish(self, code: int | None = None, details: str = "") -> None:
        """End the call with a status, by default the handler's. Does nothing if the call has ended."""
        if self.ended:
            return
        if code is not None:
            self._code, self._details = code, details
        self._connection.push(self._final_headers())
        self._end()

    def _end(self) -> None:
        self.ended = True
        if not self.remote_ended:
            # The response is complete, so the rest of the request is not needed (RFC 9113, section 8.1).
            self._connection.push(frames.reset(self.stream, ErrorCode.NO_ERROR))
        self._connection.calls.pop(self.stream, None)
        self._clean_up()

    def _close_request(self) -> None:
        self._is_requesting = False
        self._connection.open_requests -= 1

    def _clean_up(self) -> None:
        if self._is_requesting:
            self._close_request()
        if self._timer is not None:
            self._timer.cancel()
        for callback in self._callbacks:
            callback(self)
        # They may refer to the call, which would leave it to the garbage collector.
        self._callbacks.clear()
        if self._queue is not None:
            self._queue.release()
        if self._decompressed_bytes:
            self._connection.outstanding.give(self._decompressed_bytes)
            self._decompressed_bytes = 0

    # -- what handlers use -------------------------------------------------------------------------------------

    @override
    async def read(self) -> Any:
        message = await self._messages.next()
        if message is None:
            return grpc.aio.EOF
        assert self._method is not None
        return self._method.decode(message)

    @override
    async def write(self, message: object) -> None:
        assert self._method is not None
        if self.ended:
            raise asyncio.CancelledError
        await self.send(self._method.encode(message))

    async def write_all(self, responses: Iterable[object]) -> None:
        """Send several responses together, which costs less than one by one.

        This extends the interface of `grpc.aio`.
        """
        assert self._method is not None
        if self.ended:
            raise asyncio.CancelledError
        await self.send_all(self._method.encode_all(responses))

    @override
    async def send_initial_metadata(self, initial_metadata: Any) -> None:
        if self._started:
            raise ValueError("initial metadata was already sent")
        self._initial = checked_metadata(initial_metadata)
        self._connection.push(self._initial_headers())

    @override
    async def abort(self, code: grpc.StatusCode, details: str = "", trailing_metadata: Any = ()) -> NoReturn:
        if trailing_metadata:
            self._trailing = checked_metadata(trailing_metadata)
        self.finish(code.value[0], details)
        raise grpc.aio.AbortError

    @override
    async def abort_with_status(self, status: grpc.Status) -> NoReturn:
        await self.abort(status.code, status.details, status.trailing_metadata)
