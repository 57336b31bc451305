"""Rows of `steer top`."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from decimal import ROUND_CEILING, Decimal
from typing import TYPE_CHECKING, Any, NamedTuple

from steersman import quantity

if TYPE_CHECKING:
    from steersman.messages.types import Quantity
    from steersman.metrics.v1 import PodMetrics

CPU, MEMORY = "cpu", "memory"


class Usage(NamedTuple):
    """CPU cores and bytes of memory."""

    cpu: Decimal = Decimal(0)
    memory: Decimal = Decimal(0)

    def __add__(self, other: object) -> Usage:
        """Return the sum."""
        assert isinstance(other, Usage)
        return Usage(self.cpu + other.cpu, self.memory + other.memory)


def use_of(usage: Mapping[str, Quantity]) -> Usage:
    """Convert quantities by resource name."""
    return Usage(*(quantity.parse(usage[name].value) if name in usage else Decimal(0) for name in (CPU, MEMORY)))


def of_pod(metrics: PodMetrics) -> Usage:
    """Return the total of a pod's containers."""
    total = Usage()
    for container in metrics.containers:
        total += use_of(container.usage)
    return total


def cores(value: Decimal) -> str:
    """Format cores in millicores, rounded up: "12m"."""
    return f"{int((value * 1000).to_integral_value(ROUND_CEILING))}m"


def mebibytes(value: Decimal) -> str:
    """Format bytes in mebibytes: "34Mi"."""
    return f"{int(value // (1024 * 1024))}Mi"


def share(part: Decimal, whole: Decimal) -> str:
    """Format a percentage: "12%"; "<unknown>" if the total is 0."""
    return f"{int(part * 100 // whole)}%" if whole else "<unknown>"


def sort(items: Iterable[tuple[Usage, Any]], by: str) -> list[tuple[Usage, Any]]:
    """Sort by "cpu" or "memory", largest first; keep the order for any other value."""
    ordered = list(items)
    if by in (CPU, MEMORY):
        ordered.sort(key=lambda each: getattr(each[0], by), reverse=True)
    return ordered
