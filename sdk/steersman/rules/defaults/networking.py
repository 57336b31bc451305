"""Defaults of Ingresses, their classes, NetworkPolicies and Endpoints."""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.core.v1 import Endpoints
    from steersman.discovery.v1 import EndpointSlice
    from steersman.networking.v1 import IngressClass, NetworkPolicy


def network_policy(obj: NetworkPolicy) -> None:
    """Fill in a NetworkPolicy."""
    spec = obj.spec
    spec.pod_selector.SetInParent()
    for port in chain(*(rule.ports for rule in spec.ingress), *(rule.ports for rule in spec.egress)):
        if not port.HasField("protocol"):
            port.protocol = "TCP"
    if not spec.policy_types:
        spec.policy_types.append("Ingress")
        if spec.egress:
            spec.policy_types.append("Egress")


def ingress_class(obj: IngressClass) -> None:
    """Fill in an IngressClass."""
    if obj.spec.HasField("parameters") and not obj.spec.parameters.HasField("scope"):
        obj.spec.parameters.scope = "Cluster"


def endpoints(obj: Endpoints) -> None:
    """Fill in Endpoints."""
    for subset in obj.subsets:
        for port in subset.ports:
            port.protocol = port.protocol or "TCP"


def endpoint_slice(obj: EndpointSlice) -> None:
    """Fill in the names and protocols of ports."""
    for port in obj.ports:
        if not port.HasField("name"):
            port.name = ""
        if not port.HasField("protocol"):
            port.protocol = "TCP"
