"""An HTTP/2 connection on asyncio: transport, batched writes, waiting for flow control, keepalive."""

from __future__ import annotations

import asyncio
import logging
import threading
from typing import Any

from typing_extensions import override

from grpcwire.http2 import frames
from grpcwire.http2.frames import ErrorCode
from grpcwire.http2.state import HEADER_LIST_BYTES, BufferLimits, CallT, Http2State

log = logging.getLogger(__name__)

# Send a PING after this many seconds without data from the peer, and close the connection if there is no reply in time.
KEEPALIVE_S = 10.0
KEEPALIVE_TIMEOUT_S = 5.0
# A timer that is later than this shows that the process has stalled.
STALL_S = 1.0
# Close the connection when the peer leaves more than this unread.
UNREAD_BYTES_MAX = 4 * 1024 * 1024
FLUSH_BYTES = 16 * 1024
# Data of one call that is written at once, in several frames. Each write is a system call, and wakes the peer.
WRITE_BYTES = 64 * 1024
# More than asyncio's TLS layer takes from a socket at once, 256 KB: what does not fit would be lost if the peer closes.
READ_BYTES = 288 * 1024
# Time for the GOAWAY frame to leave before the transport is aborted, in seconds.
LINGER_S = 1.0


class _ReadBuffer(threading.local):
    """The buffer that all connections of a thread read into.

    The event loop hands over what it has read before it reads again. It would allocate 256 KB for each read otherwise.
    Only the part that is used takes memory.
    """

    def __init__(self) -> None:
        self.view = memoryview(bytearray(READ_BYTES))


_read_buffer, _tls_buffer = _ReadBuffer(), _ReadBuffer()


def share_tls_buffer(transport: asyncio.BaseTransport) -> None:
    """Free the 256 KB into which asyncio's TLS layer reads for one connection, and let it use a common buffer.

    The layer copies the bytes out at once. It has no setting for this; with another layer nothing is changed.
    """
    layer: Any = getattr(transport, "_ssl_protocol", None)
    if isinstance(getattr(layer, "_ssl_buffer_view", None), memoryview) and layer.max_size <= READ_BYTES:
        layer._ssl_buffer = layer._ssl_buffer_view = _tls_buffer.view[: layer.max_size]


class _ClosedTransport(asyncio.Transport):
    """Takes the place of a lost transport, whose TLS state would stay in memory until the garbage collector runs."""

    @override
    def is_closing(self) -> bool:
        return True

    @override
    def close(self) -> None:
        pass

    @override
    def abort(self) -> None:
        pass

    @override
    def get_write_buffer_size(self) -> int:
        return 0


