"""Keepalive does not take a stall of its own process for the silence of the peer."""

from __future__ import annotations

import asyncio
from pathlib import Path

import grpc
import pytest
from grpcwire.client.channel import Channel, ChannelOptions
from grpcwire.http2 import frames
from steersman.testing import run_virtual

from tests.support.stall import stall


def test_a_ping_gets_its_full_time_after_a_stall(tmp_path: Path) -> None:
    async def main() -> None:
        is_pinged = asyncio.Event()

        async def silent(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            writer.write(frames.settings({}))
            await reader.readuntil(frames.frame(frames.PING, 0, 0, b"grpcwire"))
            is_pinged.set()
            await reader.read()
            writer.close()

        path = tmp_path / "s"
        async with await asyncio.start_unix_server(silent, path), Channel(f"unix:{path}", ChannelOptions()) as channel:
            reading = asyncio.ensure_future(channel.unary_stream("/t.T/Listen")(b"").read())
            await is_pinged.wait()
            stall(60)
            await asyncio.sleep(1)
            assert not reading.done()
            with pytest.raises(grpc.aio.AioRpcError):
                await reading

    run_virtual(main())
