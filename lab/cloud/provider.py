"""The lab's cloud provider.

A load balancer is an address of the fabric's network. The netproxy of one node answers for it.
A volume is a folder of the lab, which all of its machines can reach.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Iterable
from ipaddress import ip_network

from steersman import errors
from steersman.cloud.v1.cloud_provider_pb2 import (
    INSTANCE_STATE_RUNNING,
    INSTANCE_STATE_SHUT_DOWN,
    CreateRouteRequest,
    DeleteRouteRequest,
    DeleteRouteResponse,
    GetInstanceRequest,
    GetVolumeRequest,
    Instance,
    ListRoutesRequest,
    ListRoutesResponse,
    NodeReference,
    Route,
    Volume,
)
from steersman.controller.informer import Informer
from steersman.core.v1.service_pb2 import Service
from typing_extensions import override

from host.load_balancers import Address, LoadBalancerAddresses, Network
from host.machine import Machine
from host.plan.cluster_settings import PODS, PODS_IPV6
from lab import state_file
from lab.cloud import routes
from lab.cloud.routes import POD_ROUTES
from lab.layout import BALANCER_NETWORK, BALANCER_NETWORK_IPV6, Lab, address_ipv6
from lab.machines import power

REGION = "lab"
VOLUME_DRIVER = "volumes.lab.steersman"
_VOLUME_NAME = re.compile(r"[a-z0-9](?:[-.a-z0-9]{0,61}[a-z0-9])?")


class LabCloud(LoadBalancerAddresses):
    """Provides the machines of a lab.

    With one control plane it runs in the network namespace of the fabric, where its routes connect the pods' networks
    to the load balancers. With several, those of the provider at work apply to its own machine only.
    """

    def __init__(self, lab: Lab, services: Informer[Service]) -> None:
        """Provide the machines of a lab, of which only the name and the folder count: nodes may be added later."""
        super().__init__(services, (BALANCER_NETWORK, BALANCER_NETWORK_IPV6))
        self._lab = lab
        self._changing = asyncio.Lock()

    def _nodes(self) -> list[Machine]:
        known = state_file.read(self._lab)
        if known is None:
            raise errors.Unavailable(f"cannot read {self._lab.state}")
        return known[0].nodes

    def _machines(self, references: Iterable[NodeReference]) -> list[Machine]:
        machines = {machine.name: machine for machine in self._nodes()}
        for each in references:
            if each.name not in machines:
                raise errors.NotFound(f"the lab {self._lab.name!r} has no node {each.name!r}")
        return [machines[each.name] for each in references]

    @override
    async def get_instance(self, request: GetInstanceRequest) -> Instance:
        [machine] = self._machines([request.node])
        made = Instance(
            provider_id=f"lab://{self._lab.name}/{machine.name}",
            instance_type="lab",
            zone=self._lab.name,
            region=REGION,
        )
        runs = power.is_on(machine.power_lock)
        if runs is not None:
            made.state = INSTANCE_STATE_RUNNING if runs else INSTANCE_STATE_SHUT_DOWN
        return made

    @override
    async def list_routes(self, request: ListRoutesRequest) -> ListRoutesResponse:
        names = {address: machine.name for machine in self._nodes() for address in _gateways(machine)}
        found = await asyncio.to_thread(routes.show, POD_ROUTES)
        answer = ListRoutesResponse()
        for destination, gateway in found.items():
            answer.routes.add(destination_cidr=str(destination), node_name=names.get(gateway, ""))
        return answer

    @override
    async def create_route(self, request: CreateRouteRequest) -> Route:
        [machine] = self._machines([request.node])
        destination = _pod_range(request.destination_cidr)
        async with self._changing:
            gateway = machine.address if destination.version == 4 else address_ipv6(machine)
            await asyncio.to_thread(routes.replace, POD_ROUTES, destination, gateway)
        return Route(destination_cidr=str(destination), node_name=machine.name)

    @override
    async def delete_route(self, request: DeleteRouteRequest) -> DeleteRouteResponse:
        destination = _pod_range(request.route.destination_cidr)
        names = {address: machine.name for machine in self._nodes() for address in _gateways(machine)}
        async with self._changing:
            gateway = (await asyncio.to_thread(routes.show, POD_ROUTES)).get(destination)
            if gateway is not None and names.get(gateway, "") == request.route.node_name:
                await asyncio.to_thread(routes.delete, POD_ROUTES, destination)
        return DeleteRouteResponse()

    @override
    async def get_volume(self, request: GetVolumeRequest) -> Volume:
        if request.driver != VOLUME_DRIVER:
            raise errors.NotFound(f"the lab has no volumes of the driver {request.driver!r}, only of {VOLUME_DRIVER}")
        name = request.volume_handle
        if not _VOLUME_NAME.fullmatch(name) or not (self._lab.volumes / name).is_dir():
            raise errors.NotFound(f"the lab has no volume {name!r} in {self._lab.volumes}")
        return Volume(zone=self._lab.name, region=REGION)


def _gateways(machine: Machine) -> tuple[Address, ...]:
    return machine.address, address_ipv6(machine)


def _pod_range(text: str) -> Network:
    try:
        found = ip_network(text)
    except ValueError as error:
        raise errors.Invalid(f"destination_cidr: {error}") from error
    whole = PODS if found.version == 4 else PODS_IPV6
    if not found.subnet_of(ip_network(whole)):  # type: ignore[arg-type]
        raise errors.Invalid(f"destination_cidr: {found} is not part of {whole}")
    return found
