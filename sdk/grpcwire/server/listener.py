"""Listening sockets."""

from __future__ import annotations

import asyncio
import errno
import functools
import logging
import mmap
import socket
import ssl
from collections.abc import Awaitable, Callable, Iterable
from pathlib import Path

from grpcwire.server.connection_limits import ConnectionLimiter
from grpcwire.server.server_connection import ServerConnection

BACKLOG = 1024
HANDSHAKE_S = 10.0
# In one turn of the event loop. A TLS handshake takes several milliseconds, and all clients come back after a restart.
ACCEPTED_AT_ONCE = 8
ACCEPT_AGAIN_S = 1.0
# Time for another process to accept a connection. More than a turn of its event loop usually takes.
HAND_OVER_S = 0.005

OtherProtocol = Callable[[socket.socket], Awaitable[bool]]
"""Serves a new connection to its end and returns True, or leaves it unread for gRPC. May raise OSError."""

log = logging.getLogger(__name__)


class BindError(Exception):
    """An address cannot be bound.

    Attributes:
        address: the address as it was given.
    """

    def __init__(self, address: str) -> None:
        super().__init__(f"cannot listen on {address}: the address is in use or does not belong to this machine")
        self.address = address


class SharedSockets:
    """Listening sockets from which several forked processes accept connections.

    The kernel gives most connections to the process that wakes first. So a process leaves new ones to another that has
    fewer open connections. Their numbers are in memory that all processes share.
    """

    _UNAVAILABLE = (1 << 64) - 1

    def __init__(self, addresses: Iterable[str], processes: int) -> None:
        """Bind addresses, each "host:port" or "unix:/path", before the processes are forked.

        Raises:
            BindError: an address cannot be bound.
        """
        self._sockets: dict[str, list[socket.socket]] = {}
        self._counts = memoryview(mmap.mmap(-1, 8 * processes)).cast("Q")
        self._process = 0
        self._open: set[socket.socket] = set()
        self._is_available = False
        for process in range(processes):
            self.set_unavailable(process)
        try:
            for address in addresses:
                path = _unix_path(address)
                self._sockets[address] = [_bind_unix(address, path)] if path else _bind(address)
        except BindError:
            self.close()
            raise

    def of(self, address: str) -> list[socket.socket]:
        """Return the sockets of an address; none if it is not shared."""
        return self._sockets.get(address, [])

    def enter(self, process: int) -> None:
        """Set the number of this process, from 0, after the fork."""
        self._process = process

    def set_available(self, available: bool) -> None:
        """Let the other processes leave connections to this one, or no longer."""
        self._is_available = available
        self._publish()

    def set_unavailable(self, process: int) -> None:
        """Leave no connections to a process that has died."""
        self._counts[process] = self._UNAVAILABLE

    def add(self, connection: socket.socket) -> None:
        """Count an open connection."""
        self._open.add(connection)
        self._publish()

    def remove(self, connection: socket.socket) -> None:
        """Do not count a closed connection any more. Idempotent."""
        self._open.discard(connection)
        self._publish()

    def _publish(self) -> None:
        if self._is_available:
            self._counts[self._process] = len(self._open)
        else:
            self.set_unavailable(self._process)

    def is_ahead(self) -> bool:
        """Return whether another process is available and has fewer connections."""
        return self._counts[self._process] > min(self._counts)

    def close(self) -> None:
        """Close the sockets in this process, and remove unix sockets from the file system."""
        for address, sockets in self._sockets.items():
            for bound in sockets:
                bound.close()
            if path := _unix_path(address):
                Path(path).unlink(missing_ok=True)


