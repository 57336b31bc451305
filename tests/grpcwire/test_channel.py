"""Channels to a server that is unavailable, restarts, shuts down, is at its limit, or misbehaves."""

from __future__ import annotations

import asyncio
import contextlib
import gc
import socket
import ssl
import threading
from asyncio.sslproto import SSLProtocol
from collections.abc import AsyncIterator, Callable
from datetime import UTC, datetime
from pathlib import Path

import grpc
import hpack
import pytest
from grpcwire.client import channel as channels
from grpcwire.client.channel import Channel, ChannelOptions
from grpcwire.client.client_call import write_timeout
from grpcwire.http2 import connection, frames
from grpcwire.http2.frames import ErrorCode, frame
from grpcwire.http2.headers import read_timeout
from grpcwire.server.server_connection import ServerConnection
from steersman.server.grpc_server import GrpcServer
from steersman.server.pki import Authority, write_identity
from steersman.server.tls import TLSFiles, client_context

from tests.store.process import free_port
from tests.support.echo_server import SERVICE, Echo, Served, grpcwire_channel
from tests.support.eventually import eventually

ONE = f"/{SERVICE}/One"
END_HEADERS, END_STREAM = frames.FLAG_END_HEADERS, frames.FLAG_END_STREAM

pytestmark = pytest.mark.parametrize("open_channel", [grpcwire_channel], ids=["own"], indirect=True)


@pytest.fixture(autouse=True)
def _either(open_channel: object) -> None:
    """Run every test of this module with each parameter."""


async def serve(port: int) -> GrpcServer:
    server = GrpcServer([Echo().handler()], services=[])
    server.listen(f"127.0.0.1:{port}", None)
    await server.start()
    return server


async def test_a_server_that_is_away_is_named_with_the_reason() -> None:
    port = free_port()
    async with Channel(f"127.0.0.1:{port}", ChannelOptions()) as channel:
        for _ in range(3):
            with pytest.raises(grpc.aio.AioRpcError, match=f"127.0.0.1:{port}.*refused") as caught:
                await channel.unary_unary(ONE)(b"")
            assert caught.value.code() is grpc.StatusCode.UNAVAILABLE


async def test_a_call_with_wait_for_ready_waits_for_the_server() -> None:
    port = free_port()
    async with Channel(f"127.0.0.1:{port}", ChannelOptions()) as channel:
        calls = [channel.unary_unary(ONE)(b"x", wait_for_ready=True, timeout=20) for _ in range(3)]
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await channel.unary_unary(ONE)(b"x", wait_for_ready=True, timeout=0.05)
        assert caught.value.code() is grpc.StatusCode.DEADLINE_EXCEEDED
        server = await serve(port)
        assert [await call for call in calls] == [b"x"] * 3
        await server.stop(0)


async def test_a_server_on_this_machine_is_found_without_backoff_when_it_starts() -> None:
    port = free_port()
    async with Channel(f"127.0.0.1:{port}", ChannelOptions(backoff_min_s=60, backoff_max_s=60)) as channel:
        waiting = channel.unary_unary(ONE)(b"x", wait_for_ready=True, timeout=20)
        with pytest.raises(grpc.aio.AioRpcError, match="refused"):
            await channel.unary_unary(ONE)(b"")
        server = await serve(port)
        assert await waiting == b"x"
        await server.stop(0)


async def test_a_server_that_was_replaced_is_found_again() -> None:
    port = free_port()
    async with Channel(f"127.0.0.1:{port}", ChannelOptions()) as channel:
        for _ in range(3):
            server = await serve(port)
            assert await channel.unary_unary(ONE)(b"x", wait_for_ready=True, timeout=20) == b"x"
            await server.stop(0)


