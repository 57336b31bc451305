"""Pods whose containers are local processes."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from datetime import UTC, datetime
from typing import Any

import grpc
import pytest
from steersman.core.v1 import Node, Pod
from steersman.core.v1 import pod_pb2 as messages
from steersman.server.grpc_server import GrpcServer
from steersman.server.pki import write_identity
from steersman.server.tls import TLSFiles

from tests.apiserver.objects import pod, service
from tests.support.cli.cluster import Cluster


class Containers:
    """The node agent's service, with containers that always give the same output."""

    def __init__(self) -> None:
        self.asked: list[Any] = []

    async def logs(self, request: Any, context: Any) -> AsyncIterator[Any]:
        self.asked.append(request)
        if request.container == "broken":
            await context.abort(grpc.StatusCode.FAILED_PRECONDITION, "container broken waits to start")
        if request.container == "binary":
            yield messages.PodLogsResponse(data=b"a\x1b[31mred\x1b[0m\x1b[2J\x00\xff\x07z\n")
            return
        # Chunks need not end at line breaks.
        for piece in (f"{request.container} one\n{request.container} t".encode(), b"wo\n", b"end"):
            yield messages.PodLogsResponse(data=piece)

    async def exec(self, requests: Any, context: Any) -> AsyncIterator[Any]:
        start = (await anext(requests)).start
        self.asked.append(start)
        yield messages.PodExecResponse(stdout=" ".join(start.command).encode() + b"\n")
        if start.stdin:
            async for request in requests:
                if request.WhichOneof("message") == "stdin_eof":
                    break
                yield messages.PodExecResponse(stdout=request.stdin.upper())
        yield messages.PodExecResponse(stderr=b"oops\n")
        yield messages.PodExecResponse(exit_code=3 if start.command[0] == "fail" else 0)

    async def attach(self, requests: Any, context: Any) -> AsyncIterator[Any]:
        start = (await anext(requests)).start
        self.asked.append(start)
        yield messages.PodAttachResponse(stdout=f"{start.container} speaks\n".encode())

    async def port_forward(self, requests: Any, context: Any) -> AsyncIterator[Any]:
        start = (await anext(requests)).start
        self.asked.append(start)
        if start.port == 9:
            await context.abort(grpc.StatusCode.UNAVAILABLE, "connection refused")
        yield messages.PodPortForwardResponse()
        async for request in requests:
            if request.eof:
                return
            yield messages.PodPortForwardResponse(data=f"{start.port}:".encode() + request.data)

    def handler(self) -> Any:
        def of(kind: Any, call: Any, request: Any) -> Any:
            return kind(
                call,
                request_deserializer=request.FromString,
                response_serializer=lambda answer: answer.SerializeToString(),
            )

        duplex = grpc.stream_stream_rpc_method_handler
        return grpc.method_handlers_generic_handler(
            "steersman.nodeagent.v1.Streams",
            {
                "Logs": of(grpc.unary_stream_rpc_method_handler, self.logs, messages.PodLogsRequest),
                "Exec": of(duplex, self.exec, messages.PodExecRequest),
                "Attach": of(duplex, self.attach, messages.PodAttachRequest),
                "PortForward": of(duplex, self.port_forward, messages.PodPortForwardRequest),
            },
        )


@pytest.fixture(scope="module")
def containers(cluster: Cluster) -> Iterator[Containers]:
    """Register a node `streams` with this agent."""
    made = Containers()
    folder = cluster.folder
    write_identity(
        folder,
        "streams",
        cluster.authority,
        "system:node:streams",
        groups=["system:nodes"],
        hosts=["streams"],
        now=datetime.now(UTC),
    )
    server = GrpcServer([made.handler()], services=["steersman.nodeagent.v1.Streams"])
    port = server.listen("127.0.0.1:0", TLSFiles(folder / "streams.pem", folder / "streams.pem", folder / "ca.crt"))
    cluster.inside(server.start())
    node = Node()
    node.metadata.name = "streams"
    node.status.addresses.add(type="InternalIP", address="127.0.0.1")
    node.status.daemon_endpoints.kubelet_endpoint.port = port
    cluster.create(node)
    try:
        yield made
    finally:
        cluster.steer("delete", "node/streams")
        cluster.inside(server.stop(0))


def running(name: str, namespace: str, *names: str, **labels: str) -> Pod:
    made = pod(name, namespace, node="streams", **labels)
    del made.spec.containers[:]
    for each in names or ("main",):
        container = made.spec.containers.add(name=each, image="a:1")
    container.ports.add(name="http", container_port=8080)
    made.status.phase = "Running"
    return made


@pytest.fixture
def shop(cluster: Cluster, namespace: str, containers: Containers) -> str:
    front = service("front", ports=(80,))
    front.metadata.namespace = namespace
    front.spec.selector["app"] = "web"
    front.spec.ports[0].target_port.type, front.spec.ports[0].target_port.str_val = 1, "http"
    cluster.create(
        running("web-1", namespace, app="web"),
        running("web-2", namespace, app="web"),
        running("two", namespace, "first", "second"),
        running("odd", namespace, "binary"),
        front,
    )
    return namespace
