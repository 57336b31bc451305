"""One connection without credentials that keeps sending calls, which the apiserver refuses."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from itertools import count
from pathlib import Path

from grpcwire.http2 import frames
from steersman.server.tls import client_context

from tests.support.raw_client import RawClient

CALLS_PER_WRITE = 500


async def flood(port: int, authority: Path, seconds: float) -> None:
    """Send calls to a port on loopback as fast as it takes them."""
    client = await RawClient.connect(port, tls=client_context(authority))
    block, streams = client.block("/unknown.Service/Method"), count(1, 2)
    flags = frames.FLAG_END_HEADERS | frames.FLAG_END_STREAM

    async def discard() -> None:
        while await client.reader.read(2**16):
            pass

    reading = asyncio.create_task(discard())
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            while True:
                calls = (frames.frame(frames.HEADERS, flags, next(streams), block) for _ in range(CALLS_PER_WRITE))
                client.send(b"".join(calls))
                await client.writer.drain()
                await asyncio.sleep(0)
    reading.cancel()
    client.writer.transport.abort()
