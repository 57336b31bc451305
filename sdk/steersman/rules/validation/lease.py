"""Rules of leases."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation.names import label_key, show, violation

if TYPE_CHECKING:
    from steersman.coordination.v1 import Lease

STRATEGY = "OldestEmulationVersion"


def lease(obj: Lease) -> list[FieldViolation]:
    """Return the violations in a lease."""
    spec = obj.spec
    found: list[FieldViolation] = []
    if spec.HasField("lease_duration_seconds") and spec.lease_duration_seconds < 1:
        found += violation("spec.leaseDurationSeconds", f"{spec.lease_duration_seconds} is less than 1")
    if spec.HasField("lease_transitions") and spec.lease_transitions < 0:
        found += violation("spec.leaseTransitions", f"{spec.lease_transitions} is negative")
    if spec.HasField("strategy") and spec.strategy != STRATEGY:
        if "/" in spec.strategy:
            found += label_key("spec.strategy", spec.strategy)
        else:
            found += violation("spec.strategy", f"{show(spec.strategy)} is neither {STRATEGY} nor DOMAIN/NAME")
    if spec.preferred_holder and not spec.strategy:
        found += violation("spec.preferredHolder", "only allowed if there is a strategy")
    return found
