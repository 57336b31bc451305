"""One request for a resource: its parameters, its body, and its calls to the apiserver."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Any, Generic, TypeVar

import grpc
from aiohttp import web
from google.protobuf.message import Message
from steersman import errors
from steersman.meta.v1.requests_pb2 import WriteOptions
from steersman.streams.duplex import Duplex

from addons.kube_api.callers import Caller
from addons.kube_api.encoding import bodies
from addons.kube_api.encoding.representation import ObjectType, Representation
from addons.kube_api.encoding.status import BadRequest, Failure, InvalidOption, Status
from addons.kube_api.rest.paths import Target

# As in Kubernetes: twice the largest object.
BODY_BYTES_MAX = 3 * 1024 * 1024
# From the first byte of a body to the last byte of the response, for all but streams.
REQUEST_TIMEOUT_S = 90.0
CALL_TIMEOUT_S = 60.0
# The apiserver refuses a stream at once, and says nothing when it accepts one. Later errors are sent in the stream.
REFUSAL_S = 0.1
WARNINGS_MAX, WARNING_CHARACTERS_MAX, MANAGER_CHARACTERS_MAX = 32, 256, 128

M = TypeVar("M", bound=Message)
T = TypeVar("T")


class Responses(Generic[T]):
    """The responses of a stream, whose refusal is known before the HTTP response begins."""

    def __init__(self, read: Callable[[], Awaitable[T | None]]) -> None:
        self._read = read
        self._first: asyncio.Future[T | None] | None = None

    async def check(self, *, is_patient: bool = False) -> None:
        """Raise the ApiError with which the apiserver refuses the stream; if patient, wait for its first response."""
        self._first = asyncio.ensure_future(self._read())
        await asyncio.wait([self._first], timeout=None if is_patient else REFUSAL_S)
        if self._first.done():
            self._first.result()

    async def next(self) -> T | None:
        """Return the next response; None at the end. Raises ApiError."""
        first, self._first = self._first, None
        return await (first if first is not None else self._read())

    def close(self) -> None:
        """Stop reading."""
        if self._first is not None and not self._first.cancel() and not self._first.cancelled():
            # Its error no longer matters.
            self._first.exception()


@contextmanager
def server_stream(caller: Caller, path: str, request: Message) -> Iterator[Responses[bytes]]:
    """Call an rpc that streams; yield its encoded responses."""
    method = caller.session.channel.unary_stream(path)
    call = method(request.SerializeToString(), metadata=caller.metadata)

    async def read() -> bytes | None:
        try:
            response = await call.read()
        except grpc.aio.AioRpcError as error:
            raise errors.from_rpc(error) from None
        return response if isinstance(response, bytes) else None

    responses = Responses(read)
    try:
        yield responses
    finally:
        responses.close()
        call.cancel()


async def read_body(request: web.BaseRequest) -> bytes:
    """Return the body of a request. Raises Failure if it is too large."""
    too_large = Failure(413, "RequestEntityTooLarge", f"the body has more than {BODY_BYTES_MAX} bytes")
    if not request.can_read_body:
        return b""
    if (request.content_length or 0) > BODY_BYTES_MAX:
        raise too_large
    if request.headers.get("Expect", "").lower() == "100-continue":
        await request.writer.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        request.writer.output_size = 0
    body = bytearray()
    async for chunk in request.content.iter_any():
        body += chunk
        if len(body) > BODY_BYTES_MAX:
            raise too_large
    return bytes(body)


class Call:
    """A request for a resource.

    Attributes:
        request: the HTTP request.
        target: its subject.
        caller: its sender.
        kind: the names of the target's resource.
        query: its parameters.
        body: its body, once it is read.
        trailers: the trailers of its calls.
    """

    def __init__(self, request: web.BaseRequest, target: Target, caller: Caller) -> None:
        self.request = request
        self.target = target
        self.kind = target.resource.kind
        self.query = request.query
        self.body = b""
        self.trailers: dict[str, str | bytes] = {}
        self.caller = caller
        self._warnings: list[str] = []

    # --- the request ------------------------------------------------------------------------------------------------

    def flag(self, name: str) -> bool:
        """Return a boolean parameter."""
        return self.query.get(name, "false").lower() not in ("false", "0")

    def number(self, name: str) -> int | None:
        """Return a numeric parameter; None if it is absent. Raises BadRequest."""
        text = self.query.get(name, "")
        if text and not (text.isascii() and text.removeprefix("-").isdecimal() and len(text) < 19):
            raise BadRequest(f"the parameter {name} must be a whole number, not {text!r}")
        return int(text) if text else None

    @property
    def dry_run(self) -> list[str]:
        """The values of `dryRun`. Raises Failure, so that a misspelt one does not write."""
        values = self.query.getall("dryRun", [])
        if any(value != "All" for value in values):
            raise InvalidOption("dryRun", f"{values} is not one of All")
        return values

    def write_options(self) -> WriteOptions:
        """Return the options of a write. Raises Failure."""
        validation = self.query.get("fieldValidation") or "Warn"
        if validation not in ("Ignore", "Warn", "Strict"):
            raise InvalidOption("fieldValidation", f"{validation!r} is not one of Ignore, Warn, Strict")
        program = "".join(filter(str.isprintable, self.request.headers.get("User-Agent", "").partition("/")[0]))
        return WriteOptions(
            field_manager=self.query.get("fieldManager") or program[:MANAGER_CHARACTERS_MAX],
            dry_run=bool(self.dry_run),
            force=self.flag("force"),
            field_validation=validation.upper(),
            allow_missing=True,
            require_version=True,
        )

    def decode(self, message: type[M], kind: str = "") -> M:
        """Return the body as a message, whose name is its kind by default. Raises Failure."""
        handlers: dict[str, Callable[[str], None] | None] = {"Strict": None, "Ignore": lambda _: None}
        warn = handlers.get(self.query.get("fieldValidation", ""), self._warnings.append)
        return bodies.decode(message, kind or message.DESCRIPTOR.name, self.body, self.request.content_type, warn)

    def decode_object(self, message: type[M], kind: str = "") -> M:
        """Return the body as an object with the name and namespace of the path. Raises Failure."""
        obj: Any = self.decode(message, kind)
        metadata, target = obj.metadata, self.target
        if target.name and metadata.name not in ("", target.name):
            raise BadRequest(f"the object has the name {metadata.name!r}, but the path has {target.name!r}")
        if target.namespace and metadata.namespace not in ("", target.namespace):
            raise BadRequest(
                f"the object has the namespace {metadata.namespace!r}, but the path has {target.namespace!r}"
            )
        metadata.name, metadata.namespace = target.name or metadata.name, target.namespace
        if metadata.resource_version == "0":
            metadata.ClearField("resource_version")
        decoded: M = obj
        return decoded

    def representation(self, objects: ObjectType | None = None) -> Representation:
        """Return the form of the response, by default for the resource's own objects. Raises Failure."""
        accept = ",".join(self.request.headers.getall("Accept", ()))
        return Representation.negotiate(
            objects or self.target.resource.objects, accept, self.query.get("includeObject", "")
        )

    # --- the apiserver ----------------------------------------------------------------------------------------------

    async def rpc(self, name: str, request: Message | bytes, service: str = "") -> bytes:
        """Call an rpc, by default of the resource's service; return the encoded response. Raises ApiError."""
        method = self.caller.session.channel.unary_unary(f"/{service or self.kind.service}/{name}")
        data = request if isinstance(request, bytes) else request.SerializeToString()
        call = method(data, metadata=self.caller.metadata, timeout=CALL_TIMEOUT_S)
        try:
            response: bytes = await call
        except grpc.aio.AioRpcError as error:
            raise errors.from_rpc(error) from None
        for key, value in await call.trailing_metadata():
            self.trailers[key] = value
            if key == errors.WARNING_KEY:
                self._warnings.append(value.decode(errors="replace") if isinstance(value, bytes) else value)
        return response

    def server_stream(self, name: str, request: Message) -> AbstractContextManager[Responses[bytes]]:
        """Call an rpc of the resource's service that streams."""
        return server_stream(self.caller, f"/{self.kind.service}/{name}", request)

    def pod_stream(self, name: str, start: Message, response: type[Message]) -> Duplex:
        """Return a bidirectional call of the pods' service, which has not started."""
        method = self.caller.session.channel.stream_stream(
            f"/steersman.core.v1.Pods/{name}", type(start).SerializeToString, response.FromString
        )
        return Duplex(lambda: method(metadata=self.caller.metadata), start)

    # --- the response -----------------------------------------------------------------------------------------------

    def respond(self, form: Representation, content: bytes | Status, code: int = 200) -> web.Response:
        """Return the response with an encoded object or a Status."""
        if isinstance(content, Status):
            return self.respond_with(form.media_type, form.of_status(content), content.code)
        return self.respond_with(form.media_type, form.of_object(content), code)

    def respond_with(self, media_type: str, body: bytes, code: int = 200) -> web.Response:
        """Return a response with the warnings so far."""
        response = web.Response(body=body, status=code, headers={"Content-Type": media_type})
        for warning in self._warnings[:WARNINGS_MAX]:
            text = "".join(each if each.isascii() and each.isprintable() else "?" for each in warning)
            response.headers.add("Warning", f"299 - {json.dumps(text[:WARNING_CHARACTERS_MAX])}")
        return response
