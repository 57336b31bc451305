"""The resources of Services, encoded once for all clients."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence, Set
from functools import lru_cache

from envoy.cluster_pb2 import Cluster
from envoy.endpoint_pb2 import ClusterLoadAssignment
from envoy.listener_pb2 import Listener
from envoy.route_pb2 import RouteConfiguration
from google.protobuf.any_pb2 import Any as PackedAny
from google.protobuf.message import Message
from steersman.controller.informer import Key

from addons.ingress.backends import Backends
from addons.ingress.routing.routes import Backend, Route
from addons.ingress.xds import resources, targets
from component_base.certificates.pod_identity import spiffe_id, uses_mtls

_PREFIX = "type.googleapis.com/"
CLUSTERS, ENDPOINTS, LISTENERS, ROUTES = (
    _PREFIX + each.DESCRIPTOR.full_name for each in (Cluster, ClusterLoadAssignment, Listener, RouteConfiguration)
)
# Clusters come before the routes that name them, as Envoy's protocol recommends.
TYPES = (CLUSTERS, ENDPOINTS, LISTENERS, ROUTES)


def backend_of(type_url: str, name: str) -> Backend | None:
    """Return the backend in the name of a resource; None if the name is invalid."""
    return targets.parse_cluster(name) if type_url in (CLUSTERS, ENDPOINTS) else targets.parse_target(name)


@lru_cache(maxsize=1024)
def _server_listener(name: str, address: str) -> PackedAny:
    packed = PackedAny()
    packed.Pack(resources.server_listener(name, address), deterministic=True)
    return packed


class ResourceCache:
    """Resources of the Services that clients watch."""

    def __init__(self, backends: Backends) -> None:
        self._backends = backends
        self._routes: Mapping[Key, Sequence[Route]] = {}
        self._has_routes = asyncio.Event()
        self._watchers: dict[Key, set[asyncio.Event]] = {}
        # By Service, type and name. Only for Services with watchers.
        self._encoded: dict[Key, dict[tuple[str, str], PackedAny | None]] = {}
        backends.on_change(self._forget)

    async def synced(self) -> None:
        """Wait until all Services and their routes are known."""
        await self._backends.synced()
        await self._has_routes.wait()

    def set_routes(self, routes: Mapping[Key, Sequence[Route]]) -> None:
        """Set the routes of GRPCRoutes by their Service."""
        changed = {key for key in {*routes, *self._routes} if routes.get(key) != self._routes.get(key)}
        self._routes = routes
        self._has_routes.set()
        for key in changed:
            self._forget(key)

    def _forget(self, key: Key) -> None:
        self._encoded.pop(key, None)
        for event in self._watchers.get(key, ()):
            event.set()

    def watch(self, event: asyncio.Event, old: Set[Key], new: Set[Key]) -> None:
        """Set the event when one of the `new` Services changes, and no longer for the `old` ones."""
        for key in new - old:
            self._watchers.setdefault(key, set()).add(event)
        for key in old - new:
            watchers = self._watchers[key]
            watchers.discard(event)
            if not watchers:
                del self._watchers[key]
                self._encoded.pop(key, None)

    def find(self, type_url: str, name: str) -> PackedAny | None:
        """Return a resource of a watched Service, or the listener of a server; None if it does not exist."""
        address = targets.parse_listening(name) if type_url == LISTENERS else ""
        if address:
            return _server_listener(name, address)
        backend = backend_of(type_url, name)
        if backend is None:
            return None
        encoded = self._encoded.setdefault(targets.key_of(backend), {})
        if (type_url, name) not in encoded:
            made = self._make(type_url, name, backend)
            packed = PackedAny()
            if made is not None:
                packed.Pack(made, deterministic=True)
            encoded[type_url, name] = packed if made is not None else None
        return encoded[type_url, name]

    def _make(self, type_url: str, name: str, backend: Backend) -> Message | None:
        key = targets.key_of(backend)
        service = self._backends.services.shared.get(key)
        port = targets.port_of(service, backend.port) if service is not None else 0
        if not port:
            return None
        if type_url == LISTENERS:
            return resources.listener(name)
        if type_url == CLUSTERS:
            if service is None or not uses_mtls(service):
                return resources.cluster(name)
            return resources.cluster(name, {spiffe_id(key.namespace, each) for each in self._backends.accounts(key)})
        if type_url == ENDPOINTS:
            return resources.load_assignment(name, self._backends.addresses(backend))
        return resources.route_configuration(name, str(backend._replace(port=str(port))), self._routes.get(key, ()))
