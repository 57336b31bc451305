"""One TCP connection to a port of a pod, through the apiserver."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress

from steersman import errors
from steersman.core.v1 import PodPortForwardRequest, PodPortForwardResponse, PodPortForwardStart

from addons.kube_api.rest.call import Call

DATA_BYTES_MAX = 256 * 1024


class PodPort:
    """The connection. Its owner closes it."""

    def __init__(self, call: Call, pod: str, port: int) -> None:
        start = PodPortForwardStart(namespace=call.target.namespace, name=pod, port=port)
        self._remote = call.pod_stream("PortForward", PodPortForwardRequest(start=start), PodPortForwardResponse)

    async def connect(self) -> None:
        """Wait until the port has accepted the connection. Raises ApiError."""
        await self._remote.open()
        await self._remote.read()

    async def send(self, data: bytes) -> None:
        """Send data, or without any the end of it. If the connection has ended, `pass_output` says why."""
        with suppress(BrokenPipeError, errors.ApiError):
            if not data:
                await self._remote.send(PodPortForwardRequest(eof=True))
            for start in range(0, len(data), DATA_BYTES_MAX):
                await self._remote.send(PodPortForwardRequest(data=data[start : start + DATA_BYTES_MAX]))

    async def pass_output(self, write: Callable[[bytes], Awaitable[None]]) -> None:
        """Pass on what the port sends, until it closes. Raises ApiError, and the errors of `write`."""
        while (message := await self._remote.read()) is not None:
            if message.data:
                await write(message.data)

    async def relay(self, read: Callable[[], Awaitable[bytes]], write: Callable[[bytes], Awaitable[None]]) -> None:
        """Copy in both directions until the port closes. Raises as `pass_output`."""

        async def pass_input() -> None:
            with suppress(ConnectionError):
                while data := await read():
                    await self.send(data)
            await self.send(b"")

        sending = asyncio.create_task(pass_input())
        try:
            await self.pass_output(write)
        finally:
            sending.cancel()
            await asyncio.gather(sending, return_exceptions=True)

    def close(self) -> None:
        """End the connection."""
        self._remote.close()
