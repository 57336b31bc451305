"""The endpoint of a pod: its address, ports and conditions."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.core.v1.references_pb2 import ObjectReference
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import Endpoint
from steersman.rules.conditions import is_ready
from steersman.rules.services.ip_families import family_of

from controllers.endpoint_slice.distribution import Ports

if TYPE_CHECKING:
    from steersman.core.v1 import Pod


def ports_of(service: Service, pod: Pod) -> Ports:
    """Return the Service's ports resolved for a pod, without named ports that the pod does not have."""
    found: list[tuple[str, str, int, str]] = []
    for port in service.spec.ports:
        target = port.target_port
        number = _port_number(pod, target.str_val, port.protocol) if target.type == 1 else target.int_val
        if number:
            found.append((port.name, port.protocol, number, port.app_protocol))
    return tuple(found)


def _port_number(pod: Pod, name: str, protocol: str) -> int:
    """Return the number of a named port; 0 if no container has one."""
    sidecars = (each for each in pod.spec.init_containers if each.restart_policy == "Always")
    for container in (*pod.spec.containers, *sidecars):
        for declared in container.ports:
            if declared.name == name and declared.protocol == protocol:
                return int(declared.container_port)
    return 0


def address_of(pod: Pod, family: str) -> str:
    """Return the address of a pod in an IP family; empty if it has none."""
    addresses = [each.ip for each in pod.status.pod_ips] or [pod.status.pod_ip]
    return next((address for address in addresses if address and family_of(address) == family), "")


def endpoint_of(service: Service, pod: Pod, address: str, zone: str) -> Endpoint:
    """Return the endpoint of a pod at one of its addresses, on a node in a zone; empty: the node has none."""
    terminating = pod.metadata.HasField("deletion_timestamp")
    serving = is_ready(pod)
    endpoint = Endpoint(
        addresses=[address],
        node_name=pod.spec.node_name or None,
        zone=zone or None,
        target_ref=ObjectReference(
            kind="Pod", namespace=pod.metadata.namespace, name=pod.metadata.name, uid=pod.metadata.uid
        ),
    )
    endpoint.conditions.ready = service.spec.publish_not_ready_addresses or (serving and not terminating)
    endpoint.conditions.serving = serving
    endpoint.conditions.terminating = terminating
    if pod.spec.hostname and pod.spec.subdomain == service.metadata.name:
        endpoint.hostname = pod.spec.hostname
    return endpoint


def state_of(pod: Pod) -> tuple[object, ...]:
    """Return everything about a pod that its endpoints depend on."""
    metadata, spec, status = pod.metadata, pod.spec, pod.status
    return (
        dict(metadata.labels),
        metadata.uid,
        metadata.HasField("deletion_timestamp"),
        spec.node_name,
        spec.hostname,
        spec.subdomain,
        status.phase,
        status.pod_ip,
        tuple(each.ip for each in status.pod_ips),
        is_ready(pod),
    )
