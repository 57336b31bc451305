"""Controller that mirrors custom Endpoints: observes Endpoints, their Services and the mirrored slices."""

from __future__ import annotations

from google.protobuf.message import Message
from steersman.controller.controller import Result
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Concerned, Manager
from steersman.core.v1.endpoints_pb2 import Endpoints
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice

from controllers.endpoint_slice.slice_writer import SliceWriter
from controllers.endpoint_slice_mirroring import plan as planning
from controllers.objects import last_known

MANAGER = "endpointslicemirroring-controller"


class EndpointSliceMirroringController:
    """Manages the EndpointSlices of Services whose Endpoints a user wrote. One key per Service."""

    def __init__(self, manager: Manager) -> None:
        self._services = manager.informer(Service)
        self._endpoints = manager.informer(Endpoints)
        self._slices = SliceWriter(manager, planning.MANAGED_BY, field_manager=MANAGER)
        watches: dict[type[Message], Concerned] = {Service: self._on_service, EndpointSlice: self._slices.services_of}
        manager.reconciler(Endpoints, watches=watches, workers=2, name="endpointslice-mirroring")(self.reconcile)

    @staticmethod
    def _on_service(old: Service | None, new: Service | None) -> list[Key]:
        """Return the Service if it appears, disappears, or gains or loses its selector."""
        before, after = ((each is None, each is not None and bool(each.spec.selector)) for each in (old, new))
        return [key_of(last_known(old, new))] if before != after else []

    async def reconcile(self, key: Key) -> Result | None:
        """Update the mirrored slices of one Service."""
        endpoints = self._endpoints.get(key)
        actions = planning.plan(self._services.get(key), endpoints, self._slices.slices_of(key))
        await self._slices.execute(key, actions)
        if endpoints is None:
            self._slices.forget(key)
        return None
