"""Upgrades of an HTTP connection: to a WebSocket, or to the plain bytes below SPDY."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from aiohttp import WSMsgType, web
from typing_extensions import override

from addons.kube_api.encoding.status import BadRequest

_PROTOCOL = "X-Stream-Protocol-Version"


def is_websocket(request: web.BaseRequest) -> bool:
    """Return whether a request asks for a WebSocket and not for SPDY. Raises BadRequest if it asks for neither."""
    upgrade = request.headers.get("Upgrade", "").lower()
    if upgrade != "websocket" and not upgrade.startswith("spdy/3"):
        raise BadRequest("Upgrade request required: this path takes a WebSocket or SPDY/3.1")
    return upgrade == "websocket"


def _check_offer(request: web.BaseRequest, header: str, protocols: Sequence[str]) -> None:
    offered = {each.strip() for line in request.headers.getall(header, ()) for each in line.split(",")}
    if offered and offered.isdisjoint(protocols):
        raise BadRequest(f"none of the protocols {', '.join(sorted(offered))} is served; use {protocols[0]}")


async def to_websocket(request: web.BaseRequest, protocols: Sequence[str]) -> web.WebSocketResponse:
    """Accept a WebSocket with one of the protocols, or without any. Raises BadRequest."""
    _check_offer(request, "Sec-WebSocket-Protocol", protocols)
    socket = web.WebSocketResponse(protocols=protocols, compress=False)
    if not socket.can_prepare(request).ok:
        raise BadRequest("the headers of the WebSocket handshake are incomplete")
    await socket.prepare(request)
    return socket


class WebSocketBytes:
    """The binary messages of a WebSocket as one stream of bytes."""

    def __init__(self, socket: web.WebSocketResponse) -> None:
        self._socket = socket
        self._buffer = bytearray()

    async def read_exactly(self, size: int) -> bytes:
        """Return the next bytes. Raises EOFError."""
        while len(self._buffer) < size:
            message = await self._socket.receive()
            if message.type != WSMsgType.BINARY:
                raise EOFError
            self._buffer += message.data
        data = bytes(self._buffer[:size])
        del self._buffer[:size]
        return data

    async def write(self, data: bytes) -> None:
        """Send bytes. Raises ConnectionError."""
        await self._socket.send_bytes(data)


class RawConnection(asyncio.StreamReaderProtocol):
    """A connection that is taken over from the HTTP server, which still learns of its end."""

    def __init__(self, transport: asyncio.Transport) -> None:
        self._incoming = asyncio.StreamReader()
        super().__init__(self._incoming)
        self._http = transport.get_protocol()
        transport.set_protocol(self)
        self.connection_made(transport)
        self._outgoing = asyncio.StreamWriter(transport, self, self._incoming, asyncio.get_running_loop())

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        self._http.connection_lost(exc)

    async def read_exactly(self, size: int) -> bytes:
        """Return the next bytes. Raises EOFError or ConnectionError."""
        return await self._incoming.readexactly(size)

    async def write(self, data: bytes) -> None:
        """Send bytes. Raises ConnectionError."""
        if self._outgoing.is_closing():
            raise ConnectionResetError
        self._outgoing.write(data)
        await self._outgoing.drain()

    def close(self) -> None:
        """Close the connection after what was written."""
        self._outgoing.close()


async def to_spdy(request: web.BaseRequest, protocol: str) -> RawConnection:
    """Accept SPDY for a protocol. The caller closes the connection. Raises BadRequest or ConnectionError."""
    _check_offer(request, _PROTOCOL, [protocol])
    if request.transport is None:
        raise ConnectionResetError
    connection = RawConnection(request.transport)
    head = f"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n{_PROTOCOL}: {protocol}"
    await connection.write(f"{head}\r\n\r\n".encode())
    return connection
