"""Leases."""

from __future__ import annotations

from steersman.coordination.v1.lease_pb2 import Lease
from steersman.errors import FieldViolation
from steersman.rules.validation import lease as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class LeaseStrategy(Strategy[Lease]):
    """Validation."""

    message = Lease

    @override
    def validate(self, obj: Lease) -> list[FieldViolation]:
        return validation.lease(obj)

    @override
    def bumps_generation(self, new: Lease, old: Lease) -> bool:
        return False
