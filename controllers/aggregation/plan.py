"""The availability of an APIService, as far as its Service shows it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from steersman.apiregistration.v1.api_service_pb2 import APIServiceSpec
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice
from steersman.rules.services.endpoints import takes_requests


@dataclass(frozen=True)
class Availability:
    """The content of the condition `Available`."""

    is_available: bool
    reason: str
    message: str


def availability(spec: APIServiceSpec, service: Service | None, slices: Iterable[EndpointSlice]) -> Availability | None:
    """Return the availability, given the Service and its slices; None if it depends on a response of the server."""
    if not spec.HasField("service"):
        return Availability(True, "Local", "The apiserver serves this API itself")
    shown = f"Service {spec.service.namespace}/{spec.service.name}"
    if service is None:
        return Availability(False, "ServiceNotFound", f"{shown} does not exist")
    port = next((each for each in service.spec.ports if each.port == spec.service.port), None)
    if port is None:
        return Availability(False, "ServicePortError", f"{shown} has no port {spec.service.port}")
    with_port = (each for each in slices if any(one.name == port.name for one in each.ports))
    if not any(takes_requests(endpoint) for each in with_port for endpoint in each.endpoints):
        return Availability(False, "MissingEndpoints", f"{shown} has no pod that is ready")
    return None
