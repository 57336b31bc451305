"""The process that exports the logs of a node. The node agent starts it, and it ends with the agent."""

from __future__ import annotations

import argparse
import asyncio
import os
from pathlib import Path
from urllib.parse import urlsplit

import grpc
import structlog
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest, ExportLogsServiceResponse
from steersman._base.retry import Backoff
from steersman._base.transport import ChannelOptions, open_channel
from steersman.server import logs
from steersman.server.tls import client_context

from nodeagent.log_archive.log_files import LogFiles
from nodeagent.log_archive.priority import lower_priority
from nodeagent.log_export.exporter import Exporter
from nodeagent.paths import NodePaths

log = structlog.get_logger(__name__)

METHOD = "/opentelemetry.proto.collector.logs.v1.LogsService/Export"
PERIOD_S, TIMEOUT_S = 1.0, 30.0
# The specification of OTLP has this list. Any other error would come again.
_RETRYABLE = {
    grpc.StatusCode.CANCELLED,
    grpc.StatusCode.DEADLINE_EXCEEDED,
    grpc.StatusCode.ABORTED,
    grpc.StatusCode.OUT_OF_RANGE,
    grpc.StatusCode.UNAVAILABLE,
    grpc.StatusCode.DATA_LOSS,
    grpc.StatusCode.RESOURCE_EXHAUSTED,
}


class Collector:
    """A server of OTLP."""

    def __init__(self, url: str) -> None:
        parts = urlsplit(url)
        options = ChannelOptions(tls=client_context(None) if parts.scheme == "https" else None)
        self._export = open_channel(parts.netloc, options).unary_unary(
            METHOD,
            request_serializer=ExportLogsServiceRequest.SerializeToString,
            response_deserializer=ExportLogsServiceResponse.FromString,
        )

    async def send(self, request: ExportLogsServiceRequest) -> None:
        """Send a request until it is accepted, or rejected for good."""
        backoff = Backoff(base_s=0.5, limit_s=30.0)
        while True:
            try:
                response = await self._export(request, timeout=TIMEOUT_S)
            except grpc.aio.AioRpcError as error:
                if error.code() not in _RETRYABLE:
                    log.error("collector rejected log lines, dropping them", error=error.details())
                    return
                log.warning("collector does not accept log lines, retrying", error=error.details())
                await asyncio.sleep(backoff.next_s())
                continue
            if response.partial_success.rejected_log_records:
                log.warning("collector rejected log lines", reason=response.partial_success.error_message)
            return


async def run(root: Path, node: str, url: str) -> None:
    """Export the logs of a node agent with a root directory until the agent ends."""
    agent, folders = os.getppid(), NodePaths(root)
    files = LogFiles(folders.all_logs, folders.log_archive)
    exporter = Exporter(files, root / "log-export.json", node, Collector(url).send)
    exporting = asyncio.create_task(_export(exporter))
    while os.getppid() == agent and not exporting.done():
        await asyncio.wait({exporting}, timeout=PERIOD_S)
    if exporting.done():
        exporting.result()


async def _export(exporter: Exporter) -> None:
    while True:
        if not await exporter.export_new():
            await asyncio.sleep(PERIOD_S)


def main() -> None:
    """Parse the arguments, which the node agent has checked, and run."""
    parser = argparse.ArgumentParser(prog="python -m nodeagent.log_export", description=__doc__)
    parser.add_argument("root", type=Path, help="root directory of the node agent")
    parser.add_argument("node", help="name of the node")
    parser.add_argument("url", help="URL of the collector")
    given = parser.parse_args()
    logs.configure("log-export")
    lower_priority()
    asyncio.run(run(given.root, given.node, given.url))


if __name__ == "__main__":
    main()
