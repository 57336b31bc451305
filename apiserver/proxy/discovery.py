"""The resources of the aggregated APIs. Every client asks for them, so the servers' responses are cached."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field

import orjson
from google.protobuf import json_format
from steersman.apiregistration.v1.api_service_pb2 import APIService
from steersman.clock import Clock
from steersman.custom_resources.kind import version_rank
from steersman.proxy.v1.proxy_pb2 import AggregatedAPI, ForwardRequest
from steersman.rules.conditions import condition

from apiserver import errors
from apiserver.authn.user import MASTERS, User
from apiserver.proxy.forwarder import Forwarder
from apiserver.registry.registry import Registry
from component_base.aggregation import AVAILABLE

TIMEOUT_S = 5.0
VALID_S = 30.0
RETRY_S = 2.0
BYTES_MAX = 4 * 1024 * 1024
_USER = User("system:kube-aggregator", (MASTERS,))


@dataclass
class _Cached:
    """The last response for one version of an APIService."""

    api: AggregatedAPI = field(default_factory=AggregatedAPI)
    expires_at_s: float = float("-inf")
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)


class Discovery:
    """Asks the servers of all APIServices for their resources."""

    def __init__(self, api_services: Registry, forwarder: Forwarder, clock: Clock) -> None:
        self._api_services = api_services
        self._forwarder = forwarder
        self._clock = clock
        self._cached: dict[bytes, _Cached] = {}

    async def apis(self) -> list[AggregatedAPI]:
        """Return the APIs in the order of their priorities, including the ones whose servers do not respond."""
        stored = {entry.data: APIService.FromString(entry.data) for entry in self._api_services.cache.entries()}
        remote = sorted(
            (data for data in stored if stored[data].spec.HasField("service")), key=lambda data: _rank(stored[data])
        )
        self._cached = {data: self._cached.get(data) or _Cached() for data in remote}
        return await asyncio.gather(*(self._current(stored[data], cached) for data, cached in self._cached.items()))

    async def _current(self, api_service: APIService, cached: _Cached) -> AggregatedAPI:
        async with cached.lock:
            if self._clock.monotonic() >= cached.expires_at_s:
                cached.api = await self._read(api_service)
                cached.expires_at_s = self._clock.monotonic() + (RETRY_S if cached.api.error else VALID_S)
            return cached.api

    async def _read(self, api_service: APIService) -> AggregatedAPI:
        api = AggregatedAPI(group=api_service.spec.group, version=api_service.spec.version)
        available = condition(api_service, AVAILABLE)
        if available is not None and available.status == "False":
            api.error = available.reason or "its server is unavailable"
            return api
        path = f"/apis/{api.group}/{api.version}"
        try:
            async with asyncio.timeout(TIMEOUT_S), self._forwarder.forward(_USER, _get(path)) as response:
                body = await response.read(BYTES_MAX)
            if response.status == 200:
                listed = {"resources": orjson.loads(body)["resources"]}
                api.has_openapi = await self._exists(f"/openapi/v3{path}")
                return json_format.ParseDict(listed, api, ignore_unknown_fields=True)
            api.error = f"its server responded with HTTP status {response.status}"
        except (errors.ApiserverError, TimeoutError):
            api.error = "its server does not respond"
        except (ValueError, KeyError, TypeError, json_format.ParseError):
            api.error = "its server did not respond with a list of resources"
        del api.resources[:]
        return api

    async def _exists(self, path: str) -> bool:
        try:
            async with asyncio.timeout(TIMEOUT_S), self._forwarder.forward(_USER, _get(path)) as response:
                return response.status == 200
        except (errors.ApiserverError, TimeoutError):
            return False


def _get(path: str) -> ForwardRequest:
    return ForwardRequest(method="GET", url=path, headers=[{"name": "Accept", "value": "application/json"}])


def _rank(api_service: APIService) -> tuple[int, str, int, object]:
    spec = api_service.spec
    return -spec.group_priority_minimum, spec.group, -spec.version_priority, version_rank(spec.version)
