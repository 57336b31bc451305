"""Webhooks behind a Service, which the apiserver reaches through the node of their pod."""

from __future__ import annotations

import asyncio
import base64
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import grpc
import pytest
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import Node
from steersman.core.v1.pod_pb2 import PodPortForwardRequest, PodPortForwardResponse
from steersman.discovery.v1 import EndpointSlice
from steersman.server.grpc_server import GrpcServer
from steersman.server.pki import write_identity
from steersman.server.tls import TLSFiles

from tests.apiserver.objects import config_map, namespace, service
from tests.support.apiserver.server import Served
from tests.support.apiserver.webhooks import configuration, enforce
from tests.support.eventually import eventually
from tests.support.webhook_server import denied, webhook_server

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
    server = GrpcServer([grpc.method_handlers_generic_handler(STREAMS, {"PortForward": handler})], services=[STREAMS])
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


async def test_a_webhook_behind_a_service(served: Served, api: Api, agent: NodeAgent, tmp_path: Path) -> None:
    hooks = service("hooks", ports=(443,))
    await api.services.create(hooks)
    endpoints = EndpointSlice(address_type="IPv4")
    endpoints.metadata.name, endpoints.metadata.namespace = "hooks-1", "default"
    endpoints.metadata.labels["kubernetes.io/service-name"] = "hooks"
    endpoints.ports.add(name="p443", port=8443)
    endpoint = endpoints.endpoints.add(addresses=["10.1.0.5"], node_name="n1")
    endpoint.conditions.ready = True
    endpoint.target_ref.kind, endpoint.target_ref.namespace, endpoint.target_ref.name = "Pod", "default", "hook"
    await api.endpointslices.create(endpoints)
    await api.namespaces.create(namespace("shop"))
    registries = served.apiserver.registries
    await eventually(lambda: len(registries["steersman.discovery.v1.EndpointSlices"].cache) >= 2)
    async with webhook_server(tmp_path, lambda request: denied("asked"), "hooks.default.svc") as server:
        agent.port = server.port
        authority = base64.b64encode(server.authority).decode()
        config = {"service": {"namespace": "default", "name": "hooks"}, "caBundle": authority}
        await enforce(served, api, configuration("Validating", config))
        with pytest.raises(errors.Forbidden, match="asked"):
            await api.configmaps.create(config_map(namespace="shop"))
        assert agent.asked == [("default", "hook", 8443)]
        with pytest.raises(errors.Forbidden, match="asked"):
            await api.configmaps.create(config_map())
    with pytest.raises(errors.FailedPrecondition, match=r"webhook 'a\.example\.org'"):
        await api.configmaps.create(config_map(namespace="shop"))
