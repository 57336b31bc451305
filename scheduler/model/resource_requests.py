"""Effective resource requests of a pod.

Containers run side by side, so their requests add up. Init containers run one after the other before them, so only the
largest counts. A sidecar (an init container that always restarts) keeps running and adds to everything that follows it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.core.v1 import PodSpec
from steersman.rules.pods.pod_resources import combine

if TYPE_CHECKING:
    from steersman.messages.types import Quantity

CPU, MEMORY, EPHEMERAL, PODS = "cpu", "memory", "ephemeral-storage", "pods"

# Scores assume this much for containers without requests, so that such pods are spread too.
ASSUMED_CPU_MILLI = 100
ASSUMED_MEMORY_BYTES = 200 * 1024 * 1024


@dataclass(frozen=True)
class ResourceRequest:
    """Requests of a pod.

    Attributes:
        amounts: (resource, amount) without zeros; millicores for cpu, else whole units.
        assumed_cpu: cpu for scoring, millicores.
        assumed_memory: memory for scoring, bytes.
    """

    amounts: tuple[tuple[str, int], ...]
    assumed_cpu: int
    assumed_memory: int

    def amount(self, resource: str) -> int:
        """Return the amount of one resource."""
        return self._by_name.get(resource, 0)

    @cached_property
    def _by_name(self) -> dict[str, int]:
        return dict(self.amounts)


def is_scored_by_default(resource: str) -> bool:
    """Return whether a resource affects the scores of pods that do not request it; extended resources do not."""
    return resource in (CPU, MEMORY, EPHEMERAL)


def amount_of(resource: str, text: str) -> int:
    """Parse a quantity into the resource's counting unit: millicores for cpu, else whole units.

    Raises:
        QuantityError: the text is not a quantity.
    """
    return quantity.milli(text) if resource == CPU else quantity.whole(text)


def amounts_of(values: Mapping[str, Quantity]) -> dict[str, int]:
    """Parse a map of quantities into counting units. Negative amounts, which validation rejects, count as zero."""
    return {resource: max(0, amount_of(resource, value.value)) for resource, value in values.items()}


def _with_assumptions(amounts: dict[str, int]) -> dict[str, int]:
    return {CPU: ASSUMED_CPU_MILLI, MEMORY: ASSUMED_MEMORY_BYTES} | amounts


def resource_request_of(spec: PodSpec) -> ResourceRequest:
    """Return the effective requests of a pod.

    Raises:
        QuantityError: a request is not a quantity.
    """
    containers = [amounts_of(container.resources.requests) for container in spec.containers]
    inits = [
        (amounts_of(container.resources.requests), container.restart_policy == "Always")
        for container in spec.init_containers
    ]
    total = combine(containers, inits)
    assumed = combine(
        [_with_assumptions(amounts) for amounts in containers],
        [(_with_assumptions(amounts), sidecar) for amounts, sidecar in inits],
    )
    # Pod-level requests replace the sum of the containers' requests.
    pod_level = amounts_of(spec.resources.requests) if spec.HasField("resources") else {}
    total.update(pod_level)
    assumed.update(pod_level)
    overhead = amounts_of(spec.overhead)
    for resource, amount in overhead.items():
        total[resource] = total.get(resource, 0) + amount
        assumed[resource] = assumed.get(resource, 0) + amount
    return ResourceRequest(
        tuple(sorted((resource, amount) for resource, amount in total.items() if amount)),
        assumed.get(CPU, 0),
        assumed.get(MEMORY, 0),
    )