async def test_of_several_servers_one_that_responds_is_used() -> None:
    ports = [free_port() for _ in range(3)]
    addresses = ",".join(f"127.0.0.1:{port}" for port in ports)
    async with Channel(addresses, ChannelOptions()) as channel:
        call = channel.unary_unary(ONE)
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await call(b"x")
        assert all(f":{port}: connection refused" in str(caught.value.details()) for port in ports)
        for turn in (1, 2, 0, 2):
            server = await serve(ports[turn])
            assert await call(b"x", wait_for_ready=True, timeout=20) == b"x"
            await server.stop(0)


async def test_calls_of_a_stopping_server_go_on_and_the_next_ones_do_not_disturb_it(served: Served) -> None:
    running = served.Wait(b"last")
    await eventually(lambda: served.echo.running == 1)
    stopping = asyncio.create_task(served.server.stop(10))
    with pytest.raises(grpc.aio.AioRpcError):
        await served.One(b"")
    served.echo.gate.set()
    assert await running == b"last"
    await stopping


async def test_a_closed_channel_ends_its_calls_and_makes_none(served: Served) -> None:
    waiting, talking = served.Wait(b""), served.Both()
    await eventually(lambda: served.echo.running == 2)
    await served.channel.close()
    with pytest.raises(asyncio.CancelledError):
        await waiting
    assert await talking.code() is grpc.StatusCode.CANCELLED
    with pytest.raises(grpc.aio.AioRpcError, match="the channel is closed"):
        await served.One(b"")
    await eventually(lambda: served.echo.running == 0)


async def test_cancelling_the_caller_cancels_the_call(served: Served) -> None:
    task = asyncio.ensure_future(asyncio.wait_for(served.Wait(b""), 0.05))
    with pytest.raises(TimeoutError):
        await task
    await eventually(lambda: served.echo.cancelled == 1)


@pytest.mark.parametrize("seconds", [1e-6, 0.0005, 0.0123, 0.1, 0.5, 1, 9.99, 10, 99.5, 3600, 1e7])
def test_an_encoded_timeout_is_never_shorter_than_the_given_one(seconds: float) -> None:
    encoded = write_timeout(seconds)
    assert seconds <= read_timeout(encoded) <= max(seconds * 1.12, 1e-6)
    assert len(encoded) <= 9


# --- a scripted server -----------------------------------------------------------------------------------------------

Script = Callable[["Hand"], "asyncio.Future[None] | object"]


