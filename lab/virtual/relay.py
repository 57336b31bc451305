"""`python -m lab.virtual.relay SOCKET=ADDRESS:PORT...`: unix sockets in front of servers in another network.

Connections stay encrypted from end to end.
"""

from __future__ import annotations

import asyncio
import sys
from contextlib import suppress
from functools import partial

CONNECT_S = 3.0
_CHUNK = 65536


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(_CHUNK):
        writer.write(data)
        await writer.drain()


async def _relay(host: str, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with suppress(OSError, TimeoutError):
        try:
            async with asyncio.timeout(CONNECT_S):
                server_reader, server_writer = await asyncio.open_connection(host, port)
            copies = [
                asyncio.create_task(_copy(reader, server_writer)),
                asyncio.create_task(_copy(server_reader, writer)),
            ]
            _, open_copies = await asyncio.wait(copies, return_when=asyncio.FIRST_COMPLETED)
            for copy in open_copies:
                copy.cancel()
            await asyncio.gather(*copies, return_exceptions=True)
            server_writer.close()
        finally:
            writer.close()


async def _serve(relays: list[str]) -> None:
    for each in relays:
        socket, _, server = each.partition("=")
        host, _, port = server.rpartition(":")
        await asyncio.start_unix_server(partial(_relay, host, int(port)), socket)
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(_serve(sys.argv[1:]))
