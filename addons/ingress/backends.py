"""Services, and the addresses of their pods."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.informer import Informer, Key, key_of
from steersman.core.v1 import Service
from steersman.discovery.v1 import EndpointSlice
from steersman.rules.services.endpoints import takes_requests
from steersman.rules.validation.networking.addresses import reachable

from addons.ingress.routing.routes import Backend
from component_base import apiserver_addresses
from component_base.certificates.pod_identity import ACCOUNTS

SERVICE_LABEL = "kubernetes.io/service-name"
# The Service of the type LoadBalancer that the addon has where load balancers can reach the controllers.
BALANCER = Key("kube-system", "ingress")


class Backends:
    """Follows Services and EndpointSlices.

    Attributes:
        services: the Services.
        slices: their EndpointSlices.
    """

    def __init__(self, api: Api, clock: Clock) -> None:
        self.services: Informer[Service] = Informer(api.services, clock=clock)
        self.slices: Informer[EndpointSlice] = Informer(api.endpointslices, clock=clock)
        self.slices.add_index("service", lambda each: [str(_service_of(each))])

    async def synced(self) -> None:
        """Wait for the initial lists."""
        await self.services.synced()
        await self.slices.synced()

    def on_change(self, handler: Callable[[Key], None]) -> None:
        """Call `handler` with the key of each Service that changes, or whose endpoints do."""

        def of_slice(old: EndpointSlice | None, new: EndpointSlice | None) -> None:
            for key in {_service_of(each) for each in (old, new) if each is not None}:
                handler(key)

        self.services.on_change(lambda old, new: handler(key_of(new if new is not None else old)))
        self.slices.on_change(of_slice)

    def addresses(self, backend: Backend) -> tuple[str, ...]:
        """Return "address:port" of the pods that take requests."""
        key = Key(backend.namespace, backend.service)
        return addresses(backend, self.services.shared.get(key), self.slices.shared.by_index("service", str(key)))

    def balancer(self) -> list[str]:
        """Return the addresses of the load balancer in front of the ingress controllers; none if there is none."""
        service = self.services.shared.get(BALANCER)
        return [each.ip for each in service.status.load_balancer.ingress if each.ip] if service is not None else []

    def control_planes(self) -> list[str]:
        """Return the addresses of the apiservers that run, beside each of which there is an ingress controller."""
        key = Key(apiserver_addresses.NAMESPACE, apiserver_addresses.NAME)
        slices = self.slices.shared.by_index("service", str(key))
        return sorted({address for each in slices for endpoint in each.endpoints for address in endpoint.addresses})

    def accounts(self, service: Key) -> frozenset[str]:
        """Return the service accounts of the pods of a Service with mTLS."""
        slices = self.slices.shared.by_index("service", str(service))
        names = {name for each in slices for name in each.metadata.annotations.get(ACCOUNTS, "").split(",")}
        return frozenset(names - {""})


def _service_of(endpoint_slice: EndpointSlice) -> Key:
    return Key(endpoint_slice.metadata.namespace, endpoint_slice.metadata.labels.get(SERVICE_LABEL, ""))


def addresses(backend: Backend, service: Service | None, slices: Iterable[EndpointSlice]) -> tuple[str, ...]:
    """Return "address:port" of the pods of a backend: ready ones, else those that still serve while they end."""
    if service is None:
        return ()
    port = next((each for each in service.spec.ports if backend.port in (each.name, str(each.port))), None)
    if port is None:
        return ()
    ready: set[str] = set()
    ending: set[str] = set()
    for each in slices:
        if each.address_type not in ("IPv4", "IPv6"):
            continue
        numbers = [found.port for found in each.ports if found.name == port.name]
        for endpoint in each.endpoints:
            if not endpoint.addresses or reachable("address", endpoint.addresses[0]):
                continue
            conditions = endpoint.conditions
            target = ready if takes_requests(endpoint) else ending
            if target is ending and not (conditions.serving and conditions.terminating):
                continue
            for number in numbers:
                host = f"[{endpoint.addresses[0]}]" if ":" in endpoint.addresses[0] else endpoint.addresses[0]
                target.add(f"{host}:{number}")
    return tuple(sorted(ready or ending))
