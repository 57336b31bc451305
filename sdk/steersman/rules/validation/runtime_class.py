"""Rules of RuntimeClasses."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman import quantity
from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.meta import frozen
from steersman.rules.validation.names import violation
from steersman.rules.validation.pods.scheduling import toleration

if TYPE_CHECKING:
    from steersman.node.v1 import RuntimeClass


def runtime_class(obj: RuntimeClass) -> list[FieldViolation]:
    """Return the violations in a RuntimeClass."""
    found = names.label_1123("handler", obj.handler)
    for name, amount in obj.overhead.pod_fixed.items():
        here = f"overhead.podFixed[{name}]"
        found += names.label_key(here, name)
        try:
            if quantity.parse(amount.value) < 0:
                found += violation(here, f"{amount.value} is negative")
        except ValueError as error:
            found += violation(here, str(error))
    found += names.labels("scheduling.nodeSelector", obj.scheduling.node_selector)
    seen: set[bytes] = set()
    for index, each in enumerate(obj.scheduling.tolerations):
        found += toleration(f"scheduling.tolerations[{index}]", each)
        if frozen(each) in seen:
            found += violation(f"scheduling.tolerations[{index}]", "is a duplicate")
        seen.add(frozen(each))
    return found
