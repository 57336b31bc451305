"""Asks the node's netproxy for the guarantees of the pod network that it cannot keep."""

from __future__ import annotations

import asyncio

from steersman.server.flags import split_host_port

TIMEOUT_S = 1.0
BYTES_MAX = 8192


class ProxyProblems:
    """The page /problems of netproxy."""

    def __init__(self, address: str) -> None:
        """Ask at "host:port"; empty: never."""
        self._address = address
        self._last = ""

    async def read(self) -> str:
        """Return the problems; empty if there are none. While netproxy does not answer, its last answer stands."""
        if self._address:
            try:
                async with asyncio.timeout(TIMEOUT_S):
                    head, _, body = (await self._get()).partition(b"\r\n\r\n")
            except (OSError, TimeoutError):
                return self._last
            if head.split()[1:2] == [b"200"]:
                self._last = "; ".join(body.decode(errors="replace").strip().splitlines())
        return self._last

    async def _get(self) -> bytes:
        reader, writer = await asyncio.open_connection(*split_host_port(self._address))
        try:
            writer.write(b"GET /problems HTTP/1.0\r\n\r\n")
            return await reader.readexactly(BYTES_MAX)
        except asyncio.IncompleteReadError as end:
            return end.partial
        finally:
            writer.close()
