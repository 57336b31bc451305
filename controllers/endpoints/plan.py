"""The Endpoints of a Service, from its EndpointSlices."""

from __future__ import annotations

from collections.abc import Sequence
from copy import deepcopy

from steersman.core.v1.endpoints_pb2 import EndpointAddress, Endpoints, EndpointSubset
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import Endpoint, EndpointSlice
from steersman.rules.services.endpoints import takes_requests

MANAGED_BY_LABEL, MANAGED_BY = "endpoints.kubernetes.io/managed-by", "endpoint-controller"
HEADLESS_LABEL = "service.kubernetes.io/headless"
OVER_CAPACITY = "endpoints.kubernetes.io/over-capacity"
# Limit the size of the object, because each change rewrites all addresses.
ADDRESSES_MAX = 1000

Ports = tuple[tuple[str, int, str, str], ...]


def is_ours(service: Service, existing: Endpoints | None) -> bool:
    """Return whether the Endpoints are derived from slices. Without a selector, users may manage them."""
    if service.spec.selector or existing is None:
        return True
    return existing.metadata.labels.get(MANAGED_BY_LABEL) == MANAGED_BY


def released(service: Service, existing: Endpoints) -> Endpoints:
    """Return the Endpoints of a Service that has lost its selector. Its user manages them from now on."""
    result = deepcopy(existing)
    del result.metadata.labels[MANAGED_BY_LABEL]
    result.metadata.owner_references.add(
        api_version="v1", kind="Service", name=service.metadata.name, uid=service.metadata.uid
    )
    return result


def endpoints_of(service: Service, slices: Sequence[EndpointSlice]) -> Endpoints:
    """Return the Endpoints of a Service from its slices, with one subset per combination of ports."""
    made = Endpoints()
    made.metadata.name, made.metadata.namespace = service.metadata.name, service.metadata.namespace
    made.metadata.labels.update(service.metadata.labels)
    made.metadata.labels[MANAGED_BY_LABEL] = MANAGED_BY
    if service.spec.cluster_ip == "None":
        made.metadata.labels[HEADLESS_LABEL] = ""
    found = {each.address_type for each in slices if each.address_type != "FQDN"}
    # Endpoints have one family: the Service's first one.
    families = [family for family in (*service.spec.ip_families, *sorted(found)) if family in found]
    subsets: dict[Ports, EndpointSubset] = {}
    for one in slices:
        if one.address_type not in families[:1]:
            continue
        if service.spec.ports and not one.ports:
            # These pods lack the named target ports.
            continue
        ports = tuple(sorted((each.name, each.port, each.protocol, each.app_protocol) for each in one.ports))
        subset = subsets.setdefault(ports, EndpointSubset())
        for endpoint in one.endpoints:
            ready = takes_requests(endpoint)
            if ready or not endpoint.conditions.terminating:
                (subset.addresses if ready else subset.not_ready_addresses).extend(_addresses(endpoint))
    room = ADDRESSES_MAX
    for ports, subset in sorted(subsets.items()):
        room -= _fit(subset, room)
        if not subset.addresses and not subset.not_ready_addresses:
            continue
        for name, number, protocol, app_protocol in ports:
            port = subset.ports.add(name=name, port=number, protocol=protocol)
            if app_protocol:
                port.app_protocol = app_protocol
        made.subsets.append(subset)
    if room < 0:
        made.metadata.annotations[OVER_CAPACITY] = "truncated"
    return made


def _fit(subset: EndpointSubset, room: int) -> int:
    """Sort the addresses and truncate them to the limit, dropping unready ones first; return the original number."""
    count = len(subset.addresses) + len(subset.not_ready_addresses)
    for addresses in (subset.addresses, subset.not_ready_addresses):
        kept = sorted(addresses, key=lambda each: each.ip)[: max(0, room)]
        del addresses[:]
        addresses.extend(kept)
        room -= len(kept)
    return count


def _addresses(endpoint: Endpoint) -> list[EndpointAddress]:
    found = []
    for ip in endpoint.addresses:
        address = EndpointAddress(ip=ip, hostname=endpoint.hostname)
        if endpoint.node_name:
            address.node_name = endpoint.node_name
        if endpoint.HasField("target_ref"):
            address.target_ref.CopyFrom(endpoint.target_ref)
        found.append(address)
    return found


def same(one: Endpoints, other: Endpoints) -> bool:
    """Return whether two Endpoints are equal, apart from metadata that this controller does not manage."""
    return bool(
        list(one.subsets) == list(other.subsets)
        and one.metadata.labels == other.metadata.labels
        and one.metadata.annotations.get(OVER_CAPACITY) == other.metadata.annotations.get(OVER_CAPACITY)
    )
