"""The load balancer that a Service needs."""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum

from steersman.cloud.v1.cloud_provider_pb2 import EnsureLoadBalancerRequest, NodeReference
from steersman.controller import finalizers
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import Endpoint, EndpointSlice
from steersman.rules.conditions import is_ready, is_terminating
from steersman.rules.nodes.cloud import LOAD_BALANCER_FINALIZER
from steersman.rules.services.endpoints import takes_requests

from controllers.cloud.node_plan import is_initialized

FINALIZER = LOAD_BALANCER_FINALIZER
EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
NAME_CHARACTERS_MAX = 32


class Action(Enum):
    """The call to the cloud provider that a Service needs."""

    NOTHING = "nothing"
    ENSURE = "ensure"
    DELETE = "delete"


def action(service: Service) -> Action:
    """Return the action for a Service. Those with a loadBalancerClass belong to other controllers."""
    wants = service.spec.type == "LoadBalancer"
    if wants and service.spec.HasField("load_balancer_class"):
        return Action.NOTHING
    if wants and not is_terminating(service):
        return Action.ENSURE
    return Action.DELETE if finalizers.has(service, FINALIZER) else Action.NOTHING


def name_of(service: Service) -> str:
    """Return the identifier of a Service's load balancer, as Kubernetes forms it."""
    return f"a{service.metadata.uid.replace('-', '')}"[:NAME_CHARACTERS_MAX]


def is_target(node: Node | None) -> bool:
    """Return whether load balancers may send traffic to a node."""
    return (
        node is not None
        and is_ready(node)
        and is_initialized(node)
        and EXCLUDED not in node.metadata.labels
        and not is_terminating(node)
    )


def is_local(service: Service | None) -> bool:
    """Return whether only nodes with pods of the Service accept its external traffic."""
    return service is not None and service.spec.external_traffic_policy == "Local"


def serving_nodes(slices: Iterable[EndpointSlice]) -> set[str]:
    """Return the names of the nodes with endpoints that serve."""
    return {endpoint.node_name for each in slices for endpoint in each.endpoints if _is_serving(endpoint)}


def _is_serving(endpoint: Endpoint) -> bool:
    return endpoint.conditions.serving if endpoint.conditions.HasField("serving") else takes_requests(endpoint)


def request(service: Service, nodes: Iterable[Node], slices: Iterable[EndpointSlice]) -> EnsureLoadBalancerRequest:
    """Return the request for a Service's load balancer; equal requests need not be repeated.

    Args:
        service: the Service.
        nodes: all nodes.
        slices: the EndpointSlices of the Service.
    """
    made = EnsureLoadBalancerRequest(name=name_of(service))
    metadata = made.service.metadata
    metadata.name, metadata.namespace, metadata.uid = (
        service.metadata.name,
        service.metadata.namespace,
        service.metadata.uid,
    )
    metadata.labels.update(service.metadata.labels)
    metadata.annotations.update(service.metadata.annotations)
    made.service.spec.CopyFrom(service.spec)
    local = serving_nodes(slices) if is_local(service) else None
    for node in sorted(nodes, key=lambda node: node.metadata.name):
        if is_target(node) and (local is None or node.metadata.name in local):
            made.nodes.append(NodeReference(name=node.metadata.name, provider_id=node.spec.provider_id))
    return made
