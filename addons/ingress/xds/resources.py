"""Envoy's messages for a Service."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from envoy.cluster_pb2 import Cluster
from envoy.core_pb2 import AggregatedConfigSource, ConfigSource
from envoy.endpoint_pb2 import ClusterLoadAssignment
from envoy.http_connection_manager_pb2 import HttpConnectionManager
from envoy.listener_pb2 import Listener
from envoy.route_pb2 import NonForwardingAction, RouteAction, RouteConfiguration, RouteMatch
from envoy.route_pb2 import Route as EnvoyRoute
from envoy.router_pb2 import Router
from envoy.tls_pb2 import (
    CertificateProviderPluginInstance,
    CertificateValidationContext,
    CommonTlsContext,
    DownstreamTlsContext,
    UpstreamTlsContext,
)
from google.protobuf.wrappers_pb2 import BoolValue
from steersman._client.xds import CERTIFICATE_PROVIDER
from steersman.server.flags import split_host_port

from addons.ingress.routing.routes import Route

_ADS = ConfigSource(ads=AggregatedConfigSource())
_TLS_SOCKET = "envoy.transport_sockets.tls"


def listener(name: str) -> Listener:
    """Return the listener of a target. Its routes have the same name."""
    manager = HttpConnectionManager()
    manager.rds.config_source.CopyFrom(_ADS)
    manager.rds.route_config_name = name
    manager.http_filters.add(name="router").typed_config.Pack(Router())
    made = Listener(name=name)
    made.api_listener.api_listener.Pack(manager)
    return made


def route_configuration(name: str, cluster: str, routes: Sequence[Route]) -> RouteConfiguration:
    """Return the routes of a target: to a cluster, or as the GRPCRoutes of the Service say."""
    made = RouteConfiguration(name=name)
    host = made.virtual_hosts.add(name=name, domains=["*"])
    if routes:
        host.routes.extend(map(_route, sorted(routes, key=lambda each: each.order)))
    else:
        host.routes.add(match=RouteMatch(prefix=""), route=RouteAction(cluster=cluster))
    return made


def _route(route: Route) -> EnvoyRoute:
    assert route.rule is not None
    data = route.rule.data
    made = EnvoyRoute()
    if "rpc" in data:
        # The name of a method is a word, so it is no expression.
        made.match.safe_regex.regex = f"/[^/]+{data['rpc']}"
    elif route.is_exact:
        made.match.path = route.path
    else:
        made.match.prefix = route.path if route.path == "/" else f"{route.path}/"
    for variable, value in data.get("headers", []):
        made.match.headers.add(name=variable.removeprefix("http_").replace("_", "-"), exact_match=value)
    for target in data["targets"]:
        made.route.weighted_clusters.clusters.add(name=target["backend"] or "none").weight.value = target["weight"]
    return made


def cluster(name: str, identities: Iterable[str] | None = None) -> Cluster:
    """Return a cluster that spreads requests evenly over its endpoints.

    Args:
        name: its name.
        identities: SPIFFE IDs of the servers, with which clients use mTLS; None: clients choose their credentials.
    """
    made = Cluster(name=name, type=Cluster.EDS, lb_policy=Cluster.ROUND_ROBIN)
    made.eds_cluster_config.eds_config.CopyFrom(_ADS)
    if identities is not None:
        context = UpstreamTlsContext(common_tls_context=_tls())
        validation = context.common_tls_context.validation_context
        # Without any matcher, clients would accept all pods of the cluster.
        for each in sorted(identities) or ("none",):
            validation.match_subject_alt_names.add(exact=each)
        made.transport_socket.name = _TLS_SOCKET
        made.transport_socket.typed_config.Pack(context)
    return made


def server_listener(name: str, address: str) -> Listener:
    """Return the listener of a gRPC server at "address:port", which accepts clients with a pod's certificate."""
    manager = HttpConnectionManager()
    host = manager.route_config.virtual_hosts.add(name="all", domains=["*"])
    host.routes.add(match=RouteMatch(prefix=""), non_forwarding_action=NonForwardingAction())
    manager.http_filters.add(name="router").typed_config.Pack(Router())
    made = Listener(name=name)
    socket = made.address.socket_address
    socket.address, socket.port_value = split_host_port(address)
    chain = made.filter_chains.add()
    chain.filters.add(name="http").typed_config.Pack(manager)
    chain.transport_socket.name = _TLS_SOCKET
    chain.transport_socket.typed_config.Pack(
        DownstreamTlsContext(common_tls_context=_tls(), require_client_certificate=BoolValue(value=True))
    )
    return made


def _tls() -> CommonTlsContext:
    provider = CertificateProviderPluginInstance(instance_name=CERTIFICATE_PROVIDER)
    return CommonTlsContext(
        tls_certificate_provider_instance=provider,
        validation_context=CertificateValidationContext(ca_certificate_provider_instance=provider),
    )


def load_assignment(name: str, addresses: Iterable[str]) -> ClusterLoadAssignment:
    """Return the endpoints of a cluster, given as "address:port"."""
    made = ClusterLoadAssignment(cluster_name=name)
    locality = made.endpoints.add()
    locality.load_balancing_weight.value = 1
    # gRPC needs a locality, although it may be empty.
    locality.locality.SetInParent()
    for address in addresses:
        socket = locality.lb_endpoints.add().endpoint.address.socket_address
        socket.address, socket.port_value = split_host_port(address)
    return made
