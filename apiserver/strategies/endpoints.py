"""Endpoints."""

from __future__ import annotations

from steersman.core.v1.endpoints_pb2 import Endpoints
from steersman.errors import FieldViolation
from steersman.rules.defaults import networking as defaulting
from steersman.rules.validation.networking import endpoints as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class EndpointsStrategy(Strategy[Endpoints]):
    """Defaults and validation."""

    message = Endpoints

    @override
    def default(self, obj: Endpoints) -> None:
        defaulting.endpoints(obj)

    @override
    def validate(self, obj: Endpoints) -> list[FieldViolation]:
        return validation.endpoints(obj)
