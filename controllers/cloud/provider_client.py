"""The client of a cloud provider."""

from __future__ import annotations

from typing import TypeVar

from google.protobuf.message import Message
from steersman._base.transport import Channel
from steersman.cloud.v1.cloud_provider_pb2 import (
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
from steersman.cloud_provider import SERVICE, CloudProvider
from steersman.controller.informer import Key
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1.service_pb2 import LoadBalancerStatus
from typing_extensions import override

from controllers.provider_channel import call

M = TypeVar("M", bound=Message)

TIMEOUT_S = 30.0
# Clouds may take minutes to create or delete a load balancer.
BALANCER_TIMEOUT_S = 300.0


def retry_queue() -> WorkQueue[Key]:
    """Return a work queue for a controller that calls a provider: clouds limit the rate of calls."""
    return WorkQueue(retry_base_s=1.0, retry_limit_s=60.0)


class ProviderClient(CloudProvider):
    """Calls a provider over a channel. Failures raise `steersman.errors.ApiError`."""

    def __init__(self, channel: Channel) -> None:
        self._channel = channel

    async def _call(self, method: str, request: Message, response: type[M], timeout_s: float = TIMEOUT_S) -> M:
        return await call(self._channel, f"/{SERVICE}/{method}", request, response, timeout_s=timeout_s)

    @override
    async def get_instance(self, request: GetInstanceRequest) -> Instance:
        return await self._call("GetInstance", request, Instance)

    @override
    async def list_routes(self, request: ListRoutesRequest) -> ListRoutesResponse:
        return await self._call("ListRoutes", request, ListRoutesResponse)

    @override
    async def create_route(self, request: CreateRouteRequest) -> Route:
        return await self._call("CreateRoute", request, Route)

    @override
    async def delete_route(self, request: DeleteRouteRequest) -> DeleteRouteResponse:
        return await self._call("DeleteRoute", request, DeleteRouteResponse)

    @override
    async def ensure_load_balancer(self, request: EnsureLoadBalancerRequest) -> LoadBalancerStatus:
        return await self._call("EnsureLoadBalancer", request, LoadBalancerStatus, BALANCER_TIMEOUT_S)

    @override
    async def delete_load_balancer(self, request: DeleteLoadBalancerRequest) -> DeleteLoadBalancerResponse:
        return await self._call("DeleteLoadBalancer", request, DeleteLoadBalancerResponse, BALANCER_TIMEOUT_S)

    @override
    async def get_volume(self, request: GetVolumeRequest) -> Volume:
        return await self._call("GetVolume", request, Volume)
