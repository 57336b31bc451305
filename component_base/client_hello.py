"""The protocols and the server that a TLS client asks for in its first record (RFC 8446, 4.1.2; RFC 7301)."""

from __future__ import annotations

import asyncio
import socket

HANDSHAKE_S = 10.0
RECORD_HEADER_BYTES = 5
_HANDSHAKE = 22
_SERVER_NAME = 0
_ALPN = 16
# The record's header, the type and length of the message, the version and the random bytes.
_FIXED_BYTES = RECORD_HEADER_BYTES + 4 + 2 + 32


def record_size(header: bytes) -> int:
    """Return the bytes of a handshake record with its header; 0 if it is none."""
    is_handshake = len(header) >= RECORD_HEADER_BYTES and header[0] == _HANDSHAKE
    return RECORD_HEADER_BYTES + int.from_bytes(header[3:5], "big") if is_handshake else 0


def is_grpc(record: bytes) -> bool:
    """Return whether a client speaks only HTTP/2, as gRPC clients do. REST clients offer HTTP/1.1 too, or nothing."""
    offered = _protocols(record)
    return b"h2" in offered and b"http/1.1" not in offered


def server_name(record: bytes) -> str:
    """Return the name of the server that a client asks for (RFC 6066); empty without one."""
    entries, _ = _split(_extension(record, _SERVER_NAME), 2)
    return _split(entries[1:], 2)[0].decode(errors="replace")


def _protocols(record: bytes) -> list[bytes]:
    names, _ = _split(_extension(record, _ALPN), 2)
    found = []
    while names:
        name, names = _split(names, 1)
        found.append(name)
    return found


def _extension(record: bytes, wanted: int) -> bytes:
    rest = record[_FIXED_BYTES:]
    # The session, the ciphers and the compression methods.
    for length_bytes in (1, 2, 1):
        _, rest = _split(rest, length_bytes)
    extensions, _ = _split(rest, 2)
    while extensions:
        kind = int.from_bytes(extensions[:2], "big")
        content, extensions = _split(extensions[2:], 2)
        if kind == wanted:
            return content
    return b""


def _split(data: bytes, length_bytes: int) -> tuple[bytes, bytes]:
    """Return a value that its length precedes, and the rest."""
    end = length_bytes + int.from_bytes(data[:length_bytes], "big")
    return data[length_bytes:end], data[end:]


async def peek_record(connection: socket.socket) -> bytes:
    """Return the first TLS record of a connection, and leave it unread. Raises OSError, also at the timeout."""
    async with asyncio.timeout(HANDSHAKE_S):
        size = record_size(await _peek(connection, RECORD_HEADER_BYTES))
        record = await _peek(connection, size) if size else b""
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVLOWAT, 1)
    return record


async def _peek(connection: socket.socket, size: int) -> bytes:
    """Return the first bytes once all have arrived; fewer if the client ends before."""
    loop, is_readable = asyncio.get_running_loop(), asyncio.Event()
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVLOWAT, size)
    loop.add_reader(connection.fileno(), is_readable.set)
    try:
        await is_readable.wait()
    finally:
        loop.remove_reader(connection.fileno())
    return connection.recv(size, socket.MSG_PEEK)
