"""A method of a service: its handler function and its serializers."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from typing import Any

from google.protobuf.message import DecodeError


class Batch(list[Any]):
    """Several responses that a generator yields as one item. Sending them together costs less than one by one.

    This extends grpcio's contract for handlers. `ServerCall.write_all` does the same for handlers that call `write`.
    """


class UndecodableRequest(Exception):
    """The request cannot be deserialized."""


@dataclass(frozen=True, slots=True)
class AuthenticatedHandler:
    """A handler with a separate authentication step, which runs before the request body is read.

    Attributes:
        authenticate: returns the caller's name and may set `context.caller`. Aborts calls with invalid credentials. Not
            called on connections with a client certificate.
        serve: the handler function.
    """

    authenticate: Callable[[Any], Awaitable[str]]
    serve: Callable[[Any, Any], Any]

    def __call__(self, request: Any, context: Any) -> Any:
        """Serve a call."""
        return self.serve(request, context)


class ServerMethod:
    """A method of a service."""

    __slots__ = (
        "_deserialize",
        "_serialize",
        "authenticate",
        "behaviour",
        "path",
        "request_streaming",
        "response_streaming",
    )

    def __init__(self, path: str, handler: Any) -> None:
        """Wrap a handler of grpcio. For streamed responses its function may be an async generator."""
        self.path = path
        self.request_streaming = bool(handler.request_streaming)
        self.response_streaming = bool(handler.response_streaming)
        self._deserialize: Callable[[bytes], Any] | None = handler.request_deserializer
        self._serialize: Callable[[Any], bytes] | None = handler.response_serializer
        behaviours = (handler.unary_unary, handler.unary_stream, handler.stream_unary, handler.stream_stream)
        behaviour = next(behaviour for behaviour in behaviours if behaviour is not None)
        self.authenticate: Callable[[Any], Awaitable[str]] | None = None
        if isinstance(behaviour, AuthenticatedHandler):
            self.authenticate, behaviour = behaviour.authenticate, behaviour.serve
        self.behaviour: Callable[..., Any] = behaviour

    def decode(self, raw: bytes) -> Any:
        """Deserialize a request. Raises UndecodableRequest."""
        if self._deserialize is None:
            return raw
        try:
            return self._deserialize(raw)
        except (DecodeError, ValueError) as error:
            raise UndecodableRequest from error

    def encode(self, response: Any) -> bytes:
        """Serialize a response."""
        if self._serialize is None:
            return response  # type: ignore[no-any-return]
        return self._serialize(response)

    def encode_all(self, responses: Iterable[Any]) -> Iterable[bytes]:
        """Serialize several responses."""
        return responses if self._serialize is None else map(self._serialize, responses)
