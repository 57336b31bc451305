"""Resources of a pod, calculated from those of its containers.

Containers run side by side, so their amounts add up. Init containers run one after the other before them, so the
largest counts. A sidecar (an init container with restartPolicy Always) keeps running and adds to whatever starts later.

    init: proxy (sidecar) 0.5 CPU, then migrate 2 CPU; containers: web 1 CPU, log 0.1 CPU
    -> max(0.5 + 2, 0.5 + 1 + 0.1) = 2.5 CPU
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from decimal import Decimal
from typing import TypeVar

N = TypeVar("N", int, Decimal)


def combine(containers: Iterable[Mapping[str, N]], inits: Iterable[tuple[Mapping[str, N], bool]]) -> dict[str, N]:
    """Return the pod's amounts by resource.

    Args:
        containers: amounts of each container.
        inits: amounts of each init container in order, and whether it is a sidecar.
    """
    running: dict[str, N] = {}
    for amounts in containers:
        _add(running, amounts)
    sidecars: dict[str, N] = {}
    largest: dict[str, N] = {}
    for amounts, is_sidecar in inits:
        if is_sidecar:
            _add(running, amounts)
            _add(sidecars, amounts)
            starting = sidecars
        else:
            starting = dict(amounts)
            _add(starting, sidecars)
        _raise_to(largest, starting)
    _raise_to(running, largest)
    return running


def _add(total: dict[str, N], amounts: Mapping[str, N]) -> None:
    for resource, amount in amounts.items():
        total[resource] = total.get(resource, 0) + amount


def _raise_to(total: dict[str, N], amounts: Mapping[str, N]) -> None:
    for resource, amount in amounts.items():
        if resource not in total or amount > total[resource]:
            total[resource] = amount
