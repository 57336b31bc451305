"""EndpointSlices."""

from __future__ import annotations

from steersman.discovery.v1.endpoint_slice_pb2 import EndpointSlice
from steersman.errors import FieldViolation
from steersman.rules.defaults import networking as defaulting
from steersman.rules.validation.names import violation
from steersman.rules.validation.networking import endpoint_slice as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class EndpointSliceStrategy(Strategy[EndpointSlice]):
    """Defaults and validation."""

    message = EndpointSlice

    @override
    def prepare_create(self, obj: EndpointSlice) -> None:
        obj.metadata.generation = 1

    @override
    def default(self, obj: EndpointSlice) -> None:
        defaulting.endpoint_slice(obj)

    @override
    def validate(self, obj: EndpointSlice) -> list[FieldViolation]:
        return validation.endpoint_slice(obj)

    @override
    def validate_update(self, new: EndpointSlice, old: EndpointSlice) -> list[FieldViolation]:
        return [] if new.address_type == old.address_type else violation("addressType", "field is immutable")

    @override
    def bumps_generation(self, new: EndpointSlice, old: EndpointSlice) -> bool:
        # EndpointSlices have no spec. Their endpoints and ports count instead.
        return new.endpoints != old.endpoints or new.ports != old.ports
