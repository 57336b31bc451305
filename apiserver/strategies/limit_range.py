"""Strategy of LimitRanges."""

from __future__ import annotations

from steersman.core.v1.limit_range_pb2 import LimitRange
from steersman.errors import FieldViolation
from steersman.rules.defaults import limits as defaulting
from steersman.rules.validation import limits as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class LimitRangeStrategy(Strategy[LimitRange]):
    """Defaults the limits of containers to their maximum, and their requests to their limits."""

    message = LimitRange

    @override
    def default(self, obj: LimitRange) -> None:
        defaulting.limit_range(obj)

    @override
    def validate(self, obj: LimitRange) -> list[FieldViolation]:
        return validation.limit_range(obj)

    @override
    def bumps_generation(self, new: LimitRange, old: LimitRange) -> bool:
        return False
