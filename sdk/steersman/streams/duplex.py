"""A bidirectional streaming call that raises the SDK's errors."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import grpc

from steersman import errors

if TYPE_CHECKING:
    from google.protobuf.message import Message


class Duplex:
    """A bidirectional call: opened, written to, read from, closed."""

    def __init__(self, open_call: Callable[[], Any], start: Any) -> None:
        """Create a call that has not started.

        Args:
            open_call: starts the call.
            start: first request; later ones have the same class.
        """
        self._open_call = open_call
        self._call: Any = None
        self.start = start
        self.request: type[Any] = type(start)

    async def open(self) -> None:
        """Start the call and send the first request.

        Raises:
            ApiError: the call failed.
        """
        self._call = self._open_call()
        await self.send(self.start)

    async def send(self, request: Message) -> None:
        """Send a request; wait for flow control.

        Raises:
            ApiError: the call failed.
            BrokenPipeError: the call has ended.
        """
        try:
            await self._call.write(request)
        except grpc.aio.AioRpcError as error:
            raise errors.from_rpc(error) from None
        except asyncio.InvalidStateError:
            raise BrokenPipeError("the other side has ended") from None

    async def read(self) -> Any | None:
        """Return the next response; None at the end.

        Raises:
            ApiError: the call failed.
        """
        try:
            answer = await self._call.read()
        except grpc.aio.AioRpcError as error:
            raise errors.from_rpc(error) from None
        return None if answer is grpc.aio.EOF else answer

    def close(self) -> None:
        """Cancel the call if it still runs."""
        if self._call is not None:
            self._call.cancel()
