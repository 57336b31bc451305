"""Clients that try to exhaust the server's memory, CPU time or file descriptors with connections."""

from __future__ import annotations

import asyncio
import gzip
import socket
from datetime import UTC, datetime
from typing import Any

import pytest
from grpcwire.http2 import frames
from grpcwire.http2.frames import ErrorCode, frame
from grpcwire.server import connection_limits, server_connection
from grpcwire.server.connection_limits import ConnectionLimiter
from grpcwire.server.server_connection import OPEN_REQUESTS_MAX, ServerConnection
from steersman import auth_reviews
from steersman.client import Api
from steersman.server.grpc_server import GrpcServer
from steersman.server.tls import client_context

from tests.apiserver import access
from tests.apiserver.objects import config_map
from tests.support.apiserver.credentials import becomes_allowed
from tests.support.apiserver.server import Served
from tests.support.echo_server import Echo
from tests.support.eventually import eventually
from tests.support.raw_client import RawClient

END_HEADERS, END_STREAM = frames.FLAG_END_HEADERS, frames.FLAG_END_STREAM
MEGABYTE = 1024 * 1024
CREATE = "/steersman.core.v1.ConfigMaps/Create"


def connections(served: Served) -> set[ServerConnection]:
    return served.apiserver._server.connections


async def stranger(served: Served, settings: dict[int, int] | None = None, **certificate: Any) -> RawClient:
    """Connect over TLS, without a client certificate unless one is given."""
    context = client_context(served.ca, **certificate)
    return await RawClient.connect(served.apiserver.ports[0], tls=context, settings=settings)


async def test_a_call_without_credentials_is_refused_before_its_body(served: Served) -> None:
    client = await stranger(served)
    client.open(1, CREATE)
    assert b"grpc-status\x0216" in (await client.until(frames.HEADERS))[3]
    await client.close()


