"""Plans the EndpointSlices of a Service."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import Endpoint, EndpointSlice
from steersman.rules.conditions import FINISHED
from steersman.rules.owners import owned_by
from steersman.rules.services.ip_families import IPV4

from component_base.certificates.pod_identity import ACCOUNTS, uses_mtls
from controllers.endpoint_slice.distribution import (
    MANAGED_BY_LABEL,
    SERVICE_LABEL,
    Action,
    CreateSlice,
    DeleteSlice,
    Ports,
    distribute,
)
from controllers.endpoint_slice.endpoint import address_of, endpoint_of, ports_of
from controllers.endpoint_slice.hints import Topology, set_hints

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

MANAGED_BY = "endpointslice-controller.k8s.io"
HEADLESS_LABEL = "service.kubernetes.io/headless"
RESERVED_LABELS = frozenset({SERVICE_LABEL, MANAGED_BY_LABEL, HEADLESS_LABEL})
ENDPOINTS_MAX = 100


@dataclass(frozen=True)
class EndpointSlicePlan:
    """Changes to the slices of a Service.

    Attributes:
        actions: the changes.
        missing_hints: why the endpoints have no topology hints though the Service asks for them; empty: they have.
    """

    actions: Sequence[Action] = ()
    missing_hints: str = ""


def plan(
    service: Service | None, pods: Sequence[Pod], slices: Sequence[EndpointSlice], topology: Topology
) -> EndpointSlicePlan:
    """Return the plan.

    Args:
        service: the Service; None when it was deleted.
        pods: pods of its namespace that its selector matches.
        slices: the slices that this controller manages for it.
        topology: the nodes.
    """
    slices = [one for one in slices if not one.metadata.HasField("deletion_timestamp")]
    if service is None:
        return EndpointSlicePlan([DeleteSlice(one) for one in slices])
    if not service.spec.selector or service.spec.type == "ExternalName":
        # As in Kubernetes, a Service that loses its selector keeps its endpoints for its user to manage.
        return EndpointSlicePlan()
    # Services that an older apiserver stored have no families.
    families = [*service.spec.ip_families] or [IPV4]
    actions: list[Action] = [DeleteSlice(one) for one in slices if one.address_type not in families]
    missing_hints = ""
    for family in families:
        same = [one for one in slices if one.address_type == family]
        planned = _plan_family(service, family, pods, same, topology)
        actions += planned.actions
        missing_hints = missing_hints or planned.missing_hints
    if service.metadata.HasField("deletion_timestamp"):
        # Foreground deletion waits for the slices. New ones would delay it forever.
        actions = [action for action in actions if not isinstance(action, CreateSlice)]
    return EndpointSlicePlan(actions, missing_hints)


def _plan_family(
    service: Service, family: str, pods: Sequence[Pod], slices: Sequence[EndpointSlice], topology: Topology
) -> EndpointSlicePlan:
    """Return the plan for the slices of one IP family."""
    desired: dict[Ports, dict[str, Endpoint]] = {}
    endpoints: dict[str, Endpoint] = {}
    for pod in pods:
        address = address_of(pod, family)
        if address and _has_endpoint(service, pod, topology):
            endpoint = endpoint_of(service, pod, address, topology.zones.get(pod.spec.node_name, ""))
            endpoints[pod.metadata.uid] = endpoint
            desired.setdefault(ports_of(service, pod), {})[pod.metadata.uid] = endpoint
    known = {
        _uid_of(endpoint): endpoint.hints.for_zones[0].name
        for one in slices
        for endpoint in one.endpoints
        if endpoint.hints.for_zones
    }
    missing_hints = set_hints(service, endpoints, known, topology)
    # An empty slice means that there are no endpoints, and no slice that they are not known yet.
    template = _template(service, family)
    if uses_mtls(service):
        accounts = {pod.spec.service_account_name for pod in pods if pod.metadata.uid in endpoints}
        template.metadata.annotations[ACCOUNTS] = ",".join(sorted(accounts))
    actions = distribute(template, desired or {(): {}}, slices, _uid_of, ENDPOINTS_MAX)
    return EndpointSlicePlan(actions, missing_hints)


def _has_endpoint(service: Service, pod: Pod, topology: Topology) -> bool:
    """Return whether a pod with an address is an endpoint: it has not finished, and its node exists."""
    if pod.status.phase in FINISHED:
        return False
    node = pod.spec.node_name
    return service.spec.publish_not_ready_addresses or not node or node in topology.zones


def _uid_of(endpoint: Endpoint) -> str:
    return str(endpoint.target_ref.uid)


def _template(service: Service, family: str) -> EndpointSlice:
    made = EndpointSlice(address_type=family)
    made.metadata.namespace = service.metadata.namespace
    made.metadata.generate_name = f"{service.metadata.name}-"
    labels = made.metadata.labels
    labels.update({name: value for name, value in service.metadata.labels.items() if name not in RESERVED_LABELS})
    labels[SERVICE_LABEL], labels[MANAGED_BY_LABEL] = service.metadata.name, MANAGED_BY
    if service.spec.cluster_ip == "None":
        labels[HEADLESS_LABEL] = ""
    made.metadata.owner_references.append(owned_by(service, "Service", "v1"))
    return made
