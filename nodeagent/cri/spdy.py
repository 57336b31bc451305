"""The subset of SPDY/3.1 that the streaming servers of container runtimes use.

They also offer WebSocket (v4.channel.k8s.io), but there a client cannot end a command's standard input without cutting
off its output; a SPDY stream can be half-closed.

Streams are opened by the client only, and neither side enforces flow control.
"""

from __future__ import annotations

import asyncio
import struct
import zlib
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass
from urllib.parse import urlsplit

from component_base.spdy_dictionary import DICTIONARY
from nodeagent.cri.lossless_reader import open_connection

VERSION = 3
SYN_STREAM, RST_STREAM, PING, GOAWAY = 1, 3, 6, 7
FIN = 0x01
HEAD_BYTES = 8
ANSWER_BYTES_MAX = 16 * 1024
# A frame's length has 24 bits; smaller ones keep the streams of one connection from holding each other up.
DATA_BYTES_MAX = 32 * 1024
# Time for sending buffered data when a connection is closed.
CLOSE_S = 0.5


@dataclass(frozen=True)
class Data:
    """Data that the server sent on a stream.

    Attributes:
        stream: id of the stream.
        data: the data; may be empty.
        last: True if this is the end of the stream.
    """

    stream: int
    data: bytes
    last: bool


class SpdyConnection:
    """A connection that was upgraded to SPDY/3.1."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer
        self._deflate = zlib.compressobj(wbits=15, zdict=DICTIONARY)
        self._next_id = 1

    @classmethod
    async def upgrade(cls, url: str, headers: Mapping[str, str]) -> SpdyConnection:
        """Connect to an http:// address and upgrade the connection.

        Raises:
            OSError: the connection failed or was refused.
        """
        parts = urlsplit(url)
        reader, writer = await open_connection((parts.hostname or "", parts.port or 80))
        try:
            target = parts.path + (f"?{parts.query}" if parts.query else "")
            sent = {"Host": parts.netloc, "Connection": "Upgrade", "Upgrade": "SPDY/3.1", "Content-Length": "0"}
            lines = [f"POST {target} HTTP/1.1", *(f"{name}: {value}" for name, value in {**sent, **headers}.items())]
            writer.write("\r\n".join([*lines, "", ""]).encode())
            await writer.drain()
            answer = (await reader.readuntil(b"\r\n\r\n")).decode(errors="replace")
        except (asyncio.IncompleteReadError, asyncio.LimitOverrunError) as error:
            writer.close()
            raise OSError(f"{parts.netloc} does not answer in HTTP") from error
        except BaseException:
            writer.close()
            raise
        status = answer.split("\r\n", 1)[0]
        if " 101 " not in f"{status} ":
            writer.close()
            raise OSError(f"{parts.netloc} refuses the stream: {status}")
        return cls(reader, writer)

    async def open_stream(self, headers: Mapping[str, str]) -> int:
        """Open a stream; return its id."""
        stream, self._next_id = self._next_id, self._next_id + 2
        block = struct.pack(">I", len(headers))
        for name, value in headers.items():
            for text in (name.lower().encode(), value.encode()):
                block += struct.pack(">I", len(text)) + text
        packed = self._deflate.compress(block) + self._deflate.flush(zlib.Z_SYNC_FLUSH)
        await self._control(SYN_STREAM, 0, struct.pack(">IIH", stream, 0, 0) + packed)
        return stream

    async def _control(self, kind: int, flags: int, payload: bytes) -> None:
        self._writer.write(struct.pack(">HHI", 0x8000 | VERSION, kind, flags << 24 | len(payload)) + payload)
        await self._writer.drain()

    async def send(self, stream: int, data: bytes, *, last: bool = False) -> None:
        """Send bytes on a stream; `last` ends it.

        Raises:
            OSError: the connection broke.
        """
        pieces = [data[at : at + DATA_BYTES_MAX] for at in range(0, len(data), DATA_BYTES_MAX)] or [b""]
        for index, piece in enumerate(pieces):
            flags = FIN if last and index == len(pieces) - 1 else 0
            self._writer.write(struct.pack(">II", stream, flags << 24 | len(piece)) + piece)
            await self._writer.drain()

    async def received(self) -> AsyncIterator[Data]:
        """Yield received frames until the server closes the connection."""
        while True:
            try:
                first, second = struct.unpack(">II", await self._reader.readexactly(HEAD_BYTES))
                payload = await self._reader.readexactly(second & 0xFFFFFF)
            except (asyncio.IncompleteReadError, ConnectionError):
                return
            if not first & 0x80000000:
                yield Data(first & 0x7FFFFFFF, payload, bool(second >> 24 & FIN))
                continue
            match first & 0xFFFF:
                case kind if kind == PING:
                    # Pings with even numbers come from the server and must be returned.
                    if not struct.unpack(">I", payload)[0] & 1:
                        await self._control(PING, 0, payload)
                case kind if kind == RST_STREAM:
                    yield Data(struct.unpack(">I", payload[:4])[0] & 0x7FFFFFFF, b"", True)
                case kind if kind == GOAWAY:
                    return

    async def close(self) -> None:
        """Close the connection; drop unsent data after a short time."""
        self._writer.close()
        try:
            async with asyncio.timeout(CLOSE_S):
                await self._writer.wait_closed()
        except TimeoutError:
            # After a command has ended, its server may neither read the remaining input nor close the connection.
            self._writer.transport.abort()
        except OSError:
            return
