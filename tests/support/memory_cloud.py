"""A cloud in memory, served over real gRPC to the cloud-controller-manager's controllers."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from steersman import errors
from steersman._base.transport import ChannelOptions, open_channel
from steersman.cloud.v1 import (
    INSTANCE_STATE_RUNNING,
    CreateRouteRequest,
    DeleteLoadBalancerRequest,
    DeleteLoadBalancerResponse,
    DeleteRouteRequest,
    DeleteRouteResponse,
    EnsureLoadBalancerRequest,
    GetInstanceRequest,
    GetVolumeRequest,
    Instance,
    ListRoutesRequest,
    ListRoutesResponse,
    Route,
    Volume,
)
from steersman.cloud_provider import SERVICE, CloudProvider, handler
from steersman.core.v1 import LoadBalancerStatus
from steersman.server.grpc_server import GrpcServer
from typing_extensions import override

from controllers.cloud.provider_client import ProviderClient


class MemoryCloud(CloudProvider):
    """A provider whose state a test reads and changes.

    Attributes:
        machines: the machines, by node name.
        routes: node names by destination.
        balancers: the last request for each load balancer.
        volumes: locations by volume handle.
        failure: raised by all calls; None: they succeed.
        calls: number of calls by subject.
    """

    def __init__(self) -> None:
        self.machines: dict[str, Instance] = {}
        self.routes: dict[str, str] = {}
        self.balancers: dict[str, EnsureLoadBalancerRequest] = {}
        self.volumes: dict[str, Volume] = {}
        self.failure: errors.ApiError | None = None
        self.calls: Counter[str] = Counter()

    def add(self, name: str, **properties: str) -> Instance:
        """Add a running machine and return it."""
        made = Instance(provider_id=f"memory://{name}", state=INSTANCE_STATE_RUNNING, **properties)
        self.machines[name] = made
        return made

    def _count(self, subject: str) -> None:
        self.calls[subject] += 1
        if self.failure is not None:
            raise self.failure

    @override
    async def get_instance(self, request: GetInstanceRequest) -> Instance:
        self._count(request.node.name)
        if request.node.name not in self.machines:
            raise errors.NotFound(f"no machine {request.node.name}")
        return self.machines[request.node.name]

    @override
    async def list_routes(self, request: ListRoutesRequest) -> ListRoutesResponse:
        self._count("routes")
        return ListRoutesResponse(routes=[Route(destination_cidr=c, node_name=n) for c, n in self.routes.items()])

    @override
    async def create_route(self, request: CreateRouteRequest) -> Route:
        self._count("route")
        self.routes[request.destination_cidr] = request.node.name
        return Route(destination_cidr=request.destination_cidr, node_name=request.node.name)

    @override
    async def delete_route(self, request: DeleteRouteRequest) -> DeleteRouteResponse:
        self._count("route")
        if self.routes.get(request.route.destination_cidr) == request.route.node_name:
            del self.routes[request.route.destination_cidr]
        return DeleteRouteResponse()

    @override
    async def ensure_load_balancer(self, request: EnsureLoadBalancerRequest) -> LoadBalancerStatus:
        self._count(request.service.metadata.name)
        self.balancers[request.name] = request
        status = LoadBalancerStatus()
        status.ingress.add(ip="192.0.2.1")
        return status

    @override
    async def delete_load_balancer(self, request: DeleteLoadBalancerRequest) -> DeleteLoadBalancerResponse:
        self._count("deleted balancer")
        self.balancers.pop(request.name, None)
        return DeleteLoadBalancerResponse()

    @override
    async def get_volume(self, request: GetVolumeRequest) -> Volume:
        self._count(request.volume_handle)
        if request.volume_handle not in self.volumes:
            raise errors.NotFound(f"no volume {request.volume_handle}")
        return self.volumes[request.volume_handle]


@asynccontextmanager
async def connected(provider: CloudProvider, folder: Path) -> AsyncIterator[ProviderClient]:
    """Serve a provider on a socket in a folder, and yield a client."""
    server = GrpcServer([handler(provider)], services=[SERVICE])
    address = f"unix:{folder / 'cloud.sock'}"
    server.listen(address, None)
    await server.start()
    channel = open_channel(address, ChannelOptions())
    try:
        yield ProviderClient(channel)
    finally:
        await channel.close()
        await server.stop(0)
