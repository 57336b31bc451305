"""`python -m lab.compose.health`: exits with 0 if a service says that it serves (`grpc.health.v1`)."""

from __future__ import annotations

import argparse
import asyncio
from pathlib import Path
from typing import Any

import grpc
from grpc_health.v1 import health_pb2
from steersman._base.transport import ChannelOptions, open_channel
from steersman.server.tls import client_context

TIMEOUT_S = 3.0


async def status(address: str, authority: Path, identity: Path) -> str:
    """Return what a service says about its health, or why it says nothing."""
    options = ChannelOptions(tls=client_context(authority, identity, identity), server_name="localhost")
    channel = open_channel(address, options)
    check: Any = channel.unary_unary(
        "/grpc.health.v1.Health/Check",
        request_serializer=health_pb2.HealthCheckRequest.SerializeToString,
        response_deserializer=health_pb2.HealthCheckResponse.FromString,
    )
    try:
        answer = await check(health_pb2.HealthCheckRequest(), timeout=TIMEOUT_S)
        return str(health_pb2.HealthCheckResponse.ServingStatus.Name(answer.status))
    except grpc.aio.AioRpcError as error:
        return error.details() or error.code().name
    finally:
        await channel.close()


def main() -> None:
    """Ask one service."""
    parser = argparse.ArgumentParser(prog="python -m lab.compose.health", description=__doc__)
    parser.add_argument("address", help="HOST:PORT of the service")
    parser.add_argument("authority", type=Path, help="certificate of the CA of the service")
    parser.add_argument("identity", type=Path, help="certificate and key of the caller")
    given = parser.parse_args()
    answer = asyncio.run(status(given.address, given.authority, given.identity))
    if answer != "SERVING":
        raise SystemExit(answer)


if __name__ == "__main__":
    main()
