"""The port of the addon `kube-api` in the Service `kubernetes`, at which the clients in pods expect the REST API."""

from __future__ import annotations

from steersman.client import Api
from steersman.core.v1 import Service, ServicePort
from steersman.discovery.v1 import EndpointSlice
from steersman.rules.services import kube_api
from steersman.rules.services.kube_api import NAMESPACE, PORT_NAME, SERVICE

NAME = "kube-api"
PORT = kube_api.PORT


async def publish(api: Api, *, is_enabled: bool) -> None:
    """Add the port, or remove it. Idempotent. Raises ApiError.

    The addon runs beside each apiserver, so it shares their endpoints, from which a failed machine is removed.
    """

    def in_service(service: Service) -> None:
        others = [port for port in service.spec.ports if port.name != PORT_NAME]
        # The first port becomes KUBERNETES_SERVICE_PORT.
        own = [ServicePort(name=PORT_NAME, port=443, target_port={"int_val": PORT})] if is_enabled else []
        service.spec.ClearField("ports")
        service.spec.ports.extend([*own, *others])

    def in_slice(endpoints: EndpointSlice) -> None:
        # Here the first port stays the apiserver's: nodes take their addresses from it.
        others = [port for port in endpoints.ports if port.name != PORT_NAME]
        endpoints.ClearField("ports")
        endpoints.ports.extend(others)
        if is_enabled:
            endpoints.ports.add(name=PORT_NAME, port=PORT, protocol="TCP")

    await api.endpointslices.modify(SERVICE, in_slice, namespace=NAMESPACE)
    await api.services.modify(SERVICE, in_service, namespace=NAMESPACE)
