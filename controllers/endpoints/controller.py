"""Controller for Endpoints: observes Services and their EndpointSlices."""

from __future__ import annotations

from steersman import errors
from steersman.controller.controller import Controller, Result
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.core.v1.endpoints_pb2 import Endpoints
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice

from controllers.endpoint_slice.distribution import MANAGED_BY_LABEL, SERVICE_LABEL
from controllers.endpoint_slice.plan import MANAGED_BY as SLICE_CONTROLLER
from controllers.endpoint_slice_mirroring import plan as mirroring
from controllers.endpoints import plan as planning
from controllers.objects import last_known

MANAGER = "endpoint-controller"
BY_SERVICE = "service of slices that mirror nothing"
# Batch changes, because each update writes all addresses of a Service, and no component depends on Endpoints.
BATCH_S = 0.5


class EndpointsController:
    """Mirrors EndpointSlices to Endpoints for older clients. One key per Service."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._services = manager.informer(Service)
        self._slices = manager.informer(EndpointSlice)
        self._endpoints = manager.informer(Endpoints)
        self.controller: Controller[Key] = Controller(
            "endpoints", self.reconcile, workers=2, clock=manager.clock, metrics=manager.metrics
        )
        manager.add(self.controller)
        self._slices.add_index(BY_SERVICE, _services_of)
        self._services.on_change(self._changed)
        self._endpoints.on_change(self._changed)
        self._slices.on_change(self._slice_changed)

    def _changed(self, old: Service | Endpoints | None, new: Service | Endpoints | None) -> None:
        changed = last_known(old, new)
        self.controller.queue.add_after(key_of(changed), BATCH_S)

    def _slice_changed(self, old: EndpointSlice | None, new: EndpointSlice | None) -> None:
        for one in (old, new):
            if one is not None and SERVICE_LABEL in one.metadata.labels:
                self.controller.queue.add_after(
                    Key(one.metadata.namespace, one.metadata.labels[SERVICE_LABEL]), BATCH_S
                )

    async def reconcile(self, key: Key) -> Result | None:
        """Update the Endpoints of one Service from its slices."""
        service, existing = self._services.get(key), self._endpoints.get(key)
        if service is None:
            if existing is not None and existing.metadata.labels.get(planning.MANAGED_BY_LABEL) == planning.MANAGED_BY:
                await self._delete(existing)
            return None
        slices = self._slices.shared.by_index(BY_SERVICE, str(key))
        if not planning.is_ours(service, existing) or (existing is None and not slices):
            return None
        is_selected = any(each.metadata.labels.get(MANAGED_BY_LABEL) == SLICE_CONTROLLER for each in slices)
        if existing is not None and is_selected and not service.spec.selector:
            await self._api.endpoints.update(planning.released(service, existing), field_manager=MANAGER)
            return None
        wanted = planning.endpoints_of(service, slices)
        if existing is None:
            await self._api.endpoints.create(wanted, field_manager=MANAGER)
        elif not planning.same(existing, wanted):
            wanted.metadata.resource_version = existing.metadata.resource_version
            await self._api.endpoints.update(wanted, field_manager=MANAGER)
        return None

    async def _delete(self, existing: Endpoints) -> None:
        metadata = existing.metadata
        try:
            await self._api.endpoints.delete(metadata.name, namespace=metadata.namespace, uid=metadata.uid)
        except (errors.NotFound, errors.Conflict):
            return


def _services_of(one: EndpointSlice) -> list[str]:
    """Index slices by their Service, without those that mirror Endpoints themselves."""
    labels = one.metadata.labels
    name = labels.get(SERVICE_LABEL, "") if labels.get(MANAGED_BY_LABEL) != mirroring.MANAGED_BY else ""
    return [str(Key(one.metadata.namespace, name))] if name else []
