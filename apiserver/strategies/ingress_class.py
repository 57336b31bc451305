"""IngressClasses."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.networking.v1.ingress_class_pb2 import IngressClass
from steersman.rules.defaults import networking as defaulting
from steersman.rules.validation.names import violation
from steersman.rules.validation.networking import ingress as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class IngressClassStrategy(Strategy[IngressClass]):
    """Defaults and validation."""

    message = IngressClass

    @override
    def default(self, obj: IngressClass) -> None:
        defaulting.ingress_class(obj)

    @override
    def validate(self, obj: IngressClass) -> list[FieldViolation]:
        return validation.ingress_class(obj)

    @override
    def validate_update(self, new: IngressClass, old: IngressClass) -> list[FieldViolation]:
        same = new.spec.controller == old.spec.controller
        return [] if same else violation("spec.controller", "field is immutable")
