"""Services, with cluster IPs and node ports from the cluster's ranges."""

from __future__ import annotations

from typing import ClassVar

from steersman.core.v1.service_pb2 import Service, ServiceSpec
from steersman.errors import FieldViolation
from steersman.rules.defaults import service as defaulting
from steersman.rules.services import ip_families
from steersman.rules.validation import names
from steersman.rules.validation.networking import service as validation
from typing_extensions import override

from apiserver.registry.allocation import CLUSTER_IPS, NODE_PORTS
from apiserver.registry.strategy import AllocationRequest, Strategy

_WITH_NODE_PORTS = ("NodePort", "LoadBalancer")


class ServiceStrategy(Strategy[Service]):
    """Allocates a cluster IP and node ports where the type of the Service needs them."""

    message = Service
    fields: ClassVar = {
        "spec.clusterIP": lambda service: str(service.spec.cluster_ip),
        "spec.type": lambda service: str(service.spec.type),
    }

    @override
    def default(self, obj: Service) -> None:
        defaulting.service(obj)

    @override
    def prepare_create(self, obj: Service) -> None:
        super().prepare_create(obj)
        defaulting.service(obj)
        ip_families.complete(obj.spec, None, self.families)

    @override
    def prepare_update(self, new: Service, old: Service) -> None:
        # Allocated values stay if the update leaves them out, and are released if the type no longer has them.
        if new.spec.type == "ExternalName":
            new.spec.ClearField("cluster_ip")
            new.spec.ClearField("cluster_ips")
            if old.spec.type != "ExternalName" and new.spec.internal_traffic_policy == old.spec.internal_traffic_policy:
                new.spec.ClearField("internal_traffic_policy")
        elif old.spec.cluster_ip and not (new.spec.cluster_ip or new.spec.cluster_ips):
            new.spec.cluster_ip = old.spec.cluster_ip
            new.spec.cluster_ips.extend(old.spec.cluster_ips)
        ip_families.complete(new.spec, old.spec, self.families)
        _drop_unneeded(new.spec, old.spec)
        if _has_health_check(new.spec) and not new.spec.health_check_node_port:
            new.spec.health_check_node_port = old.spec.health_check_node_port
        before = {(port.protocol, port.port): port.node_port for port in old.spec.ports}
        for port in new.spec.ports:
            if _has_node_ports(new.spec):
                port.node_port = port.node_port or before.get((port.protocol, port.port), 0)
            elif old.spec.type in _WITH_NODE_PORTS:
                port.node_port = 0

    @override
    def prepare_status_update(self, new: Service, old: Service) -> None:
        defaulting.load_balancer(new.status.load_balancer)

    @override
    def validate(self, obj: Service) -> list[FieldViolation]:
        return validation.validate(obj)

    @override
    def validate_create(self, obj: Service) -> list[FieldViolation]:
        return ip_families.unavailable(obj.spec, self.families)

    @override
    def validate_update(self, new: Service, old: Service) -> list[FieldViolation]:
        found = validation.validate_update(new, old)
        if (new.spec.ip_family_policy, new.spec.ip_families) != (old.spec.ip_family_policy, old.spec.ip_families):
            found += ip_families.unavailable(new.spec, self.families)
        return found

    @override
    def validate_status_update(self, new: Service, old: Service) -> list[FieldViolation]:
        return validation.status(new)

    @override
    def validate_name(self, name: str) -> list[FieldViolation]:
        return names.label_1035("metadata.name", name)

    @override
    def needed_allocations(self, obj: Service, old: Service | None) -> list[AllocationRequest]:
        holds = set(self.held_allocations(old)) if old is not None else set()
        spec = obj.spec
        needed: list[AllocationRequest] = []
        if spec.type != "ExternalName" and spec.cluster_ip != "None":
            for index, family in enumerate(spec.ip_families):
                address = spec.cluster_ips[index] if index < len(spec.cluster_ips) else ""
                if (CLUSTER_IPS, address) not in holds:
                    needed.append(AllocationRequest(CLUSTER_IPS, address, _put_address, family))
        if _has_node_ports(spec):
            by_number: dict[int, list[str]] = {}
            for index, port in enumerate(spec.ports):
                # TCP and UDP ports can share a node port, which is then allocated once.
                if port.node_port and (NODE_PORTS, str(port.node_port)) in holds:
                    continue
                if port.node_port and by_number.setdefault(port.node_port, []):
                    continue
                by_number.setdefault(port.node_port, []).append(port.protocol)
                value = str(port.node_port) if port.node_port else ""
                needed.append(AllocationRequest(NODE_PORTS, value, _PutNodePort(index)))
        number = spec.health_check_node_port
        if _has_health_check(spec) and (NODE_PORTS, str(number)) not in holds:
            needed.append(AllocationRequest(NODE_PORTS, str(number or ""), _put_health_check_port))
        return needed

    @override
    def held_allocations(self, obj: Service) -> list[tuple[str, str]]:
        taken: list[tuple[str, str]] = []
        if obj.spec.cluster_ip != "None":
            taken += [(CLUSTER_IPS, address) for address in obj.spec.cluster_ips]
        ports = sorted({*(port.node_port for port in obj.spec.ports), obj.spec.health_check_node_port} - {0})
        return [*taken, *((NODE_PORTS, str(port)) for port in ports)]


def _drop_unneeded(new: ServiceSpec, old: ServiceSpec) -> None:
    """Clear fields that the new type does not have. Those that the update sets stay, and fail the validation."""
    balanced = new.type == "LoadBalancer"
    outside = balanced or new.type == "NodePort" or bool(new.external_ips)
    for name, needed in (
        ("allocate_load_balancer_node_ports", balanced),
        ("load_balancer_class", balanced),
        ("external_traffic_policy", outside),
        ("health_check_node_port", _has_health_check(new)),
    ):
        if not needed and getattr(new, name) == getattr(old, name):
            new.ClearField(name)


def _has_node_ports(spec: ServiceSpec) -> bool:
    """Return whether the Service has node ports."""
    return bool(spec.type == "NodePort" or (spec.type == "LoadBalancer" and spec.allocate_load_balancer_node_ports))


def _has_health_check(spec: ServiceSpec) -> bool:
    """Return whether load balancers ask every node for the Service's endpoints there."""
    return spec.type == "LoadBalancer" and spec.external_traffic_policy == "Local"


def _put_health_check_port(service: Service, port: str) -> None:
    service.spec.health_check_node_port = int(port)


def _put_address(service: Service, address: str) -> None:
    service.spec.cluster_ips.append(address)
    service.spec.cluster_ip = service.spec.cluster_ips[0]


class _PutNodePort:
    def __init__(self, index: int) -> None:
        self._index = index

    def __call__(self, service: Service, port: str) -> None:
        service.spec.ports[self._index].node_port = int(port)
