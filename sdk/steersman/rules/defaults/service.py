"""Defaults of Services."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.meta.v1.values_pb2 import IntOrString

if TYPE_CHECKING:
    from steersman.core.v1 import LoadBalancerStatus, Service

EXTERNAL = ("NodePort", "LoadBalancer")


def service(obj: Service) -> None:
    """Fill in a Service, except for allocated addresses and ports and what depends on the cluster's IP families."""
    spec = obj.spec
    spec.type = spec.type or "ClusterIP"
    spec.session_affinity = spec.session_affinity or "None"
    if spec.session_affinity == "None":
        spec.ClearField("session_affinity_config")
    elif not spec.session_affinity_config.client_ip.HasField("timeout_seconds"):
        spec.session_affinity_config.client_ip.timeout_seconds = 10800
    for port in spec.ports:
        port.protocol = port.protocol or "TCP"
        target = port.target_port
        if not (target.str_val if target.type else target.int_val):
            port.target_port.CopyFrom(IntOrString(int_val=port.port))
    if spec.type in EXTERNAL or spec.external_ips:
        spec.external_traffic_policy = spec.external_traffic_policy or "Cluster"
    if spec.type != "ExternalName" and not spec.HasField("internal_traffic_policy"):
        spec.internal_traffic_policy = "Cluster"
    if spec.type == "LoadBalancer" and not spec.HasField("allocate_load_balancer_node_ports"):
        spec.allocate_load_balancer_node_ports = True
    if spec.cluster_ips == [""]:
        del spec.cluster_ips[:]
    if spec.cluster_ip and not spec.cluster_ips:
        spec.cluster_ips.append(spec.cluster_ip)
    elif spec.cluster_ips and not spec.cluster_ip:
        spec.cluster_ip = spec.cluster_ips[0]


def load_balancer(status: LoadBalancerStatus) -> None:
    """Set the defaults of a load balancer's status."""
    for point in status.ingress:
        if point.ip and not point.HasField("ip_mode"):
            point.ip_mode = "VIP"
