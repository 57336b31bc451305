"""The server's side of SPDY/3.1, as far as Kubernetes' clients use it: streams that the client opens, and pings.

Those clients have no flow control. So a stream whose reader is slow holds up its whole connection, as at a kubelet.
"""

from __future__ import annotations

import asyncio
import struct
import zlib
from collections.abc import Callable
from contextlib import suppress
from typing import Protocol

from component_base.spdy_dictionary import DICTIONARY

STREAMS_MAX, HEADER_BYTES_MAX, CHUNK_BYTES, CHUNKS_QUEUED = 512, 16 * 1024, 32 * 1024, 4
_CONTROL, _VERSION, _FIN = 0x8000_0000, 3, 1
_SYN_STREAM, _SYN_REPLY, _RST_STREAM, _PING, _GOAWAY, _HEADERS = 1, 2, 3, 6, 7, 8
_REFUSED_STREAM = 3
_STREAM_ID = 0x7FFF_FFFF


class ByteStream(Protocol):
    """The connection below SPDY: TCP, or a WebSocket."""

    async def read_exactly(self, size: int) -> bytes:
        """Return the next bytes. Raises EOFError or ConnectionError."""
        ...

    async def write(self, data: bytes) -> None:
        """Send bytes in one piece, and wait while the peer is behind. Raises ConnectionError."""
        ...


class SpdyStream:
    """One stream.

    Attributes:
        headers: its headers, with names in lower case.
        is_ended: set when the stream is closed here, or the client gives it up.
    """

    def __init__(self, below: ByteStream, number: int, headers: dict[str, str], forget: Callable[[], object]) -> None:
        self._below = below
        self._number = number
        self._forget = forget
        self._received: asyncio.Queue[bytes] = asyncio.Queue(CHUNKS_QUEUED)
        self._is_discarding = False
        self.headers = headers
        self.is_ended = asyncio.Event()

    async def read(self) -> bytes:
        """Return the next data; empty when the client has ended its side."""
        return await self._received.get()

    async def write(self, data: bytes, *, is_last: bool = False) -> None:
        """Send data of at most 16 MiB. Raises ConnectionError."""
        await self._below.write(struct.pack("!II", self._number, is_last << 24 | len(data)) + data)

    async def close(self) -> None:
        """End this side, and drop what the client still sends."""
        self.discard()
        self._forget()
        self.is_ended.set()
        with suppress(ConnectionError):
            await self.write(b"", is_last=True)

    def discard(self) -> None:
        """Drop what the client sends, so that it does not hold up the connection."""
        self._is_discarding = True
        while not self._received.empty():
            self._received.get_nowait()

    async def deliver(self, data: bytes) -> None:
        """Pass on data of the client, or its end; wait while the reader is behind."""
        if not self._is_discarding:
            await self._received.put(data)


class SpdyConnection:
    """Reads frames, and accepts the streams of the client."""

    def __init__(self, below: ByteStream, on_stream: Callable[[SpdyStream], None]) -> None:
        self._below = below
        self._on_stream = on_stream
        self._streams: dict[int, SpdyStream] = {}
        self._compressor = zlib.compressobj(zdict=DICTIONARY)
        self._decompressor = zlib.decompressobj(zdict=DICTIONARY)

    async def run(self) -> None:
        """Serve until the client leaves or breaks the protocol."""
        with suppress(EOFError, ConnectionError, ValueError, struct.error, zlib.error):
            while True:
                first, second = struct.unpack("!II", await self._below.read_exactly(8))
                is_last, size = bool(second >> 24 & _FIN), second & 0xFF_FFFF
                if not first & _CONTROL:
                    await self._read_data(first, size, is_last=is_last)
                elif first & 0xFFFF == _GOAWAY or size > HEADER_BYTES_MAX:
                    return
                else:
                    await self._on_control(first & 0xFFFF, await self._below.read_exactly(size), is_last=is_last)

    async def _read_data(self, number: int, size: int, *, is_last: bool) -> None:
        stream = self._streams.get(number)
        for start in range(0, size, CHUNK_BYTES):
            chunk = await self._below.read_exactly(min(CHUNK_BYTES, size - start))
            if stream is not None:
                await stream.deliver(chunk)
        if is_last and stream is not None:
            await stream.deliver(b"")

    async def _on_control(self, frame: int, payload: bytes, *, is_last: bool) -> None:
        number = int.from_bytes(payload[:4], "big") & _STREAM_ID
        if frame == _PING:
            await self._send(_PING, payload)
        elif frame == _RST_STREAM and number in self._streams:
            self._streams.pop(number).is_ended.set()
        elif frame == _HEADERS:
            # All blocks share one state of compression.
            self._read_headers(payload[4:])
        elif frame == _SYN_STREAM:
            await self._accept(number, self._read_headers(payload[10:]), is_last=is_last)

    async def _accept(self, number: int, headers: dict[str, str], *, is_last: bool) -> None:
        if len(self._streams) >= STREAMS_MAX or number in self._streams:
            await self._send(_RST_STREAM, struct.pack("!II", number, _REFUSED_STREAM))
            return
        stream = self._streams[number] = SpdyStream(self._below, number, headers, lambda: self._streams.pop(number, 0))
        no_headers = self._compressor.compress(bytes(4)) + self._compressor.flush(zlib.Z_SYNC_FLUSH)
        await self._send(_SYN_REPLY, struct.pack("!I", number) + no_headers)
        self._on_stream(stream)
        if is_last:
            await stream.deliver(b"")

    async def _send(self, frame: int, payload: bytes) -> None:
        await self._below.write(struct.pack("!II", _CONTROL | _VERSION << 16 | frame, len(payload)) + payload)

    def _read_headers(self, compressed: bytes) -> dict[str, str]:
        block = self._decompressor.decompress(compressed, HEADER_BYTES_MAX)
        if self._decompressor.unconsumed_tail:
            raise ValueError("the headers are too large")
        texts, at = [], 4
        while at < len(block):
            [size] = struct.unpack_from("!I", block, at)
            texts.append(block[at + 4 : at + 4 + size].decode())
            at += 4 + size
        return {name.lower(): value for name, value in zip(texts[::2], texts[1::2], strict=True)}
