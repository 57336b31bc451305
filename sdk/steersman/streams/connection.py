"""Connections to a pod's TCP ports, direct or forwarded from a local port."""

from __future__ import annotations

import asyncio
import os
import socket
import struct
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Self

from steersman import errors
from steersman._base.log import get_logger
from steersman.streams.duplex import Duplex

log = get_logger(__name__)

PIECE = 64 * 1024


class Connection:
    """A connection to a port. Use it as an async context manager."""

    def __init__(self, duplex: Duplex) -> None:
        """Create a connection over a call that has not started."""
        self._duplex = duplex
        self._first = b""
        self._is_at_end = False

    async def __aenter__(self) -> Self:
        try:
            await self._duplex.open()
            # The first message confirms the connection to the port. It may be empty.
            first = await self._duplex.read()
        except BaseException:
            self._duplex.close()
            raise
        self._first = bytes(first.data) if first is not None else b""
        return self

    async def __aexit__(self, *_: object) -> None:
        self._duplex.close()

    async def write(self, data: bytes) -> None:
        """Send bytes; wait for flow control.

        Raises:
            BrokenPipeError: the connection has ended.
            ApiError: the connection was lost.
        """
        for begin in range(0, len(data), PIECE):
            await self._duplex.send(self._duplex.request(data=data[begin : begin + PIECE]))

    async def write_eof(self) -> None:
        """Close the sending side; the other side can still be read."""
        await self._duplex.send(self._duplex.request(eof=True))

    async def read(self) -> bytes:
        """Return received bytes, waiting for at least one; empty at the end.

        Raises:
            ApiError: the connection was lost.
        """
        if self._first:
            data, self._first = self._first, b""
            return data
        while not self._is_at_end:
            answer = await self._duplex.read()
            self._is_at_end = answer is None or answer.eof
            if answer is not None and answer.data:
                return bytes(answer.data)
        return b""

    async def wait_closed(self) -> None:
        """Wait until the port has ended its data and received all of ours, which `write_eof` ends. Discards its data.

        Raises:
            ApiError: the connection was lost.
        """
        while await self._duplex.read() is not None:
            continue


class Forward:
    """A local port that is forwarded to a pod. Use it as an async context manager, which returns the port."""

    def __init__(
        self,
        dial: Callable[[], Connection],
        *,
        check: Callable[[], Awaitable[None]] | None = None,
        address: str,
        port: int,
        on_error: Callable[[errors.ApiError], None] | None = None,
    ) -> None:
        """Create a forwarded port that does not listen yet.

        Args:
            dial: opens a connection to the pod.
            check: raises an error if the pod does not exist; None: only connections fail then.
            address: local address to listen on.
            port: local port; 0 for any free one.
            on_error: called with the error of a failed or lost connection; None: log it.
        """
        self._dial = dial
        self._check = check
        self._address = address
        self._port = port
        self._on_error = on_error or _log_error
        self._server: asyncio.Server | None = None
        self._relays: set[asyncio.Task[None]] = set()
        self._closed = False

    async def __aenter__(self) -> int:
        """Listen, and return the port.

        Raises:
            NotFound: the pod does not exist.
            OSError: the address cannot be bound.
        """
        if self._check is not None:
            await self._check()
        self._server = await asyncio.start_server(self._serve, self._address, self._port)
        self._closed = False
        port: int = self._server.sockets[0].getsockname()[1]
        return port

    async def __aexit__(self, *_: object) -> None:
        assert self._server is not None
        self._server.close()
        self._closed = True
        for task in self._relays:
            task.cancel()
        await asyncio.gather(*self._relays, return_exceptions=True)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        if self._closed:
            # The connection was accepted while the port was being closed.
            writer.close()
            return
        self._relays.add(task)
        try:
            async with self._dial() as connection:
                try:
                    await relay(reader, writer, connection)
                except errors.ApiError:
                    _reset(writer)
                    raise
        except errors.ApiError as error:
            self._on_error(error)
        except (OSError, asyncio.CancelledError):
            # The local client disconnected, or the port was closed: close the connection to the pod.
            pass
        finally:
            self._relays.discard(task)
            writer.close()


def _log_error(error: errors.ApiError) -> None:
    log.warning("forwarded connection failed", error=error.message)


async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, connection: Connection) -> None:
    """Copy data in both directions, until both have ended or one side has failed."""
    sending = asyncio.create_task(_send_all(reader, connection))
    receiving = asyncio.create_task(_receive_all(connection, writer))
    try:
        await asyncio.wait({sending, receiving}, return_when=asyncio.FIRST_COMPLETED)
        if sending.done():
            sending.result()
        await receiving
    finally:
        sending.cancel()
        receiving.cancel()
        await asyncio.gather(sending, receiving, return_exceptions=True)


async def _send_all(reader: asyncio.StreamReader, connection: Connection) -> None:
    """Send the client's data to the pod. Raises OSError if the client has reset its connection."""
    while True:
        data = await reader.read(PIECE)
        try:
            await (connection.write(data) if data else connection.write_eof())
        except (BrokenPipeError, errors.ApiError):
            # Reading tells how the stream has ended, after the data that is still on its way.
            return
        if not data:
            return


async def _receive_all(connection: Connection, writer: asyncio.StreamWriter) -> None:
    while data := await connection.read():
        writer.write(data)
        await writer.drain()
    writer.write_eof()
    await connection.wait_closed()


def _reset(writer: asyncio.StreamWriter) -> None:
    """Make the close of a connection a reset, so that the client does not take the data so far for complete."""
    linger = struct.pack("HH" if os.name == "nt" else "ii", 1, 0)
    with suppress(OSError):
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
