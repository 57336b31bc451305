"""Export of logs to a collector: rotation, compression, restarts and a collector that is away."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from pathlib import Path

import grpc
import pytest
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest, ExportLogsServiceResponse
from steersman.clock import RealClock
from steersman.server.grpc_server import GrpcServer

from nodeagent.log_export import log_tail, process
from nodeagent.log_export.collector import METHOD
from nodeagent.log_export.exporter import Exporter
from tests.support.node_logs import NodeLogs


class Collected:
    """A collector, and an exporter that sends to it."""

    def __init__(self, node: NodeLogs, state: Path) -> None:
        self.node = node
        self.state = state
        self.requests: list[ExportLogsServiceRequest] = []
        self.is_away = False
        self.restart()

    def restart(self) -> None:
        """Start the exporter anew."""
        self._exporter = Exporter(self.node.files, self.state, "n1", self._send)

    async def _send(self, request: ExportLogsServiceRequest) -> None:
        if self.is_away:
            raise ConnectionError
        self.requests.append(request)

    async def new_lines(self) -> list[str]:
        """Return the lines that arrive now."""
        self.requests.clear()
        while await self._exporter.export_new():
            pass
        return [
            record.body.string_value
            for request in self.requests
            for logs in request.resource_logs
            for scope in logs.scope_logs
            for record in scope.log_records
        ]


@pytest.fixture
def collected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Collected:
    # Files of tests do not change by themselves.
    monkeypatch.setattr(log_tail, "SETTLED_NS", 0)
    return Collected(NodeLogs(tmp_path), tmp_path / "state.json")


async def test_each_line_arrives_once_through_rotation_and_compression(collected: Collected) -> None:
    node = collected.node
    pod = node.pod("web", app="shop")
    path = node.write(pod, "one", "two")
    assert await collected.new_lines() == ["one", "two"]
    [resource] = [logs.resource for logs in collected.requests[0].resource_logs]
    attributes = {pair.key: pair.value.string_value for pair in resource.attributes}
    assert attributes["k8s.pod.name"] == "web" and attributes["k8s.pod.label.app"] == "shop"
    assert await collected.new_lines() == []

    with path.open("ab") as file:
        file.write(b"2027-11-20T05:00:00.1Z stdout P pay\n")
    rotated = path.rename(path.with_name("0.log.20261120-050000.000000"))
    path.write_bytes(b"2027-11-20T05:00:00.2Z stdout F ment\n2027-11-20T05:00:00.3Z stderr F four\n")
    node.archive.keep(rotated)
    node.archive.tidy()
    assert await collected.new_lines() == ["payment", "four"]

    collected.restart()
    assert await collected.new_lines() == []
    with path.open("ab") as file:
        file.write(b"2027-11-20T05:00:01Z stdout F five\n")
    node.remove(pod)
    assert await collected.new_lines() == ["five"]


async def test_lines_wait_for_a_collector_that_is_away(collected: Collected) -> None:
    pod = collected.node.pod("web")
    collected.node.write(pod, "one")
    collected.is_away = True
    with pytest.raises(ConnectionError):
        await collected.new_lines()
    collected.is_away = False
    collected.node.remove(pod)
    collected.restart()
    assert await collected.new_lines() == ["one"]


async def test_lines_are_sent_once_while_the_disk_is_full(collected: Collected) -> None:
    collected.state.with_name(f".{collected.state.name}.new").mkdir()
    pod = collected.node.pod("web")
    collected.node.write(pod, "one")
    assert await collected.new_lines() == ["one"]
    collected.node.write(pod, "two")
    assert await collected.new_lines() == ["two"]


async def test_a_large_log_does_not_delay_the_others(collected: Collected, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_tail, "PIECE_BYTES", 1000)
    collected.node.write(collected.node.pod("a-large"), *(f"{number:050}" for number in range(200)))
    collected.node.write(collected.node.pod("small"), "hello")
    lines = await collected.new_lines()
    assert len(lines) == 201 and lines.index("hello") < 30


async def test_a_damaged_state_file_and_a_damaged_log_stop_nothing(collected: Collected) -> None:
    pod = collected.node.pod("web")
    rotated = collected.node.write(pod, "lost")
    rotated = rotated.rename(rotated.with_name("0.log.20261120-050000.000000.zst"))
    rotated.write_bytes(b"no zstd")
    collected.node.write(pod, "here")
    collected.state.write_text("{")
    collected.restart()
    assert await collected.new_lines() == ["here"]


async def test_the_agents_process_sends_logs_by_otlp(tmp_path: Path) -> None:
    node = NodeLogs(tmp_path)
    node.write(node.pod("web"), "hello")
    received: asyncio.Queue[ExportLogsServiceRequest] = asyncio.Queue()

    async def export(request: ExportLogsServiceRequest, context: grpc.aio.ServicerContext) -> ExportLogsServiceResponse:
        await received.put(request)
        return ExportLogsServiceResponse()

    method = grpc.unary_unary_rpc_method_handler(
        export,
        request_deserializer=ExportLogsServiceRequest.FromString,
        response_serializer=ExportLogsServiceResponse.SerializeToString,
    )
    service, _, name = METHOD[1:].partition("/")
    server = GrpcServer([grpc.method_handlers_generic_handler(service, {name: method})], services=[])
    url = f"http://127.0.0.1:{server.listen('127.0.0.1:0', None)}"
    await server.start()
    running = asyncio.create_task(process.run(replace(node.config, log_export_url=url), RealClock()))
    try:
        async with asyncio.timeout(30):
            request = await received.get()
        assert request.resource_logs[0].scope_logs[0].log_records[0].body.string_value == "hello"
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
        await server.stop(0)