class Listener:
    """A listening address. It is bound on creation and accepts connections after `start`."""

    def __init__(self, address: str, context: ssl.SSLContext | None, shared: SharedSockets | None = None) -> None:
        """Bind "host:port" or "unix:/path", or use the sockets of that address in `shared`.

        With a `context` the port speaks TLS.

        Raises:
            BindError: the address cannot be bound.
        """
        self._context = context
        self._is_started = False
        self._opening: set[asyncio.Task[None]] = set()
        self._path = ""
        self._shared = shared if shared is not None and shared.of(address) else None
        path = _unix_path(address)
        if self._shared is not None:
            self._sockets = self._shared.of(address)
        elif path:
            self._path = path
            self._sockets = [_bind_unix(address, path)]
        else:
            self._sockets = _bind(address)
        self.port = 0 if path else int(self._sockets[0].getsockname()[1])

    def start(
        self, make: Callable[[], ServerConnection], limiter: ConnectionLimiter, other: OtherProtocol | None = None
    ) -> None:
        """Accept connections within the limits of `limiter`. `make` creates the protocol of a new one."""
        self._make, self._limiter = make, limiter
        self._other = other
        for bound in self._sockets:
            bound.setblocking(False)
            asyncio.get_running_loop().add_reader(bound, self._accept, bound)
        self._is_started = True

    def _accept(self, bound: socket.socket) -> None:
        for _ in range(ACCEPTED_AT_ONCE):
            if self._shared is not None and self._shared.is_ahead():
                loop = asyncio.get_running_loop()
                loop.remove_reader(bound)
                loop.call_later(HAND_OVER_S, self._accept_left, bound)
                return
            if not self._accept_one(bound):
                return

    def _accept_left(self, bound: socket.socket) -> None:
        """Accept a connection that no other process has accepted, because they are busy or hang."""
        self._resume(bound)
        if bound.fileno() >= 0:
            self._accept_one(bound)

    def _accept_one(self, bound: socket.socket) -> bool:
        """Accept a connection; return False if none is waiting."""
        try:
            accepted, address = bound.accept()
        except (BlockingIOError, InterruptedError, ConnectionAbortedError):
            return False
        except OSError as error:
            # Out of file descriptors or memory. Clients wait in the kernel's accept queue meanwhile.
            log.error("cannot accept connections, retrying in %g s: %s", ACCEPT_AGAIN_S, error)
            loop = asyncio.get_running_loop()
            loop.remove_reader(bound)
            loop.call_later(ACCEPT_AGAIN_S, self._resume, bound)
            return False
        accepted.setblocking(False)
        if self._shared is not None:
            self._shared.add(accepted)
        task = asyncio.create_task(self._serve(accepted, str(address[0]) if address else "unix"))
        self._opening.add(task)
        task.add_done_callback(self._opening.discard)
        return True

    def _resume(self, bound: socket.socket) -> None:
        if bound.fileno() >= 0:
            asyncio.get_running_loop().add_reader(bound, self._accept, bound)

    async def _serve(self, accepted: socket.socket, address: str) -> None:
        """Complete the TLS handshake. The connection's protocol does the rest."""
        connection = self._make()
        task = asyncio.current_task()

        def close() -> None:
            if connection.transport is not None:
                connection.transport.abort()
            elif task is not None:
                task.cancel()

        def forget() -> None:
            self._limiter.remove(entry)
            if self._shared is not None:
                self._shared.remove(accepted)

        entry = self._limiter.add(address, close)
        connection.on_identity = functools.partial(self._limiter.identify, entry)
        connection.on_lost = forget
        try:
            if self._other is not None and await self._other(accepted):
                forget()
                accepted.close()
                return
            await asyncio.get_running_loop().connect_accepted_socket(
                lambda: connection,
                accepted,
                ssl=self._context,
                ssl_handshake_timeout=HANDSHAKE_S if self._context is not None else None,
            )
        except (OSError, asyncio.CancelledError):
            # The handshake failed, the client disconnected, or the connection was closed at a limit.
            forget()
            accepted.close()

    def close(self) -> None:
        """Stop listening."""
        for bound in self._sockets:
            if self._is_started:
                asyncio.get_running_loop().remove_reader(bound)
            bound.close()
        for task in self._opening:
            task.cancel()
        if self._path and self._is_started:
            Path(self._path).unlink(missing_ok=True)
        self._is_started = False


def _unix_path(address: str) -> str:
    """Return the path of "unix:/path"; empty for other addresses."""
    return address.removeprefix("unix:").removeprefix("//") if address.startswith("unix:") else ""


def _bind(address: str) -> list[socket.socket]:
    host, _, port = address.rpartition(":")
    host = host.removeprefix("[").removesuffix("]")
    try:
        number = int(port)
        if not 0 <= number <= 0xFFFF:
            raise BindError(address)
        found = socket.getaddrinfo(host or "::", number, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
    except (ValueError, OSError):
        raise BindError(address) from None
    bound: list[socket.socket] = []
    for family, _, _, _, name in dict.fromkeys(found):
        # asyncio sets TCP_NODELAY only on sockets created with IPPROTO_TCP.
        listening = socket.socket(family, socket.SOCK_STREAM, socket.IPPROTO_TCP)
        try:
            listening.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            if family == socket.AF_INET6:
                # "[::]" includes IPv4; other IPv6 addresses do not.
                listening.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, name[0] != "::")
            # With port 0, use the first address' port for all addresses of the host.
            chosen = bound[0].getsockname()[1] if bound and not number else name[1]
            listening.bind((name[0], chosen, *name[2:]))
            listening.listen(BACKLOG)
        except OSError as error:
            listening.close()
            if error.errno in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT) and len(found) > 1:
                continue
            for other in bound:
                other.close()
            raise BindError(address) from None
        bound.append(listening)
    if not bound:
        raise BindError(address)
    return bound


def _bind_unix(address: str, path: str) -> socket.socket:
    listening = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        if Path(path).is_socket():
            if _is_served(path):
                raise BindError(address)
            # Stale socket of a killed server.
            Path(path).unlink(missing_ok=True)
        listening.bind(path)
        listening.listen(BACKLOG)
    except OSError:
        listening.close()
        raise BindError(address) from None
    except BindError:
        listening.close()
        raise
    return listening


def _is_served(path: str) -> bool:
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as probe:
        try:
            probe.connect(path)
        except OSError:
            return False
        return True
