"""Controller for the condition `Available` of APIServices."""

from __future__ import annotations

from steersman.apiregistration.v1.api_service_pb2 import APIService, APIServiceSpec, APIServiceStatus
from steersman.controller.controller import Result
from steersman.controller.indexes import BY_NAMESPACE, namespace_of
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.controller.status import write_status
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice
from steersman.rules.conditions import set_condition

from component_base.aggregation import AVAILABLE
from component_base.api_object import ApiObject
from controllers.aggregation import client
from controllers.aggregation.plan import Availability, availability
from controllers.objects import last_known

MANAGER = "apiservice-controller"
CHECK_S = 30.0
RETRY_S = 3.0
_SERVICE_LABEL = "kubernetes.io/service-name"
_BY_SERVICE = "service"


class APIServiceController:
    """Checks the server of each APIService periodically, and whenever its Service or its endpoints change."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._api_services = manager.informer(APIService)
        self._api_services.add_index(_BY_SERVICE, lambda it: [f"{it.spec.service.namespace}/{it.spec.service.name}"])
        self._services = manager.informer(Service)
        self._slices = manager.informer(EndpointSlice)
        self._slices.add_index(BY_NAMESPACE, namespace_of)
        manager.reconciler(
            APIService, watches={Service: self._served_by, EndpointSlice: self._served_by}, when=_is_relevant
        )(self.reconcile)

    def _served_by(self, old: ApiObject | None, new: ApiObject | None) -> list[Key]:
        metadata = last_known(old, new).metadata
        service = f"{metadata.namespace}/{metadata.labels.get(_SERVICE_LABEL, metadata.name)}"
        return [key_of(each) for each in self._api_services.shared.by_index(_BY_SERVICE, service)]

    async def reconcile(self, key: Key) -> Result | None:
        """Write whether the server of an APIService responds."""
        api_service = self._api_services.get(key)
        if api_service is None:
            return None
        spec = api_service.spec
        service = Key(spec.service.namespace, spec.service.name)
        beside = self._slices.shared.by_index(BY_NAMESPACE, service.namespace)
        slices = [each for each in beside if each.metadata.labels.get(_SERVICE_LABEL) == service.name]
        found = availability(spec, self._services.get(service), slices) or await self._probe(spec)
        status = APIServiceStatus(conditions=api_service.status.conditions)
        set_condition(status, AVAILABLE, str(found.is_available), found.reason, found.message, self._clock.now())
        await write_status(self._api.apiservices, api_service, status, field_manager=MANAGER)
        return Result(requeue_after_s=CHECK_S if found.is_available else RETRY_S)

    async def _probe(self, spec: APIServiceSpec) -> Availability:
        try:
            await client.request(self._api, "GET", f"/apis/{spec.group}/{spec.version}")
        except client.AggregatedError as error:
            return Availability(False, "FailedDiscoveryCheck", str(error))
        return Availability(True, "Passed", "The server responds")


def _is_relevant(old: APIService | None, new: APIService | None) -> bool:
    """Return whether the spec has changed. A server's errors may differ each time, and must not cause more checks."""
    return old is None or new is None or old.spec != new.spec
