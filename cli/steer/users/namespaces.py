"""The objects that limit the people of a namespace."""

from __future__ import annotations

from collections.abc import Mapping

from steersman import quantity
from steersman.core.v1 import LimitRange, ResourceQuota
from steersman.meta.v1 import ObjectMeta
from steersman.rules.pods import pod_security

NAME = "users"
ENFORCE = f"{pod_security.PREFIX}enforce"
# A container that names no amount gets this part of the quota.
CONTAINERS_PER_QUOTA = 8


def security_labels(level: str) -> dict[str, str]:
    """Return the labels of a namespace that enforce a level. With `warn`, a refused Deployment is reported at once."""
    return {ENFORCE: level, f"{pod_security.PREFIX}warn": level}


def quota(namespace: str, hard: Mapping[str, str]) -> ResourceQuota:
    """Return a quota."""
    made = ResourceQuota(metadata=ObjectMeta(name=NAME, namespace=namespace))
    for name, amount in hard.items():
        made.spec.hard[name] = amount
    return made


def has_amounts(stored: ResourceQuota, hard: Mapping[str, str]) -> bool:
    """Return whether a quota has exactly these amounts."""
    current = {name: quantity.parse(amount.value) for name, amount in stored.spec.hard.items()}
    return current == {name: quantity.parse(amount) for name, amount in hard.items()}


def default_amounts(namespace: str, hard: Mapping[str, str]) -> LimitRange | None:
    """Return defaults for containers, if a quota has CPU or memory. It would refuse each pod that names no amount."""
    made = LimitRange(metadata=ObjectMeta(name=NAME, namespace=namespace))
    item = made.spec.limits.add(type="Container")
    for resource in ("cpu", "memory"):
        given = [hard[name] for name in (resource, f"requests.{resource}", f"limits.{resource}") if name in hard]
        if given:
            item.default_request[resource] = _share(resource, min(given, key=quantity.parse))
        if f"limits.{resource}" in hard:
            item.default[resource] = _share(resource, hard[f"limits.{resource}"])
    return made if item.default_request else None


def _share(resource: str, amount: str) -> str:
    if resource == "cpu":
        return f"{quantity.milli(amount) // CONTAINERS_PER_QUOTA}m"
    return quantity.show(quantity.whole(amount) // CONTAINERS_PER_QUOTA, binary=True)
