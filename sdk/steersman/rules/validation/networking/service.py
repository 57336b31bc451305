"""Rules of Services."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.services import ip_families
from steersman.rules.validation import names
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import violation
from steersman.rules.validation.networking.addresses import address, load_balancer, network, reachable

if TYPE_CHECKING:
    from steersman.core.v1 import Service, ServiceSpec

TYPES = ("ClusterIP", "NodePort", "LoadBalancer", "ExternalName")
PROTOCOLS = ("TCP", "UDP", "SCTP")
AFFINITY_SECONDS_MAX = 86400
DISTRIBUTIONS = ("PreferClose", "PreferSameZone", "PreferSameNode")
_NO_ADDRESSES = "a Service of type ExternalName has none"


def validate(obj: Service) -> list[FieldViolation]:
    """Return the violations in a Service."""
    spec = obj.spec
    found = one_of("spec.type", spec.type, TYPES)
    found += names.labels("spec.selector", spec.selector)
    found += one_of("spec.sessionAffinity", spec.session_affinity, ("None", "ClientIP"))
    timeout = spec.session_affinity_config.client_ip.timeout_seconds
    if spec.session_affinity == "ClientIP" and not 0 < timeout <= AFFINITY_SECONDS_MAX:
        field = "spec.sessionAffinityConfig.clientIP.timeoutSeconds"
        found += violation(field, f"{timeout} is not from 1 to {AFFINITY_SECONDS_MAX}")
    if spec.type == "ExternalName":
        found += names.subdomain("spec.externalName", spec.external_name.removesuffix("."))
        if spec.cluster_ip not in ("", "None"):
            found += violation("spec.clusterIP", _NO_ADDRESSES)
    elif not spec.ports and spec.cluster_ip != "None":
        found += violation("spec.ports", "required: at least one port")
    if spec.cluster_ip == "None" and spec.type != "ClusterIP" and spec.type != "ExternalName":
        found += violation("spec.clusterIP", f"a Service of type {spec.type} needs an address; None is for ClusterIP")
    found += _addresses(spec)
    found += _ports(spec)
    if spec.external_traffic_policy:
        found += one_of("spec.externalTrafficPolicy", spec.external_traffic_policy, ("Cluster", "Local"))
        if not (spec.type in ("NodePort", "LoadBalancer") or spec.external_ips):
            found += violation("spec.externalTrafficPolicy", "only for a Service that is reached from outside")
    if spec.HasField("internal_traffic_policy"):
        found += one_of("spec.internalTrafficPolicy", spec.internal_traffic_policy, ("Cluster", "Local"))
    if spec.HasField("traffic_distribution"):
        found += one_of("spec.trafficDistribution", spec.traffic_distribution, DISTRIBUTIONS)
    return found + _load_balancer(spec)


def _load_balancer(spec: ServiceSpec) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    for index, text in enumerate(spec.load_balancer_source_ranges):
        network(f"spec.loadBalancerSourceRanges[{index}]", text.strip(" "), found)
    if spec.HasField("load_balancer_class"):
        found += names.label_key("spec.loadBalancerClass", spec.load_balancer_class)
    if spec.health_check_node_port and not (spec.type == "LoadBalancer" and spec.external_traffic_policy == "Local"):
        why = "only for type LoadBalancer with externalTrafficPolicy Local"
        found += violation("spec.healthCheckNodePort", why)
    if spec.type == "LoadBalancer":
        return found
    for field, given in (
        ("loadBalancerSourceRanges", bool(spec.load_balancer_source_ranges)),
        ("loadBalancerClass", spec.HasField("load_balancer_class")),
        ("allocateLoadBalancerNodePorts", spec.HasField("allocate_load_balancer_node_ports")),
    ):
        if given:
            found += violation(f"spec.{field}", f"only for type LoadBalancer, not for {spec.type}")
    return found


def status(obj: Service) -> list[FieldViolation]:
    """Return the violations in a Service's status."""
    found = load_balancer("status.loadBalancer", obj.status.load_balancer)
    if obj.status.load_balancer.ingress and obj.spec.type != "LoadBalancer":
        found += violation("status.loadBalancer.ingress", f"only for type LoadBalancer, not for {obj.spec.type}")
    return found


def _addresses(spec: ServiceSpec) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    if spec.cluster_ips and spec.cluster_ips[0] != spec.cluster_ip:
        found += violation("spec.clusterIPs[0]", "must be the same as spec.clusterIP")
    elif spec.cluster_ip not in ("", "None"):
        found += address("spec.clusterIP", spec.cluster_ip)
    found += _families(spec, 0 if spec.cluster_ip == "None" else len(spec.cluster_ips))
    for index, text in enumerate(spec.external_ips):
        found += reachable(f"spec.externalIPs[{index}]", text)
    return found