class Hand:
    """A server that follows a script of the test."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer
        self.encoder = hpack.Encoder()

    def send(self, data: bytes) -> None:
        self.writer.write(data)

    async def next(self) -> tuple[int, int, int, bytes]:
        size, kind, flags, stream = frames.head(await self.reader.readexactly(9), 0)
        return kind, flags, stream, await self.reader.readexactly(size)

    async def request(self) -> int:
        """Wait for the next complete request and return its stream ID."""
        while True:
            kind, flags, stream, _ = await self.next()
            if kind in (frames.DATA, frames.HEADERS) and flags & END_STREAM:
                return stream

    def head(self, stream: int, fields: list[tuple[str, str]], *, last: bool = False) -> None:
        flags = END_HEADERS | (END_STREAM if last else 0)
        self.send(frame(frames.HEADERS, flags, stream, self.encoder.encode(fields)))

    def send_unary_response(self, stream: int, body: bytes = b"ok") -> None:
        self.head(stream, [(":status", "200"), ("content-type", "application/grpc")])
        self.send(frame(frames.DATA, 0, stream, b"\x00" + len(body).to_bytes(4, "big") + body))
        self.head(stream, [("grpc-status", "0")], last=True)


@pytest.fixture
async def by_hand() -> AsyncIterator[Callable[..., Channel]]:
    """Return a function that starts a server with a script for each connection, and opens a channel to it."""
    servers: list[asyncio.Server] = []
    channels: list[Channel] = []
    tasks: set[asyncio.Task[None]] = set()

    async def start(script: Callable[[Hand, int], object], *, settings: dict[int, int] | None = None) -> Channel:
        count = 0

        async def serve_one(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            nonlocal count
            count += 1
            hand = Hand(reader, writer)
            task = asyncio.current_task()
            assert task is not None
            tasks.add(task)
            try:
                await reader.readexactly(len(frames.PREFACE))
                hand.send(frames.settings(settings or {}))
                await script(hand, count)
            except (asyncio.IncompleteReadError, ConnectionError):
                pass
            finally:
                writer.close()

        server = await asyncio.start_server(serve_one, "127.0.0.1", 0)
        servers.append(server)
        channel = Channel(f"127.0.0.1:{server.sockets[0].getsockname()[1]}", ChannelOptions())
        channels.append(channel)
        return channel

    yield start
    for channel in channels:
        await channel.close()
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
    for server in servers:
        server.close()


def status(*fields: tuple[str, str]) -> Callable[[Hand, int], object]:
    async def script(hand: Hand, _count: int) -> None:
        hand.head(await hand.request(), list(fields), last=True)
        await hand.next()

    return script


async def _reset(hand: Hand, _count: int) -> None:
    hand.send(frames.reset(await hand.request(), ErrorCode.ENHANCE_YOUR_CALM))
    await hand.reader.read()


async def _hang_up(hand: Hand, _count: int) -> None:
    await hand.request()


async def _garbage(hand: Hand, _count: int) -> None:
    await hand.request()
    hand.send(b"\xff" * 100)
    await hand.reader.read()


async def _bad_block(hand: Hand, _count: int) -> None:
    hand.send(frame(frames.HEADERS, END_HEADERS, await hand.request(), b"\xff\xff\x7f"))
    await hand.reader.read()


async def _bad_message(hand: Hand, _count: int) -> None:
    stream = await hand.request()
    hand.head(stream, [(":status", "200")])
    hand.send(frame(frames.DATA, 0, stream, b"\x07\x00\x00\x00\x00"))
    await hand.reader.read()


async def _no_message(hand: Hand, _count: int) -> None:
    stream = await hand.request()
    hand.head(stream, [(":status", "200")])
    hand.head(stream, [("grpc-status", "0")], last=True)
    await hand.reader.read()


async def _html(hand: Hand, _count: int) -> None:
    stream = await hand.request()
    hand.head(stream, [(":status", "503"), ("content-type", "text/html")])
    hand.send(frame(frames.DATA, END_STREAM, stream, b"<html>"))
    await hand.reader.read()


@pytest.mark.parametrize(
    ("script", "code", "words"),
    [
        (
            status((":status", "200"), ("grpc-status", "5"), ("grpc-message", "not%20here%3A%20%C3%A9")),
            "NOT_FOUND",
            "not here: é",
        ),
        (status((":status", "200"), ("grpc-status", "77")), "UNKNOWN", ""),
        (status((":status", "200")), "UNKNOWN", "without a status"),
        (status((":status", "403")), "PERMISSION_DENIED", "HTTP 403"),
        (_html, "UNAVAILABLE", "HTTP 503"),
        (_reset, "RESOURCE_EXHAUSTED", "error code 11"),
        (_hang_up, "UNAVAILABLE", "closed"),
        (_garbage, "UNAVAILABLE", "too large"),
        (_bad_block, "UNAVAILABLE", "invalid header block"),
        (_bad_message, "INTERNAL", "invalid response message"),
        (_no_message, "INTERNAL", "exactly one response"),
    ],
)
async def test_whatever_a_server_does_a_call_ends_with_a_status(
    by_hand: Callable[..., Channel], script: Script, code: str, words: str
) -> None:
    channel = await by_hand(script)
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        await channel.unary_unary(ONE)(b"x", timeout=10)
    assert caught.value.code().name == code
    assert words in str(caught.value.details())


async def test_a_call_on_a_refused_stream_is_retried(by_hand: Callable[..., Channel]) -> None:
    async def script(hand: Hand, count: int) -> None:
        stream = await hand.request()
        if count == 1:
            hand.send(frames.goaway(stream - 2 if stream > 1 else 0, ErrorCode.NO_ERROR, "going"))
        elif count == 2:
            hand.send_unary_response(stream)
        await hand.reader.read()

    channel = await by_hand(script)
    assert await channel.unary_unary(ONE)(b"x", timeout=10) == b"ok"


async def test_a_call_that_was_refused_half_sent_is_retried_from_its_beginning(by_hand: Callable[..., Channel]) -> None:
    async def script(hand: Hand, _count: int) -> None:
        while (await hand.next())[0] != frames.DATA:
            pass
        hand.send(frames.reset(1, ErrorCode.REFUSED_STREAM))
        body = b""
        while True:
            kind, flags, stream, payload = await hand.next()
            if kind == frames.DATA:
                assert stream == 3
                body += payload
                if flags & END_STREAM:
                    break
                hand.send(frames.window_update(3, 10))
        hand.send_unary_response(3, body[5:])
        await hand.reader.read()

    channel = await by_hand(script, settings={frames.INITIAL_WINDOW_SIZE: 10})
    assert await channel.unary_unary(ONE)(b"x" * 30, timeout=5) == b"x" * 30


async def test_a_cancelled_write_ends_its_call(by_hand: Callable[..., Channel]) -> None:
    async def script(hand: Hand, _count: int) -> None:
        await hand.reader.read()

    channel = await by_hand(script, settings={frames.INITIAL_WINDOW_SIZE: 10})
    call = channel.stream_stream(f"/{SERVICE}/Both")()
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(call.write(b"x" * 100), 0.2)
    assert call.cancelled()


@pytest.mark.parametrize("given_up", [False, True])
async def test_the_iterator_of_requests_stops_when_the_call_has_ended(
    by_hand: Callable[..., Channel], *, given_up: bool
) -> None:
    left = asyncio.Event()

    async def requests() -> AsyncIterator[bytes]:
        try:
            yield b"x"
            await asyncio.Event().wait()
        finally:
            left.set()

    async def script(hand: Hand, _count: int) -> None:
        while (await hand.next())[0] != frames.DATA:
            pass
        if not given_up:
            hand.head(1, [(":status", "200"), ("grpc-status", "0")], last=True)
        await hand.reader.read()

    channel = await by_hand(script)
    call = channel.stream_stream(f"/{SERVICE}/Both")(requests(), timeout=0.2 if given_up else 10)
    assert await call.code() is (grpc.StatusCode.DEADLINE_EXCEEDED if given_up else grpc.StatusCode.OK)
    await asyncio.wait_for(left.wait(), 5)


async def test_the_servers_limit_of_concurrent_streams_is_respected(by_hand: Callable[..., Channel]) -> None:
    most = 0

    async def script(hand: Hand, _count: int) -> None:
        nonlocal most
        waiting: list[int] = []
        answered = 0
        while answered < 10:
            kind, _, stream, _ = await hand.next()
            if kind == frames.DATA:
                waiting.append(stream)
                most = max(most, len(waiting))
            if len(waiting) == 2:
                for one in waiting:
                    hand.send_unary_response(one)
                answered += 2
                waiting.clear()
        await hand.reader.read()

    channel = await by_hand(script, settings={frames.MAX_CONCURRENT_STREAMS: 2})
    call = channel.unary_unary(ONE)
    assert await asyncio.gather(*(call(b"x", timeout=10) for _ in range(10))) == [b"ok"] * 10
    assert most == 2


async def test_reconnecting_to_a_server_that_always_sends_goaway_backs_off(by_hand: Callable[..., Channel]) -> None:
    greeted = 0

    async def script(hand: Hand, count: int) -> None:
        nonlocal greeted
        greeted = count
        hand.send(frames.goaway(0, ErrorCode.NO_ERROR, "not here"))
        await hand.reader.read()

    channel = await by_hand(script)
    with pytest.raises(grpc.aio.AioRpcError, match="going away") as caught:
        await channel.unary_unary(ONE)(b"x", timeout=1)
    assert caught.value.code() is grpc.StatusCode.UNAVAILABLE
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        await channel.unary_unary(ONE)(b"x", timeout=0.5, wait_for_ready=True)
    assert caught.value.code() is grpc.StatusCode.DEADLINE_EXCEEDED
    assert greeted < 20


async def test_connecting_times_out_without_settings_from_the_server(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(channels, "CONNECT_S", 0.1)
    ended = asyncio.Event()

    async def silent(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(len(frames.PREFACE))
        with contextlib.suppress(ConnectionError):
            while await reader.read(1000):
                pass
        ended.set()
        writer.close()

    server = await asyncio.start_server(silent, "127.0.0.1", 0)
    try:
        async with Channel(f"127.0.0.1:{server.sockets[0].getsockname()[1]}", ChannelOptions()) as channel:
            with pytest.raises(grpc.aio.AioRpcError, match="timed out"):
                await channel.unary_unary(ONE)(b"x", timeout=5)
            await asyncio.wait_for(ended.wait(), 3)
    finally:
        server.close()


async def test_a_silent_server_is_disconnected(
    by_hand: Callable[..., Channel], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connection, "KEEPALIVE_S", 0.05)
    monkeypatch.setattr(connection, "KEEPALIVE_TIMEOUT_S", 0.05)

    async def script(hand: Hand, _count: int) -> None:
        await hand.reader.read()

    channel = await by_hand(script)
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        await channel.unary_unary(ONE)(b"x", timeout=10)
    assert caught.value.code() is grpc.StatusCode.UNAVAILABLE


# --- certificates -----------------------------------------------------------------------------------------------------


async def test_both_sides_verify_certificates(tmp_path: Path) -> None:
    now = datetime.now(UTC)
    authority, stranger = Authority.create("test", now=now), Authority.create("stranger", now=now)
    (tmp_path / "ca.crt").write_bytes(authority.pem())
    write_identity(tmp_path, "server", authority, "server", hosts=["localhost", "other"], now=now)
    server = GrpcServer([Echo().handler()], services=[])
    files = TLSFiles(tmp_path / "server.pem", tmp_path / "server.pem", tmp_path / "ca.crt")
    port = server.listen("localhost:0", files)
    await server.start()
    mine = authority.issue("me", now=now)
    try:
        for name in ("", "other"):
            tls = client_context(tmp_path / "ca.crt", *mine)
            async with Channel(f"localhost:{port}", ChannelOptions(tls=tls, server_name=name)) as channel:
                assert await channel.unary_unary(ONE)(b"x", timeout=10) == b"x"
        refused = {
            "another name": ChannelOptions(tls=client_context(authority.pem(), *mine), server_name="other.example"),
            "another authority": ChannelOptions(tls=client_context(stranger.pem(), *mine)),
            "a stranger's certificate": ChannelOptions(
                tls=client_context(authority.pem(), *stranger.issue("me", now=now))
            ),
            "no certificate": ChannelOptions(tls=client_context(authority.pem())),
            "plain text": ChannelOptions(),
        }
        for what, options in refused.items():
            async with Channel(f"localhost:{port}", options) as channel:
                with pytest.raises(grpc.aio.AioRpcError) as caught:
                    await channel.unary_unary(ONE)(b"x", timeout=10)
                assert caught.value.code() is grpc.StatusCode.UNAVAILABLE, what
                assert ("certificate" in str(caught.value.details())) is (what != "plain text"), what
    finally:
        await server.stop(0)


async def test_a_response_is_complete_although_the_server_has_hung_up_before_it_was_read(tmp_path: Path) -> None:
    now = datetime.now(UTC)
    authority = Authority.create("test", now=now)
    write_identity(tmp_path, "server", authority, "server", hosts=["localhost"], now=now)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(tmp_path / "server.pem")
    context.set_alpn_protocols(["h2"])
    listener = socket.create_server(("127.0.0.1", 0))
    answer = bytes(450_000)
    asked, left = threading.Event(), threading.Event()

    def serve() -> None:
        with context.wrap_socket(listener.accept()[0], server_side=True) as peer:
            peer.sendall(frames.settings({}))
            received = b""
            while not received.endswith(frame(frames.DATA, END_STREAM, 1, b"\0\0\0\0\1x")):
                received += peer.recv(65536)
            asked.set()
            headers = [(":status", "200"), ("content-type", "application/grpc")]
            message = b"\0" + len(answer).to_bytes(4) + answer
            out = [frame(frames.HEADERS, END_HEADERS, 1, hpack.Encoder().encode(headers))]
            out += [frame(frames.DATA, 0, 1, message[at : at + 16_384]) for at in range(0, len(message), 16_384)]
            trailers = hpack.Encoder().encode([("grpc-status", "0")])
            peer.sendall(b"".join([*out, frame(frames.HEADERS, END_HEADERS | END_STREAM, 1, trailers)]))
        left.set()

    thread = threading.Thread(target=serve, daemon=True)
    thread.start()
    tls = client_context(authority.pem(), *authority.issue("me", now=now))
    port = listener.getsockname()[1]
    with listener:
        async with Channel(f"127.0.0.1:{port}", ChannelOptions(tls=tls, server_name="localhost")) as channel:
            call = channel.unary_unary(ONE)(b"x", timeout=30)
            await asyncio.to_thread(asked.wait, 10)
            # The event loop is busy meanwhile.
            assert left.wait(10)
            assert await call == answer
    # The above depends on timing. asyncio takes this much from the socket at once, and may have a part of a record.
    assert SSLProtocol.max_size + 16_384 <= connection.READ_BYTES


async def test_ended_calls_and_tls_leave_nothing_to_the_garbage_collector(tmp_path: Path) -> None:
    now = datetime.now(UTC)
    authority = Authority.create("test", now=now)
    (tmp_path / "ca.crt").write_bytes(authority.pem())
    write_identity(tmp_path, "server", authority, "server", hosts=["localhost"], now=now)
    ended: list[object] = []

    async def echo(request: bytes, context: grpc.aio.ServicerContext[bytes, bytes]) -> bytes:
        # As for a seat in flow control: the callback refers to the call.
        context.add_done_callback(lambda _: ended.append(context.code()))
        return request

    handler = grpc.method_handlers_generic_handler(SERVICE, {"One": grpc.unary_unary_rpc_method_handler(echo)})
    server = GrpcServer([handler], services=[])
    port = server.listen("localhost:0", TLSFiles(tmp_path / "server.pem", tmp_path / "server.pem", tmp_path / "ca.crt"))
    await server.start()
    tls = client_context(authority.pem(), *authority.issue("me", now=now))

    def is_connection_collected() -> bool:
        gc.collect()
        return any(isinstance(each, ServerConnection) for each in gc.garbage)

    gc.collect()
    gc.set_debug(gc.DEBUG_SAVEALL)
    try:
        async with Channel(f"localhost:{port}", ChannelOptions(tls=tls)) as channel:
            for _ in range(3):
                assert await channel.unary_unary(ONE)(b"x", timeout=10) == b"x"
        await eventually(is_connection_collected)
        left = {type(each).__name__ for each in gc.garbage}
    finally:
        gc.set_debug(0)
        gc.garbage.clear()
        await server.stop(0)
    assert len(ended) == 3
    assert not left & {"ServerCall", "ClientCall", "MessageQueue", "SSLObject", "_SSLSocket"}


async def test_a_reader_gets_the_status_of_a_stream_that_was_never_opened() -> None:
    async def requests() -> AsyncIterator[bytes]:
        yield b""

    async with Channel(f"127.0.0.1:{free_port()}", ChannelOptions()) as channel:
        # Reader and requests both wait for the connection when the call ends.
        call = channel.stream_stream(f"/{SERVICE}/Both")(requests(), wait_for_ready=True, timeout=0.05)
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await anext(aiter(call))
        assert caught.value.code() is grpc.StatusCode.DEADLINE_EXCEEDED
