"""Ingresses."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.networking.v1.ingress_pb2 import Ingress
from steersman.rules.validation.networking import ingress as validation
from steersman.rules.validation.networking.addresses import load_balancer
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class IngressStrategy(Strategy[Ingress]):
    """Validation."""

    message = Ingress

    @override
    def validate(self, obj: Ingress) -> list[FieldViolation]:
        return validation.ingress(obj)

    @override
    def validate_create(self, obj: Ingress) -> list[FieldViolation]:
        return validation.created(obj)

    @override
    def validate_status_update(self, new: Ingress, old: Ingress) -> list[FieldViolation]:
        return load_balancer("status.loadBalancer", new.status.load_balancer)
