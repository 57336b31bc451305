"""The sockets: UDP in batches, and TCP for large responses."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Coroutine
from contextlib import suppress
from typing import Any

from steersman.server.run import StartError

from addons.dns import wire
from addons.dns.resolver import Resolver

# Messages read per wake-up of the event loop.
BATCH = 64
MESSAGE_BYTES_MAX = 4096
# Queries that wait for other resolvers.
WAITING_MAX = 1000
CONNECTIONS_MAX = 100
IDLE_S = 10.0


class DnsServer:
    """Serves a resolver at some addresses."""

    def __init__(self, resolver: Resolver) -> None:
        self._resolver = resolver
        self._sockets: list[socket.socket] = []
        self._servers: list[asyncio.Server] = []
        self._waiting: set[asyncio.Task[None]] = set()
        self._connections = 0

    async def listen(self, address: str, port: int) -> int:
        """Listen at an address over UDP and TCP; return the port.

        Raises:
            StartError: the address cannot be bound.
        """
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        datagrams = socket.socket(family, socket.SOCK_DGRAM)
        datagrams.setblocking(False)
        try:
            datagrams.bind((address, port))
            port = int(datagrams.getsockname()[1])
            self._servers.append(await asyncio.start_server(self._serve_connection, address, port, family=family))
        except OSError as error:
            datagrams.close()
            raise StartError(f"cannot listen on {address}:{port}: {error.strerror}") from error
        asyncio.get_running_loop().add_reader(datagrams, self._read, datagrams)
        self._sockets.append(datagrams)
        return port

    def _read(self, datagrams: socket.socket) -> None:
        for _ in range(BATCH):
            try:
                data, client = datagrams.recvfrom(MESSAGE_BYTES_MAX)
            except OSError:
                # Nothing to read, or an earlier response was refused by its client.
                return
            response = self._resolver.respond(data)
            if isinstance(response, bytes):
                _send(datagrams, response, client)
            elif len(self._waiting) < WAITING_MAX:
                task = asyncio.create_task(self._send_later(datagrams, response, client))
                self._waiting.add(task)
                task.add_done_callback(self._waiting.discard)
            else:
                response.close()
                _send(datagrams, wire.error(int.from_bytes(data[:2], "big"), wire.SERVFAIL), client)

    async def _send_later(
        self, datagrams: socket.socket, response: Coroutine[Any, Any, bytes], client: tuple[str, int]
    ) -> None:
        _send(datagrams, await response, client)

    async def _serve_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self._connections >= CONNECTIONS_MAX:
            writer.close()
            return
        self._connections += 1
        try:
            with suppress(TimeoutError, asyncio.IncompleteReadError, ConnectionError):
                while True:
                    async with asyncio.timeout(IDLE_S):
                        size = int.from_bytes(await reader.readexactly(2), "big")
                        data = await reader.readexactly(size)
                        response = self._resolver.respond(data, over_tcp=True)
                        message = response if isinstance(response, bytes) else await response
                        writer.write(len(message).to_bytes(2, "big") + message)
                        await writer.drain()
        finally:
            self._connections -= 1
            writer.close()

    async def close(self) -> None:
        """Close all sockets."""
        for datagrams in self._sockets:
            asyncio.get_running_loop().remove_reader(datagrams)
            datagrams.close()
        for server in self._servers:
            server.close()
        for task in [*self._waiting]:
            task.cancel()
        await asyncio.gather(*self._waiting, return_exceptions=True)


def _send(datagrams: socket.socket, response: bytes, client: tuple[str, int]) -> None:
    if response:
        with suppress(OSError):
            datagrams.sendto(response, client)
