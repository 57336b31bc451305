"""The Service by which pods find the servers of xDS: xds.kube-system.svc."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence

import structlog
from steersman import errors
from steersman._client import xds
from steersman.client import Api
from steersman.clock import Clock
from steersman.core.v1 import Service
from steersman.discovery.v1 import EndpointSlice
from steersman.rules.services.ip_families import family_of

from addons.ingress.backends import SERVICE_LABEL

log = structlog.get_logger(__name__)

MANAGER = "ingress"
AGAIN_S = 10.0


class Registration:
    """Keeps the Service current. It is headless, so that clients try the next address if one does not answer."""

    def __init__(self, api: Api, addresses: Callable[[], Sequence[str]], port: int, clock: Clock) -> None:
        """Create it.

        Args:
            api: the client.
            addresses: returns the addresses of the servers. `refresh` has to be called after a change.
            port: port of the servers.
            clock: the clock.
        """
        self._api = api
        self._addresses = addresses
        self._port = port
        self._clock = clock
        self._changed = asyncio.Event()

    def refresh(self) -> None:
        """Register the servers again if their addresses have changed."""
        self._changed.set()

    async def run(self) -> None:
        """Register the servers until cancelled."""
        registered: Sequence[str] = ()
        while True:
            self._changed.clear()
            wanted = self._addresses()
            if wanted and wanted != registered:
                try:
                    await self._register(wanted)
                except errors.ApiError as error:
                    log.warning("cannot register the xDS server", error=error.message)
                    await self._clock.sleep(AGAIN_S)
                    continue
                registered = wanted
            await self._changed.wait()

    async def _register(self, addresses: Sequence[str]) -> None:
        service = Service(
            metadata={"name": xds.SERVICE, "namespace": xds.NAMESPACE},
            spec={"cluster_ip": "None", "ports": [{"name": "grpc", "port": self._port}]},
        )
        family = family_of(addresses[0])
        endpoints = EndpointSlice(
            metadata={"name": xds.SERVICE, "namespace": xds.NAMESPACE, "labels": {SERVICE_LABEL: xds.SERVICE}},
            address_type=family,
            ports=[{"name": "grpc", "port": self._port, "protocol": "TCP"}],
            endpoints=[
                {"addresses": [each], "conditions": {"ready": True}} for each in addresses if family_of(each) == family
            ],
        )
        await self._api.services.apply(service, field_manager=MANAGER, force=True)
        await self._api.endpointslices.apply(endpoints, field_manager=MANAGER, force=True)
