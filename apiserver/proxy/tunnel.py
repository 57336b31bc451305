"""A connection through a node as a socket, on which TLS and HTTP can run. No other process can connect to it."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from steersman import errors
from steersman.streams.connection import Connection, relay


@asynccontextmanager
async def as_socket(connection: Connection) -> AsyncIterator[socket.socket]:
    """Open a connection, and yield a socket that leads to it.

    Raises:
        ApiError: it cannot be opened, or was lost. The socket's reader could take that for the end of the data.
    """
    near, far = socket.socketpair()
    with near, far:
        async with connection:
            # A transport closes its socket later, by which time the number of a closed descriptor may be reused.
            reader, writer = await asyncio.open_connection(sock=far.dup())
            given = near.dup()
            far.close()
            relaying = asyncio.create_task(relay(reader, writer, connection))
            relaying.add_done_callback(lambda _: writer.close())
            try:
                yield given
            finally:
                relaying.cancel()
                [outcome] = await asyncio.gather(relaying, return_exceptions=True)
            if isinstance(outcome, errors.ApiError):
                raise outcome
