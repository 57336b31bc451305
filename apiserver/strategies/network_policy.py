"""NetworkPolicies."""

from __future__ import annotations

from steersman.errors import FieldViolation
from steersman.networking.v1.network_policy_pb2 import NetworkPolicy
from steersman.rules.defaults import networking as defaulting
from steersman.rules.validation.networking import network_policy as validation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class NetworkPolicyStrategy(Strategy[NetworkPolicy]):
    """Defaults and validation."""

    message = NetworkPolicy

    @override
    def default(self, obj: NetworkPolicy) -> None:
        defaulting.network_policy(obj)

    @override
    def validate(self, obj: NetworkPolicy) -> list[FieldViolation]:
        return validation.network_policy(obj)
