"""Extensions of grpcio's handler contract that Steersman's services use, on both transports."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import grpc
import pytest
from grpcwire.client.channel import Channel, ChannelOptions
from grpcwire.server.method import AuthenticatedHandler, Batch
from steersman._base import transport
from steersman.server.grpc_server import GrpcServer

from tests.support.eventually import eventually

SERVICE = "example.Extensions"


async def _batches(_request: bytes, _context: Any) -> AsyncIterator[Any]:
    yield Batch([b"1", b"2"])
    yield b"3"


async def _written(_request: bytes, context: Any) -> None:
    await context.write_all([b"1", b"2", b"3"])


async def _named(_request: bytes, context: Any) -> bytes:
    return repr(context.caller).encode()


class _Open:
    """A stream that another task ends."""

    def __init__(self) -> None:
        self.context: Any = None

    async def serve(self, _request: bytes, context: Any) -> None:
        self.context = context
        await asyncio.Event().wait()


@pytest.fixture
def opened() -> _Open:
    return _Open()


@pytest.fixture(params=[transport.GRPCWIRE, transport.GRPCIO])
async def channel(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, opened: _Open
) -> AsyncIterator[Channel]:
    monkeypatch.setenv(transport.VARIABLE, request.param)
    unary, streamed = grpc.unary_unary_rpc_method_handler, grpc.unary_stream_rpc_method_handler

    async def authenticate(_context: Any) -> str:
        return "somebody"

    methods = {
        "Batches": streamed(_batches),
        "Written": streamed(_written),
        "Named": unary(AuthenticatedHandler(authenticate, _named)),
        "Open": streamed(opened.serve),
    }
    server = GrpcServer([grpc.method_handlers_generic_handler(SERVICE, methods)], services=[])
    port = server.listen("127.0.0.1:0", None)
    await server.start()
    try:
        async with transport.open_channel(f"127.0.0.1:{port}", ChannelOptions()) as made:
            yield made
    finally:
        await server.stop(0.1)


@pytest.mark.parametrize("method", ["Batches", "Written"])
async def test_responses_sent_together_arrive_one_by_one(channel: Channel, method: str) -> None:
    assert [response async for response in channel.unary_stream(f"/{SERVICE}/{method}")(b"")] == [b"1", b"2", b"3"]


async def test_the_caller_of_a_handler_is_unknown_until_it_is_authenticated(channel: Channel) -> None:
    assert await channel.unary_unary(f"/{SERVICE}/Named")(b"") == b"None"


async def test_another_task_ends_a_stream_with_a_status(channel: Channel, opened: _Open) -> None:
    call = channel.unary_stream(f"/{SERVICE}/Open")(b"")
    reading = asyncio.ensure_future(call.read())
    await eventually(lambda: opened.context is not None)
    opened.context.end_with_status(_Status())
    with pytest.raises(grpc.aio.AioRpcError, match="no longer allowed") as caught:
        await reading
    assert caught.value.code() is grpc.StatusCode.PERMISSION_DENIED


class _Status(grpc.Status):
    code = grpc.StatusCode.PERMISSION_DENIED
    details = "no longer allowed"
    trailing_metadata = None


def test_an_unknown_transport_is_refused_by_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(transport.VARIABLE, "carrier-pigeon")
    with pytest.raises(transport.UnknownTransportError, match="STEER_TRANSPORT=carrier-pigeon: must be grpcwire or"):
        GrpcServer([], services=[])
