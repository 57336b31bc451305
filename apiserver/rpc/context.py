"""The context of a call, as grpcwire and the wrapper around grpcio's server both provide it."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Protocol

import grpc

from apiserver.authn.access import AuthenticatedCall
from apiserver.authn.user import User


class HandlerContext(AuthenticatedCall, Protocol):
    """The methods of `grpc.aio.ServicerContext` that handlers use, and two additions.

    Attributes:
        caller: the user, if the transport has authenticated the call before reading its request.
    """

    caller: User | None

    def end_with_status(self, status: grpc.Status) -> None:
        """End the call from another task, and cancel its handler."""

    def peer(self) -> str:
        """Return the client's address."""

    def add_done_callback(self, callback: Callable[[object], None]) -> None:
        """Call back when the call has ended."""

    def set_trailing_metadata(self, trailing_metadata: Iterable[tuple[str, str | bytes]]) -> None:
        """Set the metadata that is sent with the status."""

    async def abort(self, code: grpc.StatusCode, details: str) -> None:
        """End the call with an error, by raising `AbortError`."""

    async def abort_with_status(self, status: grpc.Status) -> None:
        """Like `abort`, with trailing metadata."""
