"""Finds the server of a webhook: an address outside, or a pod behind a Service.

The apiserver may have no route to the pods. So it reaches them through their nodes, as `steer port-forward` does.
"""

from __future__ import annotations

import random
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.pod_pb2 import PodPortForwardRequest, PodPortForwardResponse, PodPortForwardStart
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import Endpoint, EndpointSlice
from steersman.rules.selectors import of_map
from steersman.rules.services.endpoints import takes_requests
from steersman.streams.connection import Connection, Forward
from steersman.streams.duplex import Duplex

from apiserver.registry.registry import Registry
from apiserver.watchcache.watcher import WatchSelector
from component_base.node_channels import NodeChannel, address_of

if TYPE_CHECKING:
    from steersman.admissionregistration import v1 as admission
    from steersman.apiextensions import v1 as apiextensions

    ClientConfig = admission.WebhookClientConfig | apiextensions.WebhookClientConfig

_STREAMS = "/steersman.nodeagent.v1.Streams/"
SERVICE_LABEL = "kubernetes.io/service-name"
HTTPS_PORT = 443


class NoServer(Exception):
    """There is no server to ask."""


@dataclass(frozen=True)
class Server:
    """Where a webhook can be reached.

    Attributes:
        host, port: the address to connect to.
        name: name that the server's certificate must have.
        path: path of the request.
    """

    host: str
    port: int
    name: str
    path: str


class ServerFinder:
    """Finds servers by the watch caches."""

    def __init__(self, registries: Mapping[str, Registry], node_channel: NodeChannel, source: random.Random) -> None:
        self._services = registries["steersman.core.v1.Services"]
        self._slices = registries["steersman.discovery.v1.EndpointSlices"]
        self._nodes = registries["steersman.core.v1.Nodes"]
        self._node_channel = node_channel
        self._source = source

    @asynccontextmanager
    async def find(self, config: ClientConfig) -> AsyncIterator[Server]:
        """Return the server of a `WebhookClientConfig`, which can be reached while the context lasts.

        Raises:
            NoServer: the Service does not exist, or has no pod that is ready.
        """
        if config.HasField("url"):
            parts = urlsplit(config.url)
            host = parts.hostname or ""
            yield Server(host, parts.port or HTTPS_PORT, host, parts.path or "/")
            return
        service = config.service
        name, path = f"{service.name}.{service.namespace}.svc", service.path or "/"
        endpoint, port = self.endpoint(service.namespace, service.name, service.port)
        if endpoint.target_ref.kind != "Pod" or not endpoint.node_name:
            yield Server(endpoint.addresses[0], port, name, path)
            return
        async with Forward(lambda: self.dial(endpoint, port, "PortForward"), address="127.0.0.1", port=0) as local:
            yield Server("127.0.0.1", local, name, path)

    def endpoint(self, namespace: str, name: str, port: int) -> tuple[Endpoint, int]:
        """Return a ready endpoint of a Service, and its port. Raises NoServer."""
        shown = f"Service {namespace}/{name}"
        entry = self._services.cache.get(self._services.key(namespace, name))
        if entry is None:
            raise NoServer(f"{shown} does not exist")
        named = next((each for each in Service.FromString(entry.data).spec.ports if each.port == port), None)
        if named is None:
            raise NoServer(f"{shown} has no port {port}")
        found = []
        selector = WatchSelector(namespace=namespace, labels=of_map({SERVICE_LABEL: name}))
        for _, each in self._slices.cache.select(selector):
            endpoints = EndpointSlice.FromString(each.data)
            ports = [one.port for one in endpoints.ports if one.name == named.name]
            ready = [one for one in endpoints.endpoints if takes_requests(one) and one.addresses]
            found += [(one, ports[0]) for one in ready if ports]
        if not found:
            raise NoServer(f"{shown} has no pod that is ready")
        return self._source.choice(found)

    def dial(self, endpoint: Endpoint, port: int, rpc: str) -> Connection:
        """Return a connection to the pod of an endpoint, which is not open yet, by an rpc of its node."""
        pod = endpoint.target_ref
        entry = self._nodes.cache.get(self._nodes.key("", endpoint.node_name))
        address = address_of(Node.FromString(entry.data)) if entry is not None else ""
        start = PodPortForwardRequest(start=PodPortForwardStart(namespace=pod.namespace, name=pod.name, port=port))
        channel: Any = self._node_channel(endpoint.node_name, address)
        method = channel.stream_stream(
            _STREAMS + rpc,
            request_serializer=PodPortForwardRequest.SerializeToString,
            response_deserializer=PodPortForwardResponse.FromString,
        )
        return Connection(Duplex(method, start))