async def test_a_stranger_that_keeps_sending_refused_calls_is_read_slowly(served: Served) -> None:
    loop = asyncio.get_running_loop()
    began = loop.time()
    client = await stranger(served)
    (other,) = connections(served)
    block = client.block("/unknown.Service/Method")
    calls = [frame(frames.HEADERS, END_HEADERS | END_STREAM, stream, block) for stream in range(1, 60_000, 2)]
    client.send(b"".join(calls))
    burst = server_connection.ANONYMOUS_BURST_BYTES
    await eventually(lambda: other.last_stream // 2 * len(calls[0]) > burst)
    await served.as_user("admin", "system:masters").nodes.list()
    allowed = burst + (loop.time() - began + 1) * server_connection.ANONYMOUS_BYTES_PER_S
    assert other.last_stream // 2 * len(calls[0]) < allowed
    client.writer.transport.abort()


async def test_connections_share_the_buffer_that_tls_reads_into(served: Served) -> None:
    clients = [await stranger(served) for _ in range(2)]
    await eventually(lambda: len(connections(served)) == 2)
    first, second = (each.transport._ssl_protocol.get_buffer(-1).obj for each in connections(served))
    assert first is second
    for client in clients:
        await client.close()


async def test_messages_that_grow_are_not_decompressed_for_strangers(served: Served) -> None:
    client = await stranger(served)
    (other,) = connections(served)
    bomb = gzip.compress(bytes(15 * MEGABYTE))
    body = b"\x01" + len(bomb).to_bytes(4, "big") + bomb
    for stream in range(1, 41, 2):
        client.send(frame(frames.HEADERS, END_HEADERS, stream, client.block(CREATE, ("grpc-encoding", "gzip"))))
        client.send(frame(frames.DATA, 0, stream, body[:16_000]) + frame(frames.DATA, 0, stream, body[16_000:]))
    client.send(frame(frames.PING, 0, 0, bytes(8)))
    await client.until(frames.PING)
    assert other.reserved.used + other.outstanding.used == 0
    await client.close()


async def test_a_stranger_gets_few_streams_and_an_account_gets_many(served: Served, api: Api) -> None:
    client = await stranger(served)
    for stream in range(1, 101, 2):
        client.open(stream, CREATE)
    while (await client.until(frames.RST_STREAM))[3] != ErrorCode.REFUSED_STREAM.to_bytes(4, "big"):
        pass
    await client.close()
    await api.serviceaccounts.create(access.service_account("robot"))
    await api.clusterroles.create(access.cluster_role("reader", "list watch get", "configmaps"))
    await api.clusterrolebindings.create(
        access.cluster_binding("r", "reader", user="system:serviceaccount:default:robot")
    )
    made = await auth_reviews.create_token(api, "robot", namespace="default")
    robot = served.without_certificate(made.status.token)
    await becomes_allowed(robot, "watch", "configmaps")
    watches = [robot.configmaps.watch() for _ in range(60)]
    begun = await asyncio.gather(*(anext(watch) for watch in watches))
    assert all(event.initial_state_end for event in begun)
    for watch in watches:
        await watch.aclose()
    await api.clusterroles.create(access.cluster_role("writer", "create", "configmaps"))
    await api.clusterrolebindings.create(
        access.cluster_binding("w", "writer", user="system:serviceaccount:default:robot")
    )
    await becomes_allowed(robot, "create", "configmaps")
    # Larger than the flow-control window of a call before its token is authenticated.
    assert (await robot.configmaps.create(config_map(a="x" * 900_000))).metadata.uid


async def test_incomplete_requests_use_bounded_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    server = GrpcServer([Echo().handler()], services=[], buffered_bytes_max=MEGABYTE)
    port = server.listen("127.0.0.1:0", None)
    await server.start()
    client = await RawClient.connect(port)
    # Each starts a message of eight megabytes. The first gets memory for it, the others wait.
    half = b"\x00\x00\x80\x00\x00" + bytes(15_995)
    for stream in range(1, 101, 2):
        client.open(stream)
        client.send(frame(frames.DATA, 0, stream, half))
    client.send(frame(frames.DATA, 0, 99, bytes(16_000)) * 4)
    grown = set()
    while (got := await client.next())[0] != frames.RST_STREAM:
        if got[0] == frames.WINDOW_UPDATE:
            grown.add(got[2])
    assert got[2:] == (99, ErrorCode.FLOW_CONTROL_ERROR.to_bytes(4, "big"))
    assert grown - {0} == {1}
    await client.close()
    await server.stop(0)


async def test_endless_requests_do_not_block_other_clients() -> None:
    server = GrpcServer([Echo().handler()], services=[])
    port = server.listen("127.0.0.1:0", None)
    await server.start()
    client = await RawClient.connect(port)
    for stream in range(1, 2 * OPEN_REQUESTS_MAX + 2, 2):
        client.open(stream)
    last = 2 * OPEN_REQUESTS_MAX + 1
    assert (await client.until(frames.RST_STREAM))[2:] == (last, ErrorCode.REFUSED_STREAM.to_bytes(4, "big"))
    # A stream that ends allows another one.
    client.send(frame(frames.DATA, END_STREAM, 1, bytes(5)))
    await client.until(frames.DATA)
    client.open(last + 2)
    client.send(frame(frames.DATA, END_STREAM, last + 2, bytes(5)))
    assert (await client.until(frames.DATA))[2] == last + 2
    await client.close()
    await server.stop(0)


async def test_unread_responses_use_bounded_memory_and_no_seats(served: Served, api: Api) -> None:
    for index in range(8):
        await api.configmaps.create(config_map(f"c{index}", a="x" * 1_000_000))
    await api.clusterroles.create(access.cluster_role("reader", "list get", "configmaps"))
    for user in ("viewer", "other"):
        await api.clusterrolebindings.create(access.cluster_binding(user, "reader", user=user))
    other = served.as_user("other")
    await becomes_allowed(other, "list", "configmaps")
    certificate, key = served.authority.issue("viewer", now=datetime.now(UTC))
    before = set(connections(served))
    client = await stranger(served, {frames.INITIAL_WINDOW_SIZE: 0}, certificate=certificate, key=key)
    (its,) = connections(served) - before
    for stream in range(1, 201, 2):
        client.open(stream, "/steersman.core.v1.ConfigMaps/List")
        client.send(frame(frames.DATA, END_STREAM, stream, bytes(5)))
    await eventually(lambda: its.outstanding.used > 0)
    for _ in range(20):
        assert (await other.configmaps.get("c1", namespace="default")).data
    assert its.outstanding.used < 80 * MEGABYTE
    await client.close()


async def test_a_client_that_reads_nothing_has_no_further_calls_begun(monkeypatch: pytest.MonkeyPatch) -> None:
    echo = Echo()
    server = GrpcServer([echo.handler()], services=[], buffered_bytes_max=MEGABYTE)
    port = server.listen("127.0.0.1:0", None)
    await server.start()
    client = await RawClient.connect(port, settings={frames.INITIAL_WINDOW_SIZE: 0})
    request = b"1 2000000"
    client.open(1, "Many")
    client.send(frame(frames.DATA, END_STREAM, 1, b"\x00\x00\x00\x00" + bytes((len(request),)) + request))
    await eventually(lambda: echo.running == 1)
    for stream in range(3, 101, 2):
        client.open(stream, "Wait")
        client.send(frame(frames.DATA, END_STREAM, stream, bytes(5)))
    client.send(frame(frames.PING, 0, 0, bytes(8)))
    await client.until(frames.PING)
    assert echo.running == 1
    client.send(frames.window_update(1, 3_000_000) + frames.window_update(0, 3_000_000))
    await eventually(lambda: echo.running == 49)
    await client.close()
    await server.stop(0)


def is_closed(opened: socket.socket) -> bool:
    try:
        return opened.recv(1) == b""
    except BlockingIOError:
        return False
    except ConnectionResetError:
        return True


async def test_idle_connections_do_not_block_other_clients(
    served: Served, api: Api, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connection_limits, "CONNECTING_MAX", 30)
    assert await api.namespaces.list()
    idle = [socket.create_connection(("127.0.0.1", served.apiserver.ports[0])) for _ in range(50)]
    for opened in idle:
        opened.setblocking(False)
    try:
        await eventually(lambda: sum(map(is_closed, idle)) >= 20)
        assert await served.as_user("late", "system:masters").namespaces.list()
        assert await api.namespaces.list()
        assert not is_closed(idle[-1])
    finally:
        for opened in idle:
            opened.close()


async def test_anonymous_connections_do_not_block_other_clients(
    served: Served, api: Api, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connection_limits, "ANONYMOUS_MAX", 10)
    assert await api.namespaces.list()
    strangers = [await stranger(served) for _ in range(15)]
    assert [kind for kind, *_ in await strangers[0].rest() if kind == frames.DATA] == []
    assert await served.as_user("late", "system:masters").namespaces.list()
    assert await api.namespaces.list()
    for each in strangers:
        await each.close()


def test_connections_of_the_busiest_client_are_closed_first() -> None:
    table = ConnectionLimiter(10)
    closed: list[int | str] = []
    few = table.add("10.0.0.1", lambda: closed.append("few"))
    table.identify(few, "admin")
    entries = []
    for index in range(20):
        entries.append(table.add("10.0.0.1", lambda index=index: closed.append(index)))  # type: ignore[misc]
        table.identify(entries[-1], "greedy")
    assert closed == list(range(11))
    assert len(table) == 10
    assert not table.remove(entries[0])
    assert table.remove(few)
    assert len(table) == 9
