"""Client of the OTLP collector that receives the logs."""

from __future__ import annotations

import asyncio
from urllib.parse import urlsplit

import grpc
import structlog
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest, ExportLogsServiceResponse
from steersman._base.retry import Backoff
from steersman._base.transport import ChannelOptions, open_channel
from steersman.server.tls import client_context

log = structlog.get_logger(__name__)

METHOD = "/opentelemetry.proto.collector.logs.v1.LogsService/Export"
TIMEOUT_S = 30.0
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
