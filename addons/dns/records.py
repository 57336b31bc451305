"""Keeps the zone current."""

from __future__ import annotations

from steersman.controller.informer import Informer, Key, key_of
from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice

from addons.dns.zone import Zone, records_of

SERVICE_LABEL = "kubernetes.io/service-name"
BY_SERVICE = "service"


def _service_of(endpoint_slice: EndpointSlice) -> list[str]:
    name = endpoint_slice.metadata.labels.get(SERVICE_LABEL, "")
    return [f"{endpoint_slice.metadata.namespace}/{name}"] if name else []


class ClusterRecords:
    """Follows Services and EndpointSlices."""

    def __init__(self, zone: Zone, services: Informer[Service], slices: Informer[EndpointSlice]) -> None:
        self._zone = zone
        self._services = services
        self._slices = slices
        slices.add_index(BY_SERVICE, _service_of)
        services.on_change(lambda old, new: self._update(key_of(new if new is not None else old)))
        slices.on_change(self._slice_changed)

    def _slice_changed(self, old: EndpointSlice | None, new: EndpointSlice | None) -> None:
        for name in {name for each in (old, new) if each is not None for name in _service_of(each)}:
            namespace, _, service = name.partition("/")
            self._update(Key(namespace, service))

    def _update(self, key: Key) -> None:
        service = self._services.shared.get(key)
        slices = self._slices.shared.by_index(BY_SERVICE, str(key))
        self._zone.replace(key, records_of(service, slices, self._zone.domain) if service is not None else {})
