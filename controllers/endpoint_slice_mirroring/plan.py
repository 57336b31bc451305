"""Plans the EndpointSlices that mirror custom Endpoints."""

from __future__ import annotations

from collections.abc import Sequence

from steersman.core.v1.endpoints_pb2 import EndpointAddress, Endpoints
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import Endpoint, EndpointSlice
from steersman.rules.owners import owned_by
from steersman.rules.services.ip_families import FAMILIES, family_of

from controllers.endpoint_slice.distribution import MANAGED_BY_LABEL, SERVICE_LABEL, Action, Ports, distribute
from controllers.endpoints import plan as endpoints_plan

MANAGED_BY = "endpointslicemirroring-controller.k8s.io"
SKIP_LABEL = "endpointslice.kubernetes.io/skip-mirror"
LEADER_ANNOTATION = "control-plane.alpha.kubernetes.io/leader"
IGNORED_ANNOTATIONS = frozenset(
    {"kubectl.kubernetes.io/last-applied-configuration", "endpoints.kubernetes.io/last-change-trigger-time"}
)
# One slice for each combination of ports, up to the limit of the apiserver.
ENDPOINTS_MAX = 1000


def is_mirrored(service: Service | None, endpoints: Endpoints | None) -> bool:
    """Return whether a user manages the Endpoints of a Service, and did not forbid to mirror them."""
    if service is None or endpoints is None or service.spec.selector:
        return False
    labels = endpoints.metadata.labels
    if labels.get(endpoints_plan.MANAGED_BY_LABEL) == endpoints_plan.MANAGED_BY:
        return False
    return labels.get(SKIP_LABEL) != "true" and LEADER_ANNOTATION not in endpoints.metadata.annotations


def plan(service: Service | None, endpoints: Endpoints | None, slices: Sequence[EndpointSlice]) -> list[Action]:
    """Return the changes of the mirrored slices.

    Args:
        service: the Service; None if it does not exist.
        endpoints: the Endpoints of the same name; None if they do not exist.
        slices: the slices that this controller manages for them.
    """
    slices = [one for one in slices if not one.metadata.HasField("deletion_timestamp")]
    desired: dict[str, dict[Ports, dict[str, Endpoint]]] = {family: {} for family in FAMILIES}
    template = EndpointSlice()
    if endpoints is not None and is_mirrored(service, endpoints):
        template = _template(endpoints)
        for subset in endpoints.subsets:
            ports = tuple((port.name, port.protocol, port.port, port.app_protocol) for port in subset.ports)
            # An address that is ready in one subset is ready.
            for ready, addresses in ((False, subset.not_ready_addresses), (True, subset.addresses)):
                for address in addresses:
                    same_ports = desired[family_of(address.ip)].setdefault(ports, {})
                    same_ports[address.ip] = _endpoint(address, ready=ready)
    actions: list[Action] = []
    for family, wanted in desired.items():
        template.address_type = family
        same = [one for one in slices if one.address_type == family]
        actions += distribute(template, wanted, same, _address_of, ENDPOINTS_MAX)
    return actions


def _address_of(endpoint: Endpoint) -> str:
    return str(endpoint.addresses[0]) if endpoint.addresses else ""


def _endpoint(address: EndpointAddress, *, ready: bool) -> Endpoint:
    made = Endpoint(addresses=[address.ip], hostname=address.hostname or None, node_name=address.node_name or None)
    made.conditions.ready = ready
    if address.HasField("target_ref"):
        made.target_ref.CopyFrom(address.target_ref)
    return made


def _template(endpoints: Endpoints) -> EndpointSlice:
    metadata = endpoints.metadata
    made = EndpointSlice()
    made.metadata.namespace, made.metadata.generate_name = metadata.namespace, f"{metadata.name}-"
    made.metadata.labels.update(metadata.labels)
    made.metadata.labels.update({SERVICE_LABEL: metadata.name, MANAGED_BY_LABEL: MANAGED_BY})
    annotations = {name: value for name, value in metadata.annotations.items() if name not in IGNORED_ANNOTATIONS}
    made.metadata.annotations.update(annotations)
    made.metadata.owner_references.append(owned_by(endpoints, "Endpoints", "v1"))
    return made