def _families(spec: ServiceSpec, addresses: int) -> list[FieldViolation]:
    """Return the violations in the IP families; `addresses` is the number of cluster IPs that belong to them."""
    if spec.type == "ExternalName":
        given = (("ipFamilyPolicy", spec.HasField("ip_family_policy")), ("ipFamilies", bool(spec.ip_families)))
        return [each for name, is_set in given if is_set for each in violation(f"spec.{name}", _NO_ADDRESSES)]
    found: list[FieldViolation] = []
    for name, count in (("ipFamilies", len(spec.ip_families)), ("clusterIPs", len(spec.cluster_ips))):
        if count > len(ip_families.FAMILIES):
            return violation(f"spec.{name}", "at most one for each IP family")
    if spec.HasField("ip_family_policy"):
        found += one_of("spec.ipFamilyPolicy", spec.ip_family_policy, ip_families.POLICIES)
    for index, family in enumerate(spec.ip_families):
        found += one_of(f"spec.ipFamilies[{index}]", family, ip_families.FAMILIES)
        if family in spec.ip_families[:index]:
            found += violation(f"spec.ipFamilies[{index}]", f"{family} is a duplicate")
    for index, text in enumerate(spec.cluster_ips[1:], 1):
        field = f"spec.clusterIPs[{index}]"
        found += address(field, text)
        if spec.cluster_ip == "None" or ip_families.family_of(text) in map(
            ip_families.family_of, spec.cluster_ips[:index]
        ):
            found += violation(field, "only one address of each IP family is allowed, and none besides None")
    for index, (text, family) in enumerate(zip(spec.cluster_ips[:addresses], spec.ip_families, strict=False)):
        if ip_families.family_of(text) != family:
            found += violation(f"spec.clusterIPs[{index}]", f"{text} is not an {family} address")
    if spec.ip_family_policy == ip_families.SINGLE_STACK and max(addresses, len(spec.ip_families)) > 1:
        found += violation("spec.ipFamilyPolicy", "two IP families need PreferDualStack or RequireDualStack")
    return found


def _ports(spec: ServiceSpec) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    seen_names: set[str] = set()
    seen_ports: set[tuple[str, int]] = set()
    seen_node_ports: set[tuple[str, int]] = set()
    for index, port in enumerate(spec.ports):
        field = f"spec.ports[{index}]"
        if port.name:
            found += names.label_1123(f"{field}.name", port.name)
        elif len(spec.ports) > 1:
            found += violation(f"{field}.name", "required if there are several ports")
        if port.name and port.name in seen_names:
            found += violation(f"{field}.name", f"{port.name!r} is a duplicate name")
        seen_names.add(port.name)
        found += names.port_number(f"{field}.port", port.port)
        found += one_of(f"{field}.protocol", port.protocol, PROTOCOLS)
        if (port.protocol, port.port) in seen_ports:
            found += violation(field, f"{port.protocol} {port.port} is a duplicate")
        seen_ports.add((port.protocol, port.port))
        if port.HasField("app_protocol"):
            found += names.label_key(f"{field}.appProtocol", port.app_protocol)
        target = port.target_port
        if target.type == 1:
            found += names.port_name(f"{field}.targetPort", target.str_val)
        else:
            found += names.port_number(f"{field}.targetPort", target.int_val)
        if port.node_port:
            if spec.type == "ClusterIP":
                found += violation(f"{field}.nodePort", "a Service of type ClusterIP has none")
            if (port.protocol, port.node_port) in seen_node_ports:
                found += violation(f"{field}.nodePort", f"{port.protocol} {port.node_port} is a duplicate")
            seen_node_ports.add((port.protocol, port.node_port))
    return found


def validate_update(new: Service, old: Service) -> list[FieldViolation]:
    """Return the changes to a Service that are not allowed."""
    was, is_ = old.spec.cluster_ip, new.spec.cluster_ip
    kept = "ExternalName" not in (old.spec.type, new.spec.type)
    found: list[FieldViolation] = []
    if kept and was and is_ != was:
        found += violation("spec.clusterIP", f"may not change from {was}")
    if kept and was != "None":
        found += _family_changes(new.spec, old.spec)
    if old.spec.type == new.spec.type == "LoadBalancer" and (
        old.spec.load_balancer_class != new.spec.load_balancer_class
    ):
        found += violation("spec.loadBalancerClass", "may not change while the type is LoadBalancer")
    return found


def _family_changes(new: ServiceSpec, old: ServiceSpec) -> list[FieldViolation]:
    """Return the changes of IP families that are not allowed: the second one comes and goes with the policy alone."""
    found: list[FieldViolation] = []
    for name, was, is_ in (
        ("clusterIPs", old.cluster_ips, new.cluster_ips),
        ("ipFamilies", old.ip_families, new.ip_families),
    ):
        if name == "ipFamilies" and was and is_[:1] != was[:1]:
            found += violation("spec.ipFamilies[0]", f"may not change from {was[0]}")
        elif len(was) == 2 and is_[1:] != was[1:]:
            if len(is_) == 2:
                found += violation(f"spec.{name}[1]", f"may not change from {was[1]}")
            elif new.ip_family_policy != ip_families.SINGLE_STACK:
                found += violation("spec.ipFamilyPolicy", f"must be SingleStack to release {was[1]}")
    return found
