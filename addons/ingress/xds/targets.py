"""Names of resources.

Listener, RouteConfiguration      web.shop, web.shop:9000, web.shop.svc.cluster.local:grpc   as clients write them
Cluster, ClusterLoadAssignment    shop/web:9000
Listener of a server              steersman.io/server/0.0.0.0:9000
"""

from __future__ import annotations

import re
from ipaddress import ip_address

from steersman._client.xds import SERVER_PREFIX
from steersman.controller.informer import Key
from steersman.core.v1 import Service
from steersman.server.flags import split_host_port

from addons.ingress.routing.routes import Backend

_LABEL = r"[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?"
_PORT = r"[a-z0-9](?:[-a-z0-9]{0,13}[a-z0-9])?"
_TARGET = re.compile(rf"({_LABEL})\.({_LABEL})(?:\.svc(?:\.cluster\.local)?)?(?::({_PORT}))?")
_CLUSTER = re.compile(rf"({_LABEL})/({_LABEL}):({_PORT})")
# Name of the port that is used if a client names none.
GRPC_PORT = "grpc"


def parse_target(name: str) -> Backend | None:
    """Return the Service of a Listener or RouteConfiguration, with an empty port if the name has none."""
    found = _TARGET.fullmatch(name)
    return Backend(found[2], found[1], found[3] or "") if found is not None else None


def parse_cluster(name: str) -> Backend | None:
    """Return the backend of a Cluster or ClusterLoadAssignment."""
    found = _CLUSTER.fullmatch(name)
    return Backend(*found.groups()) if found is not None else None


def parse_listening(name: str) -> str:
    """Return the "address:port" in the name of a server's Listener; empty if the name is of another kind or invalid."""
    if not name.startswith(SERVER_PREFIX):
        return ""
    address = name.removeprefix(SERVER_PREFIX)
    try:
        host, _ = split_host_port(address)
        ip_address(host)
    except ValueError:
        return ""
    return address


def key_of(backend: Backend) -> Key:
    """Return the key of the Service."""
    return Key(backend.namespace, backend.service)


def port_of(service: Service, port: str) -> int:
    """Return the number of a port, given by name or number; without one: the port "grpc", else the first. 0: none."""
    ports = service.spec.ports
    if port:
        return next((each.port for each in ports if port in (each.name, str(each.port))), 0)
    return next((each.port for each in ports if each.name == GRPC_PORT), ports[0].port if ports else 0)
