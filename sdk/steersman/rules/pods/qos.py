"""The QoS class of a pod, from its requests and limits of CPU and memory."""

from __future__ import annotations

from collections.abc import Mapping
from decimal import Decimal
from itertools import chain
from typing import TYPE_CHECKING

from steersman import quantity

if TYPE_CHECKING:
    from steersman.core.v1 import PodSpec
    from steersman.messages.types import Quantity

GUARANTEED, BURSTABLE, BEST_EFFORT = "Guaranteed", "Burstable", "BestEffort"


def qos_class(spec: PodSpec) -> str:
    """Return the QoS class: Guaranteed if requests equal limits everywhere, BestEffort if there are none.

    Pod-level resources take precedence over those of the containers.
    Invalid quantities are ignored, because validation reports them.
    """
    nothing_asked = True
    all_equal = True
    whole = spec.resources
    every = [each.resources for each in chain(spec.init_containers, spec.containers)]
    for resources in [whole] if whole.requests or whole.limits else every:
        for name in ("cpu", "memory"):
            request = _amount(resources.requests, name)
            limit = _amount(resources.limits, name)
            if request or limit:
                nothing_asked = False
            if not limit or (request or limit) != limit:
                all_equal = False
    if nothing_asked:
        return BEST_EFFORT
    return GUARANTEED if all_equal else BURSTABLE


def _amount(resources: Mapping[str, Quantity], name: str) -> Decimal | None:
    if name not in resources:
        return None
    try:
        return quantity.parse(resources[name].value)
    except ValueError:
        return None
