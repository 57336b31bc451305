"""A server with one method of every shape, and channels of both transports to it."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable
from typing import Any

import grpc
import pytest
from grpcwire.client.channel import Channel, ChannelOptions
from steersman._base import transport
from steersman.server.grpc_server import GrpcServer

SERVICE = "example.Echo"


class Echo:
    """The service. Counts its running calls."""

    def __init__(self) -> None:
        self.running = 0
        self.cancelled = 0
        self.written = 0
        self.summed = 0
        self.gate = asyncio.Event()

    @contextlib.contextmanager
    def _counted(self) -> Any:
        self.running += 1
        try:
            yield
        except asyncio.CancelledError:
            self.cancelled += 1
            raise
        finally:
            self.running -= 1

    async def one(self, request: bytes, context: Any) -> bytes:
        return request

    async def wait(self, request: bytes, context: Any) -> bytes:
        with self._counted():
            await self.gate.wait()
        return request

    async def refuse(self, request: bytes, context: Any) -> bytes:
        await context.abort(grpc.StatusCode.NOT_FOUND, request.decode(), (("reason-bin", b"\x00\xff"), ("why", "so")))

    async def fail(self, request: bytes, context: Any) -> bytes:
        raise RuntimeError("a secret of the server")

    async def tell(self, request: bytes, context: Any) -> bytes:
        await context.send_initial_metadata((("begun", "yes"),))
        context.set_trailing_metadata((("left", repr(context.time_remaining() < 3600)),))
        return repr(sorted(map(tuple, context.invocation_metadata()))).encode()

    async def many(self, request: bytes, context: Any) -> AsyncIterator[bytes]:
        """Respond with `count` messages of `size` bytes."""
        count, size = map(int, request.split())
        with self._counted():
            for _ in range(count):
                yield b"x" * size
                self.written += 1

    async def sum(self, requests: AsyncIterator[bytes], context: Any) -> bytes:
        total = 0
        with self._counted():
            async for request in requests:
                total += len(request)
                await self.gate.wait()
            self.summed += 1
        return str(total).encode()

    async def spoil(self, request: bytes, context: Any) -> bytes:
        context.set_trailing_metadata((("why", "\N{SNOWMAN}"),))
        return request

    async def both(self, requests: AsyncIterator[bytes], context: Any) -> None:
        with self._counted():
            async for request in requests:
                await context.write(request)

    def handler(self) -> grpc.GenericRpcHandler:
        unary, answers = grpc.unary_unary_rpc_method_handler, grpc.unary_stream_rpc_method_handler
        return grpc.method_handlers_generic_handler(
            SERVICE,
            {
                "One": unary(self.one),
                "Wait": unary(self.wait),
                "Refuse": unary(self.refuse),
                "Fail": unary(self.fail),
                "Tell": unary(self.tell),
                "Spoil": unary(self.spoil),
                "Many": answers(self.many),
                "Sum": grpc.stream_unary_rpc_method_handler(self.sum),
                "Both": grpc.stream_stream_rpc_method_handler(self.both),
            },
        )


class Served:
    """A running server and a channel to it."""

    def __init__(self, server: GrpcServer, echo: Echo, port: int, channel: grpc.aio.Channel) -> None:
        self.server = server
        self.echo = echo
        self.port = port
        self.channel = channel

    def __getattr__(self, name: str) -> Callable[..., Any]:
        shapes = {
            "Many": self.channel.unary_stream,
            "Sum": self.channel.stream_unary,
            "Both": self.channel.stream_stream,
        }
        return shapes.get(name, self.channel.unary_unary)(f"/{SERVICE}/{name}")


def grpcio_channel(address: str) -> grpc.aio.Channel:
    """Return a channel of stock grpcio."""
    options = [("grpc.use_local_subchannel_pool", 1), ("grpc.max_receive_message_length", -1)]
    return grpc.aio.insecure_channel(address, options=options)


def grpcwire_channel(address: str) -> Channel:
    """Return a channel of grpcwire."""
    return Channel(address, ChannelOptions())


@pytest.fixture
def open_channel(request: pytest.FixtureRequest) -> Callable[[str], Any]:
    """The client that a test uses. Modules that test both parametrize it."""
    return getattr(request, "param", grpcio_channel)


@pytest.fixture
def server_transport(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    """The transport of the server. Modules that test both parametrize it."""
    name: str = getattr(request, "param", transport.GRPCWIRE)
    monkeypatch.setenv(transport.VARIABLE, name)
    return name


@pytest.fixture
async def served(open_channel: Callable[[str], Any], server_transport: str) -> AsyncIterator[Served]:
    echo = Echo()
    server = GrpcServer([echo.handler()], services=[], message_bytes_max=4 * 1024 * 1024)
    port = server.listen("127.0.0.1:0", None)
    await server.start()
    async with open_channel(f"127.0.0.1:{port}") as channel:
        try:
            yield Served(server, echo, port, channel)
        finally:
            echo.gate.set()
            await server.stop(0.1)