class Http2Connection(Http2State[CallT], asyncio.BufferedProtocol):
    """One end of a connection.

    Never raises into the event loop because of what the peer sends: a violation of HTTP/2 ends the stream or the
    connection with the error code that RFC 9113 asks for.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, preface: bytes) -> None:
        """Create an end that is not connected yet.

        Args:
            loop: the event loop of the connection.
            preface: bytes that the peer must send before its SETTINGS.
        """
        super().__init__(preface)
        self.loop = loop
        self.transport: Any = None
        self._out: list[bytes] = []
        self._out_bytes = 0
        self._flushing = False
        self._received = False
        self._ping_sent = False
        self._timer: asyncio.TimerHandle | None = None
        self._waiters: list[asyncio.Future[None]] = []

    def on_keepalive_timer(self) -> None:
        """Hook, called every few seconds."""

    # -- the transport -----------------------------------------------------------------------------------------

    def begin(
        self, transport: asyncio.BaseTransport, first: bytes, settings: dict[int, int], limits: BufferLimits
    ) -> None:
        """Send `first` and SETTINGS, and open the connection's window. `limits` apply to the peer."""
        self.transport = transport
        self.receive_window = limits.stream_window
        ours = {
            frames.INITIAL_WINDOW_SIZE: limits.stream_window,
            frames.MAX_HEADER_LIST_SIZE: HEADER_LIST_BYTES,
            **settings,
        }
        self.push(first + frames.settings(ours))
        self.set_limits(limits)
        self._timer = self.loop.call_later(KEEPALIVE_S, self._check_keepalive)

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        self.closing = True
        if self._timer is not None:
            self._timer.cancel()
        self.reset_all(f"the connection was lost: {exc}" if exc else "the connection was closed")
        self.transport = _ClosedTransport({"peername": self.transport.get_extra_info("peername")})

    def reset_all(self, reason: str) -> None:
        """End all calls."""
        calls, self.calls = list(self.calls.values()), {}
        for call in calls:
            call.on_reset(reason)
        self.wake()

    @override
    def pause_writing(self) -> None:
        self.paused = True

    @override
    def resume_writing(self) -> None:
        self.resume()

    @override
    def get_buffer(self, sizehint: int) -> memoryview:
        return _read_buffer.view

    @override
    def buffer_updated(self, nbytes: int) -> None:
        self._received = True
        self.receive(_read_buffer.view[:nbytes].tobytes())

    def _check_keepalive(self) -> None:
        """Send a PING if the peer was silent, and abort the connection if it did not reply to the last one."""
        self.on_keepalive_timer()
        if self._received:
            self._received = self._ping_sent = False
            pause = KEEPALIVE_S
        elif self._ping_sent and self._timer is not None and self.loop.time() - self._timer.when() > STALL_S:
            # This process was paused. The reply may be waiting in the socket.
            pause = KEEPALIVE_TIMEOUT_S
        elif self._ping_sent:
            self.transport.abort()
            return
        else:
            self._ping_sent = True
            self.push(frames.frame(frames.PING, 0, 0, b"grpcwire"))
            pause = KEEPALIVE_TIMEOUT_S
        self._timer = self.loop.call_later(pause, self._check_keepalive)

    @property
    def peer(self) -> str:
        """Address of the peer in gRPC's notation, such as "ipv4:127.0.0.1:50051"."""
        name = self.transport.get_extra_info("peername")
        if isinstance(name, tuple):
            return f"ipv6:[{name[0]}]:{name[1]}" if ":" in name[0] else f"ipv4:{name[0]}:{name[1]}"
        return f"unix:{name or ''}"

    # -- out ---------------------------------------------------------------------------------------------------

    @override
    def push(self, data: bytes) -> None:
        self._out.append(data)
        self._out_bytes += len(data)
        if self._out_bytes >= FLUSH_BYTES:
            # Flush early, so that a fast sender notices in time that the peer does not read.
            self.flush()
        elif not self._flushing:
            self._flushing = True
            self.loop.call_soon(self.flush)

    def push_now(self, data: bytes) -> None:
        """Write bytes to the transport, after everything that is queued."""
        self._out.append(data)
        self.flush()

    def flush(self) -> None:
        """Write everything queued by `push` to the transport."""
        self._flushing = False
        self._out_bytes = 0
        if not self._out or self.transport.is_closing():
            self._out.clear()
            return
        self.transport.write(self._out[0] if len(self._out) == 1 else b"".join(self._out))
        self._out.clear()
        if self.paused and self.transport.get_write_buffer_size() > UNREAD_BYTES_MAX:
            log.warning("closing connection: peer %s does not read its responses", self.peer)
            self.transport.abort()

    async def send(self, stream: int, call: CallT, data: bytes, *, last: bool = False) -> None:
        """Send data in DATA frames as the flow-control windows allow; `last` ends the stream.

        Returns early when the call has ended.
        """
        while call.sending:
            await self.wait_for_window()
        call.sending = True
        offset, size = 0, len(data)
        waiting = 0
        try:
            while self.calls.get(stream) is call:
                available = min(call.window, self.window, WRITE_BYTES)
                if self.paused or (available <= 0 and size):
                    self.outstanding.take(size - offset - waiting)
                    waiting = size - offset
                    await self.wait_for_window()
                    continue
                part = data[offset : offset + available] if offset or available < size else data
                offset += len(part)
                call.window -= len(part)
                self.window -= len(part)
                self.push(frames.data(stream, part, self.frame_bytes, ends_stream=last and offset == size))
                if offset == size:
                    return
        finally:
            if waiting:
                self.outstanding.give(waiting)
            call.sending = False
            self.wake()

    def send_now(self, call: CallT, size: int) -> bool:
        """Reserve `size` bytes of the windows for a single DATA frame. False if they are not free at once."""
        if size > min(call.window, self.window, self.frame_bytes) or self.paused or call.sending:
            return False
        call.window -= size
        self.window -= size
        return True

    async def wait_for_window(self) -> None:
        """Wait until a flow-control window may have grown. Callers check again."""
        waiter: asyncio.Future[None] = self.loop.create_future()
        self._waiters.append(waiter)
        await waiter

    @override
    def wake(self) -> None:
        if not self._waiters:
            return
        waiters, self._waiters = self._waiters, []
        for waiter in waiters:
            if not waiter.done():
                waiter.set_result(None)

    @override
    def end(self, code: ErrorCode, reason: str) -> None:
        if self.closing:
            return
        self.closing = True
        if code is not ErrorCode.NO_ERROR:
            log.debug("closing connection to %s: %s: %s", self.peer, code.name, reason)
        self.push(frames.goaway(self.last_stream, code, reason))
        self.flush()
        self.transport.close()
        # A peer that does not read would keep the transport open for ever.
        self.loop.call_later(LINGER_S, self.transport.abort)
        self.reset_all(reason)
