"""A node agent without containers, whose pods are servers of the test."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import grpc
import pytest
from steersman.client import Api
from steersman.core.v1 import Node
from steersman.core.v1.pod_pb2 import PodPortForwardRequest, PodPortForwardResponse
from steersman.server.grpc_server import GrpcServer
from steersman.server.pki import write_identity
from steersman.server.tls import TLSFiles

from tests.support.apiserver.server import Served

STREAMS = "steersman.nodeagent.v1.Streams"


class NodeAgent:
    """Forwards every port of every pod to one port on this computer."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.asked: list[tuple[str, str, int]] = []

    async def forward(self, requests: AsyncIterator[Any], context: Any) -> AsyncIterator[PodPortForwardResponse]:
        start = (await anext(requests)).start
        self.asked.append((start.namespace, start.name, start.port))
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port)

        async def send() -> None:
            async for request in requests:
                writer.write(request.data)

        sending = asyncio.create_task(send())
        try:
            yield PodPortForwardResponse()
            while data := await reader.read(65536):
                yield PodPortForwardResponse(data=data)
        finally:
            sending.cancel()
            writer.close()


@pytest.fixture
async def agent(served: Served, api: Api, tmp_path: Path) -> AsyncIterator[NodeAgent]:
    """Run the agent of the node n1."""
    made = NodeAgent(0)
    handler = grpc.stream_stream_rpc_method_handler(
        made.forward,
        request_deserializer=PodPortForwardRequest.FromString,
        response_serializer=PodPortForwardResponse.SerializeToString,
    )
    server = GrpcServer(
        [grpc.method_handlers_generic_handler(STREAMS, {"PortForward": handler, "Connect": handler})],
        services=[STREAMS],
    )
    identity = write_identity(
        tmp_path, "n1", served.authority, "system:node:n1", groups=["system:nodes"], hosts=["n1"], now=datetime.now(UTC)
    )
    port = server.listen("127.0.0.1:0", TLSFiles.of(identity, served.ca), require_client=True)
    await server.start()
    node = Node()
    node.metadata.name = "n1"
    node.status.addresses.add(type="InternalIP", address="127.0.0.1")
    node.status.daemon_endpoints.kubelet_endpoint.port = port
    await api.nodes.create(node)
    yield made
    await server.stop(0)
