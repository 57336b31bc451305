"""The numbered channels of exec and attach, over a WebSocket or over SPDY."""

from __future__ import annotations

import asyncio
import base64
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Coroutine
from contextlib import asynccontextmanager, suppress
from typing import Any, Protocol

import orjson
from aiohttp import WSMsgType, web

from addons.kube_api.streams import upgrade
from addons.kube_api.streams.spdy import SpdyConnection, SpdyStream

STDIN, STDOUT, STDERR, ERROR, RESIZE = range(5)
V4, V5, V4_BASE64 = "v4.channel.k8s.io", "v5.channel.k8s.io", "v4.base64.channel.k8s.io"
# The first protocols, which report an error as text, and success not at all.
V1 = "channel.k8s.io"
V1_BASE64 = "base64.channel.k8s.io"
# Time for a client to open its streams, and to leave after the last message.
SETUP_S, LINGER_S = 30.0, 30.0
_CLOSE = 255
_STREAM_TYPES = {"stdin": STDIN, "stdout": STDOUT, "stderr": STDERR, "error": ERROR, "resize": RESIZE}

Receiver = Callable[[int, bytes], Awaitable[None]]
"""Takes a channel and its data; empty data is the end of the channel."""


async def until_first_ends(*directions: Coroutine[Any, Any, None]) -> None:
    """Run the directions of a connection until one ends, and raise its error."""
    tasks = [asyncio.create_task(each) for each in directions]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        done.pop().result()
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


class Channels(Protocol):
    """The connection to a client."""

    async def send(self, channel: int, data: bytes) -> None:
        """Send data. Raises ConnectionError."""
        ...

    async def receive(self, receiver: Receiver) -> None:
        """Pass on what the client sends, until it leaves."""
        ...


class WebSocketChannels:
    """Each message begins with the number of its channel."""

    def __init__(self, socket: web.WebSocketResponse) -> None:
        self._socket = socket

    async def send(self, channel: int, data: bytes) -> None:
        """Send data. Raises ConnectionError."""
        if channel == ERROR and data and self._socket.ws_protocol in (V1, V1_BASE64):
            data = orjson.loads(data).get("message", "").encode()
            if not data:
                return
        if self._socket.ws_protocol in (V4_BASE64, V1_BASE64):
            await self._socket.send_str(f"{channel}{base64.b64encode(data).decode()}")
        else:
            await self._socket.send_bytes(bytes([channel]) + data)

    async def receive(self, receiver: Receiver) -> None:
        """Pass on what the client sends, until it leaves or sends nonsense."""
        async for message in self._socket:
            if message.type not in (WSMsgType.BINARY, WSMsgType.TEXT) or len(message.data) < 2:
                continue
            frame = message.data.encode() if isinstance(message.data, str) else message.data
            channel, data = frame[0], frame[1:]
            if self._socket.ws_protocol in (V4_BASE64, V1_BASE64):
                try:
                    channel, data = channel - ord("0"), base64.b64decode(data)
                except ValueError:
                    return
            await (receiver(data[0], b"") if channel == _CLOSE else receiver(channel, data))


class _SpdyChannels:
    """Each channel is a stream, which the client opens."""

    def __init__(self, expected: Collection[int]) -> None:
        self._expected = expected
        self.streams: dict[int, SpdyStream] = {}
        self.is_complete = asyncio.Event()

    def on_stream(self, stream: SpdyStream) -> None:
        channel = _STREAM_TYPES.get(stream.headers.get("streamtype", ""))
        if channel not in (STDIN, RESIZE) or channel in self.streams:
            stream.discard()
        if channel is not None:
            self.streams.setdefault(channel, stream)
        if self.streams.keys() >= set(self._expected):
            self.is_complete.set()

    async def send(self, channel: int, data: bytes) -> None:
        if channel in self.streams:
            await self.streams[channel].write(data)

    async def receive(self, receiver: Receiver) -> None:
        async def pass_on(channel: int) -> None:
            while data := await self.streams[channel].read():
                await receiver(channel, data)
            await receiver(channel, b"")

        async with asyncio.TaskGroup() as group:
            for channel in {STDIN, RESIZE} & self.streams.keys():
                group.create_task(pass_on(channel))
        # The end of the connection cancels the request.
        await asyncio.Event().wait()


@asynccontextmanager
async def accept(
    request: web.BaseRequest, expected: Collection[int]
) -> AsyncIterator[tuple[Channels, web.StreamResponse]]:
    """Upgrade a request; yield its channels, and the response for its handler to return. Raises BadRequest."""
    if upgrade.is_websocket(request):
        socket = await upgrade.to_websocket(request, (V5, V4, V4_BASE64, V1, V1_BASE64))
        channels = WebSocketChannels(socket)
        # Clients take the first message for the sign that the command has started.
        await channels.send(next(each for each in (STDOUT, STDERR, ERROR) if each in expected), b"")
        yield channels, socket
        await socket.close()
        return
    connection, streams = await upgrade.to_spdy(request, V4), _SpdyChannels(expected)
    reading = asyncio.create_task(SpdyConnection(connection, streams.on_stream).run())
    reading.add_done_callback(lambda _: connection.close())
    try:
        async with asyncio.timeout(SETUP_S):
            await streams.is_complete.wait()
        yield streams, web.StreamResponse()
        for stream in streams.streams.values():
            await stream.close()
        # Closing first, with input unread, would reset the connection, and the client could lose the last output.
        with suppress(TimeoutError):
            async with asyncio.timeout(LINGER_S):
                await reading
    finally:
        reading.cancel()
        connection.close()
