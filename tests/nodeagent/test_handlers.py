"""HTTP, TCP and gRPC probes of servers on loopback."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest
from steersman.clock import RealClock
from steersman.core.v1 import Container, GRPCAction, HTTPGetAction, Pod, ProbeHandler, TCPSocketAction
from steersman.meta.v1 import IntOrString
from steersman.server.grpc_server import GrpcServer

from nodeagent.container_files import ContainerFileThreads
from nodeagent.cri.channel import RuntimeChannel
from nodeagent.cri.runtime import RuntimeService
from nodeagent.cri.termination import TerminationMessages
from nodeagent.metrics import Metrics
from nodeagent.workers.probe_handlers import ProbeHandlers, ProbeResult, ProbeTarget
from nodeagent.workers.prober import Prober, ProbeReport

CONTAINER = Container(name="a")


@pytest.fixture
async def handlers() -> AsyncIterator[ProbeHandlers]:
    channel = RuntimeChannel("unix:///nowhere", Metrics())
    yield ProbeHandlers(RuntimeService(channel, TerminationMessages(ContainerFileThreads())))
    await channel.close()


@asynccontextmanager
async def http(answer: bytes) -> AsyncIterator[tuple[int, list[bytes]]]:
    """Run a server with a fixed response; yield its address and the requests."""
    asked: list[bytes] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            asked.append(await reader.readuntil(b"\r\n\r\n"))
            writer.write(answer)
            await writer.drain()
        except (asyncio.IncompleteReadError, ConnectionError):
            pass
        writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    async with server:
        yield server.sockets[0].getsockname()[1], asked


async def probe(handlers: ProbeHandlers, handler: ProbeHandler, container: Container = CONTAINER) -> ProbeResult:
    return await handlers.probe(handler, ProbeTarget(container, "c", "127.0.0.1"), 1.0)


def get(port: int | str, path: str = "/") -> ProbeHandler:
    value = IntOrString(type=0, int_val=port) if isinstance(port, int) else IntOrString(type=1, str_val=port)
    return ProbeHandler(http_get=HTTPGetAction(port=value, path=path))


async def test_http(handlers: ProbeHandlers) -> None:
    async with http(b"HTTP/1.1 204 No Content\r\n\r\n") as (port, asked):
        named = Container(name="a")
        named.ports.add(name="web", container_port=port)
        handler = get("web", "/healthz?full")
        handler.http_get.http_headers.add(name="host", value="example.org")
        assert (await probe(handlers, handler, named)).ok
        assert asked[0].startswith(b"GET /healthz?full HTTP/1.1\r\nHost: example.org\r\n")
    async with http(b"HTTP/1.1 503 Service Unavailable\r\n\r\n") as (port, _):
        answer = await probe(handlers, get(port))
        assert answer == ProbeResult(False, "HTTP probe failed with statuscode: 503")
    async with http(b"SSH-2.0-hello\r\n") as (port, _):
        assert not (await probe(handlers, get(port))).ok
    async with http(b"") as (port, _):
        assert not (await probe(handlers, get(port))).ok


async def test_http_redirects_are_followed_within_the_host(handlers: ProbeHandlers) -> None:
    async with http(b"HTTP/1.1 500 Error\r\n\r\n") as (broken, asked):
        moved = f"HTTP/1.1 302 Found\r\nServer: x\r\nLocation: http://127.0.0.1:{broken}/login?a=b\r\n\r\n"
        async with http(moved.encode()) as (port, _):
            assert await probe(handlers, get(port)) == ProbeResult(False, "HTTP probe failed with statuscode: 500")
        assert asked[0].startswith(b"GET /login?a=b HTTP/1.1\r\n")
    async with http(b"HTTP/1.1 301 Moved\r\nLocation: https://example.org/\r\n\r\n") as (port, _):
        assert await probe(handlers, get(port)) == ProbeResult(True, "HTTP 301")
    async with http(b"HTTP/1.1 307 Again\r\nlocation: /\r\n\r\n") as (port, asked):
        assert await probe(handlers, get(port)) == ProbeResult(False, "more than 10 redirects")
        assert len(asked) == 11


OK = b"HTTP/1.1 200 OK\r\n\r\n"


@pytest.mark.parametrize(
    ("answer", "is_ok"),
    [
        pytest.param(b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\nLink: </a>\r\n\r\n" + OK, True, id="1xx"),
        pytest.param(b"HTTP/1.0 200 OK\r\n\r\nuntil the end of the connection", True, id="HTTP/1.0"),
        pytest.param(b"HTTP/1.1 200\n\n", True, id="no reason, bare line feeds"),
        pytest.param(b"HTTP/1.1 200 OK: fine\r\nX Frame : a\r\n\r\n", True, id="spaces in a name"),
        pytest.param(b"HTTP/1.1 200 OK\r\nCookie: " + b"a" * 100_000 + b"\r\n\r\n", True, id="long header"),
        pytest.param(b"HTTP/1.1 200 OK\r\nContent-Length: 9999999999\r\n\r\n" + b"a" * 20_000, True, id="long body"),
        pytest.param(b"HTTP/1.1 200 OK\r\nServer: x", False, id="truncated head"),
        pytest.param(b"HTTP/x 200 OK\r\n\r\n", False, id="invalid version"),
        pytest.param(b"HTTP/1.1 200 OK\r\nContent-Length: many\r\n\r\n", False, id="invalid length"),
        pytest.param(b"HTTP/1.1 200 OK\r\nA:" + b" " * 60_000 + b"\0\r\n\r\n", False, id="invalid value"),
        pytest.param(b"HTTP/1.1 103 Hints\r\n\r\n" * 20_000 + OK, False, id="too many 1xx"),
    ],
)
async def test_http_responses_are_parsed_as_by_the_kubelet(handlers: ProbeHandlers, answer: bytes, is_ok: bool) -> None:
    async with http(answer) as (port, _):
        result = await handlers.probe(get(port), ProbeTarget(CONTAINER, "c", "127.0.0.1"), 60.0)
    assert (result.ok, result.is_conclusive) == (is_ok, True), result.message


async def test_a_switch_of_protocols_fails_a_probe(handlers: ProbeHandlers) -> None:
    async with http(b"HTTP/1.1 101 Switching\r\nUpgrade: websocket\r\n\r\n") as (port, _):
        handler = get(port)
        handler.http_get.http_headers.add(name="Upgrade", value="websocket")
        assert await probe(handlers, handler) == ProbeResult(False, "HTTP probe failed with statuscode: 101")


async def test_a_redirect_is_followed_after_many_headers(handlers: ProbeHandlers) -> None:
    async with http(b"HTTP/1.1 500 Error\r\n\r\n") as (broken, asked):
        location = f"Location: http://127.0.0.1:{broken}/é\r\nLocation: /second\r\n\r\n".encode()
        async with http(b"HTTP/1.1 302 Found\r\n" + b"Set-Cookie: a=b\r\n" * 200 + location) as (port, _):
            assert not (await probe(handlers, get(port))).ok
    assert asked[0].startswith(b"GET /%C3%A9 ")


async def test_request_headers_are_sent_as_by_the_kubelet(handlers: ProbeHandlers) -> None:
    async with http(OK) as (port, asked):
        handler = get(port)
        for name, value in [("Host", "a"), ("Host", "b"), ("Accept", ""), ("Content-Length", "5"), ("X", " é ")]:
            handler.http_get.http_headers.add(name=name, value=value)
        assert (await probe(handlers, handler)).ok
        lines = asked[0].decode().splitlines()[1:-1]
        assert lines == ["Host: a", "User-Agent: kube-probe/1.34", "Connection: close", "X: é"]


async def test_a_line_break_in_a_header_fails_the_probe(handlers: ProbeHandlers) -> None:
    async with http(OK) as (port, asked):
        handler = get(port)
        handler.http_get.http_headers.add(name="X", value="a\r\nInjected: b")
        assert not (await probe(handlers, handler)).ok
    assert not asked


async def test_tcp(handlers: ProbeHandlers) -> None:
    async with http(b"") as (port, _):
        handler = ProbeHandler(tcp_socket=TCPSocketAction(port=IntOrString(int_val=port)))
        assert (await probe(handlers, handler)).ok
    answer = await probe(handlers, handler)
    assert not answer.ok
    assert answer.message


async def test_grpc(handlers: ProbeHandlers) -> None:
    server = GrpcServer([], services=["example.Service"])
    port = server.listen("127.0.0.1:0", None)
    await server.start()
    try:
        handler = ProbeHandler(grpc=GRPCAction(port=port, service="example.Service"))
        assert not (await probe(handlers, handler)).ok
        await server.set_serving(True)
        assert (await probe(handlers, handler)).ok
        handler.grpc.service = "nobody"
        assert not (await probe(handlers, handler)).ok
    finally:
        await server.stop(0)


async def test_exec_probes_fail_during_a_runtime_outage(handlers: ProbeHandlers) -> None:
    handler = ProbeHandler()
    handler.exec.command.append("true")
    assert not (await probe(handlers, handler)).ok


async def test_a_runtime_outage_restarts_no_container(handlers: ProbeHandlers) -> None:
    container = Container(name="a", liveness_probe={"handler": {"exec": {"command": ["true"]}}, "failure_threshold": 1})
    clock, is_reported = RealClock(), asyncio.Event()
    prober = Prober(handlers, SimpleNamespace(event=lambda *_, **__: is_reported.set()), clock, lambda: None)
    prober.begin(ProbeReport(Pod(), ProbeTarget(container, "id", "127.0.0.1"), clock.now()))
    await is_reported.wait()
    assert prober.health["id"].failed is None
    prober.close()
