"""HorizontalPodAutoscalers."""

from __future__ import annotations

from steersman.autoscaling.v2.horizontal_pod_autoscaler_pb2 import HorizontalPodAutoscaler
from steersman.errors import FieldViolation
from steersman.rules.defaults import autoscaling as defaulting
from steersman.rules.validation.workloads import autoscaling as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class HorizontalPodAutoscalerStrategy(Strategy[HorizontalPodAutoscaler]):
    """Defaults and validation."""

    message = HorizontalPodAutoscaler

    @override
    def default(self, obj: HorizontalPodAutoscaler) -> None:
        defaulting.autoscaler(obj)

    @override
    def validate(self, obj: HorizontalPodAutoscaler) -> list[FieldViolation]:
        return validation.autoscaler(obj)
