"""Objects of every cluster: namespaces, priority classes, the storage driver, and the Service of the apiserver."""

from __future__ import annotations

import structlog
from steersman.core.v1.namespace_pb2 import Namespace
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice
from steersman.meta.v1.requests_pb2 import WriteOptions
from steersman.rbac.v1.role_pb2 import Role
from steersman.rules.services.ip_families import family_of
from steersman.rules.validation.limits import SYSTEM_PRIORITIES
from steersman.rules.volumes.nfs_volumes import DRIVER as NFS_DRIVER
from steersman.scheduling.v1.priority_class_pb2 import PriorityClass
from steersman.storage.v1.csi_driver_pb2 import CSIDriver

from apiserver import errors
from apiserver.authn.user import MASTERS, User
from apiserver.registry.registry import Registry

log = structlog.get_logger(__name__)

NAMESPACES = ("default", "kube-system", "kube-public", "kube-node-lease")
_USER = User("system:apiserver", (MASTERS,))
_OPTIONS = WriteOptions(field_manager="apiserver")


async def ensure(
    namespaces: Registry,
    services: Registry,
    slices: Registry,
    classes: Registry,
    drivers: Registry,
    *,
    address: str,
    port: int,
    target_port: int,
    cluster_ip: str,
) -> None:
    """Create missing objects. Idempotent, and safe beside other apiservers that do the same.

    Args:
        namespaces: the registry of namespaces.
        services: the registry of Services.
        slices: the registry of EndpointSlices.
        classes: the registry of PriorityClasses.
        drivers: the registry of CSIDrivers.
        address: IP address at which pods reach this apiserver; empty: the Service is not created.
        port: port of the Service `kubernetes`.
        target_port: port at `address` that accepts tokens.
        cluster_ip: cluster IP of the Service `kubernetes`.
    """
    for name in NAMESPACES:
        namespace = Namespace()
        namespace.metadata.name = name
        await create(namespaces, namespace)
    for name, value in SYSTEM_PRIORITIES.items():
        priority = PriorityClass(value=value, description="For pods without which the cluster does not work.")
        priority.metadata.name = name
        await create(classes, priority)
    await create(drivers, local_volumes())
    await create(drivers, nfs_volumes())
    if not address:
        return
    service = Service()
    service.metadata.name, service.metadata.namespace = "kubernetes", "default"
    service.metadata.labels.update({"component": "apiserver", "provider": "kubernetes"})
    service.spec.cluster_ip = cluster_ip
    service.spec.ports.add(name="grpc", port=port)
    await create(services, service)
    endpoints = EndpointSlice(address_type=family_of(address))
    endpoints.metadata.name, endpoints.metadata.namespace = "kubernetes", "default"
    endpoints.metadata.labels["kubernetes.io/service-name"] = "kubernetes"
    endpoints.ports.add(name="grpc", port=target_port, protocol="TCP")
    add_endpoint(endpoints, address)

    async def add_self(old: EndpointSlice) -> EndpointSlice:
        add_endpoint(old, address)
        # The port depends on the transport.
        old.ports[0].port = target_port
        return old

    try:
        await slices.create(_USER, endpoints, _OPTIONS)
    except errors.ObjectExists:
        await slices.modify(_USER, "default", "kubernetes", add_self, _OPTIONS)


def local_volumes() -> CSIDriver:
    """Return what the cluster has to know about the driver that runs on every node (`addons/local_volumes/`)."""
    driver = CSIDriver()
    driver.metadata.name = "local.steersman"
    driver.spec.attach_required = False
    driver.spec.pod_info_on_mount = False
    driver.spec.storage_capacity = True
    driver.spec.fs_group_policy = "File"
    driver.spec.volume_lifecycle_modes.append("Persistent")
    return driver


def nfs_volumes() -> CSIDriver:
    """Return what the cluster has to know about the driver for NFS servers (`addons/nfs_volumes/`)."""
    driver = CSIDriver()
    driver.metadata.name = NFS_DRIVER
    driver.spec.attach_required = False
    driver.spec.fs_group_policy = "None"
    driver.spec.volume_lifecycle_modes.append("Persistent")
    return driver


def add_endpoint(endpoints: EndpointSlice, address: str) -> None:
    """Add the address of an apiserver to an EndpointSlice, unless it is there."""
    if not any(address in known.addresses for known in endpoints.endpoints):
        endpoint = endpoints.endpoints.add(addresses=[address])
        endpoint.conditions.ready = True


async def create(registry: Registry, obj: CSIDriver | Namespace | PriorityClass | Role | Service) -> None:
    """Create an object, unless it exists."""
    try:
        await registry.create(_USER, obj, _OPTIONS)
    except errors.ObjectExists:
        return
    log.info("created", resource=registry.resource, name=obj.metadata.name)
