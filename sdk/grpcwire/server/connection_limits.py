"""Limits of the number of connections: in total, by address and by client."""

from __future__ import annotations

import logging
from collections.abc import Callable

log = logging.getLogger(__name__)

# Limit in total, and the share of the process' file descriptors that connections may use.
CONNECTIONS_MAX = 10_000
DESCRIPTORS, DESCRIPTORS_SHARE = 16_384, 0.75
# Limits for each address: connections in the TLS handshake, which all clients start at once when a server restarts;
# connections without credentials; and connections of one authenticated client.
CONNECTING_MAX = 2_000
ANONYMOUS_MAX = 128
CLIENT_MAX = 250


class ConnectionEntry:
    """A connection: its client, and a function that closes it."""

    __slots__ = ("address", "client", "close")

    def __init__(self, address: str, close: Callable[[], None]) -> None:
        self.address = address
        self.client = f"connecting from {address}"
        self.close = close


class ConnectionLimiter:
    """The connections of a server by client.

    At a limit, the client with the most connections loses its oldest, and the new one is accepted. So no client can
    lock others out by opening many, not even authenticated ones behind the same address.
    """

    def __init__(self, limit: int) -> None:
        """Allow `limit` connections in total."""
        self._limit = limit
        self._count = 0
        self._warned: set[str] = set()
        # In order of arrival.
        self._entries: dict[str, dict[ConnectionEntry, None]] = {}

    def __len__(self) -> int:
        return self._count

    def add(self, address: str, close: Callable[[], None]) -> ConnectionEntry:
        """Add a connection whose client is still unknown."""
        entry = ConnectionEntry(address, close)
        self._put(entry, CONNECTING_MAX)
        if self._count > self._limit:
            most = max(self._entries, key=lambda client: len(self._entries[client]))
            self._end_oldest(most if len(self._entries[most]) > 1 else entry.client)
        return entry

    def identify(self, entry: ConnectionEntry, name: str) -> None:
        """Record the client's name. An empty name means that the connection is open, but not authenticated."""
        client = f"{name or 'anonymous'} at {entry.address}"
        if entry.client != client and self.remove(entry):
            entry.client = client
            self._put(entry, CLIENT_MAX if name else ANONYMOUS_MAX)

    def _put(self, entry: ConnectionEntry, limit: int) -> None:
        entries = self._entries.setdefault(entry.client, {})
        entries[entry] = None
        self._count += 1
        if len(entries) > limit:
            self._end_oldest(entry.client)

    def _end_oldest(self, client: str) -> None:
        oldest = next(iter(self._entries[client]))
        if client not in self._warned:
            self._warned.add(client)
            log.warning("too many connections (%d), closing the oldest of client %s", self._count, client)
        self.remove(oldest)
        oldest.close()

    def remove(self, entry: ConnectionEntry) -> bool:
        """Remove a connection. False if it was removed before."""
        entries = self._entries.get(entry.client, {})
        if entry not in entries:
            return False
        del entries[entry]
        self._count -= 1
        if not entries:
            del self._entries[entry.client]
            self._warned.discard(entry.client)
        return True


def max_connections() -> int:
    """Return how many connections this process can have without running out of file descriptors.

    Raises the soft limit of the process if that is necessary and allowed.
    """
    # Windows has no such module, and its clients import this one.
    import resource

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY:
        return CONNECTIONS_MAX
    wanted = DESCRIPTORS if hard == resource.RLIM_INFINITY else min(DESCRIPTORS, hard)
    if soft < wanted:
        resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
    return min(CONNECTIONS_MAX, int(max(soft, wanted) * DESCRIPTORS_SHARE))
