"""One HTTP request to another server, with limits on its response."""

from __future__ import annotations

import asyncio
import re
import socket
import ssl
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import h11

HEAD_BYTES_MAX = 256 * 1024
"""Maximum size of the status line and the headers, together with all informational (1xx) responses before them."""
_PIECE = 64 * 1024
# Go's client, which Kubernetes uses, tolerates these headers; h11 would reject the whole response.
_NAME_WITH_SPACE = re.compile(rb"[\w-]+ [\w -]*:")
# h11 rejects these characters too, but in quadratic time if blanks precede them.
_INVALID_IN_HEAD = re.compile(rb"[\0\v\f]|\r(?!\n)")


@dataclass(frozen=True)
class Server:
    """A server.

    Attributes:
        host: host or address to connect to.
        port: its port.
        name: name that the certificate must have.
        tls: how the certificate is checked; None: plain HTTP.
        connected: a socket that leads to the server already, for one request; None: connect to the host.
    """

    host: str
    port: int
    name: str
    tls: ssl.SSLContext | None
    connected: socket.socket | None = None


@dataclass(frozen=True)
class Response:
    """A response. Header names are in lower case; a repeated header has its first value."""

    status: int
    headers: Mapping[str, str]
    body: bytes


@dataclass(frozen=True)
class ResponseStream:
    """A response whose body is still arriving. Header names are in lower case."""

    status: int
    headers: Sequence[tuple[str, str]]
    body: AsyncIterator[bytes]

    async def read(self, bytes_max: int) -> bytes:
        """Return the whole body. Raises ResponseTooLarge."""
        body = bytearray()
        async for data in self.body:
            body += data
            if len(body) > bytes_max:
                raise ResponseTooLarge(f"its response has more than {bytes_max} bytes")
        return bytes(body)


class RequestFailed(Exception):
    """There is no usable response. `body` is that of an error response."""

    def __init__(self, message: str, body: bytes = b"") -> None:
        super().__init__(message)
        self.body = body


class ResponseTooLarge(RequestFailed):
    """The body of the response exceeds the limit."""


async def post(server: Server, path: str, body: bytes, content_type: str, *, bytes_max: int) -> Response:
    """Send a POST request, and return the response of at most `bytes_max` bytes, which should be JSON.

    Raises:
        OSError: the server cannot be reached, or its certificate is rejected.
        RequestFailed: the response is not a success, or is malformed or too large.
    """
    headers = [
        ("Host", server.name),
        ("Content-Type", content_type),
        ("Accept", "application/json"),
        ("Content-Length", str(len(body))),
        ("Connection", "close"),
    ]
    response = await request(server, "POST", path, headers, body, bytes_max=bytes_max)
    if not 200 <= response.status < 300:
        text = response.body[:200].decode(errors="replace").strip()
        detail = f": {text}" if text else ""
        raise RequestFailed(f"it responded with HTTP status {response.status}{detail}", response.body)
    return response


async def request(
    server: Server,
    method: str,
    path: str,
    headers: Sequence[tuple[str, str]],
    body: bytes = b"",
    *,
    bytes_max: int | None,
) -> Response:
    """Send a request with exactly these headers on a new connection, and return the response, whatever its status.

    `bytes_max` limits the body of the response; with None, the body is not read.

    Raises:
        OSError: the server cannot be reached, or its certificate is rejected.
        RequestFailed: the request is invalid, or the response is malformed or too large.
    """
    async with exchange(server, method, path, headers, body) as response:
        content = b"" if bytes_max is None else await response.read(bytes_max)
        return Response(response.status, dict(reversed(response.headers)), content)


@asynccontextmanager
async def exchange(
    server: Server, method: str, path: str, headers: Sequence[tuple[str, str]], body: bytes = b""
) -> AsyncIterator[ResponseStream]:
    """Send a request as `request` does, and yield the response as it arrives. Raises as `request`."""
    # Slow to import, and many processes never send a request.
    import h11

    name = server.name if server.tls is not None else None
    address = (server.host, server.port) if server.connected is None else (None, None)
    reader, writer = await asyncio.open_connection(
        *address, sock=server.connected, ssl=server.tls, server_hostname=name, limit=HEAD_BYTES_MAX
    )
    try:
        connection = h11.Connection(h11.CLIENT)
        encoded = [(key.encode(), value.encode()) for key, value in headers]
        start = h11.Request(method=method, target=path, headers=encoded)
        for event in (start, h11.Data(body), h11.EndOfMessage()):
            writer.write(connection.send(event) or b"")
        await writer.drain()
        head = await _read_head(connection, reader)
        received = [(key.decode(), value.decode(errors="replace")) for key, value in head.headers]
        yield ResponseStream(head.status_code, received, _read_body(connection, reader))
    except h11.LocalProtocolError as error:
        raise RequestFailed(f"invalid request: {error}") from error
    except h11.RemoteProtocolError as error:
        raise RequestFailed(f"its response is not HTTP: {str(error)[:200]}") from error
    finally:
        # Do not wait for the close: with TLS, a hung server would hold the caller beyond its deadline.
        writer.close()


async def _read_head(
    connection: h11.Connection, reader: asyncio.StreamReader
) -> h11.Response | h11.InformationalResponse:
    """Return the head of the final response. Informational responses are skipped, except 101 Switching Protocols."""
    import h11

    size = 0
    while True:
        try:
            line = await reader.readline()
        except ValueError:
            raise RequestFailed("a header of its response is too long") from None
        if not line:
            raise RequestFailed(f"it closed the connection without a {'complete ' if size else ''}response")
        if (size := size + len(line)) > HEAD_BYTES_MAX:
            raise RequestFailed(f"the headers of its response have more than {HEAD_BYTES_MAX} bytes")
        if _INVALID_IN_HEAD.search(line):
            raise RequestFailed("its response is not HTTP: control character in a header")
        # A server of another protocol may never send the empty line.
        if size == len(line) and not line.startswith(b"HTTP/"):
            raise RequestFailed(f"its response is not HTTP: {line[:200]!r}")
        if not _NAME_WITH_SPACE.match(line):
            connection.receive_data(line)
        if line in (b"\n", b"\r\n"):
            head = connection.next_event()
            if isinstance(head, h11.Response | h11.InformationalResponse) and (
                head.status_code >= 200 or head.status_code == 101
            ):
                return head


async def _read_body(connection: h11.Connection, reader: asyncio.StreamReader) -> AsyncIterator[bytes]:
    import h11

    while connection.their_state is h11.SEND_BODY:
        event = connection.next_event()
        if isinstance(event, h11.Data):
            yield bytes(event.data)
        elif event is h11.NEED_DATA:
            connection.receive_data(await reader.read(_PIECE))
