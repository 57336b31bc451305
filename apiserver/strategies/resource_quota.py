"""Strategy of ResourceQuotas."""

from __future__ import annotations

from steersman.core.v1.resource_quota_pb2 import ResourceQuota
from steersman.errors import FieldViolation
from steersman.rules.validation import limits as validation
from steersman.rules.validation.names import violation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class ResourceQuotaStrategy(Strategy[ResourceQuota]):
    """The scopes of a quota are immutable, its limits are not."""

    message = ResourceQuota

    @override
    def validate(self, obj: ResourceQuota) -> list[FieldViolation]:
        return validation.resource_quota(obj)

    @override
    def validate_update(self, new: ResourceQuota, old: ResourceQuota) -> list[FieldViolation]:
        found: list[FieldViolation] = []
        if new.spec.scopes != old.spec.scopes:
            found += violation("spec.scopes", "field is immutable")
        if new.spec.scope_selector != old.spec.scope_selector:
            found += violation("spec.scopeSelector", "field is immutable")
        return found

    @override
    def bumps_generation(self, new: ResourceQuota, old: ResourceQuota) -> bool:
        return False
