"""Rules of the resource requests and limits of containers and pods."""

from __future__ import annotations

from decimal import Decimal
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.names import show, violation

if TYPE_CHECKING:
    from steersman.core.v1 import ResourceRequirements

HUGE_PAGES = "hugepages-"
STANDARD = ("cpu", "memory", "ephemeral-storage")
OF_PODS = ("cpu", "memory")


def is_extended(name: str) -> bool:
    """Return whether this is an extended resource, such as "example.org/card"."""
    return "/" in name and "kubernetes.io/" not in name


def can_be_overcommitted(name: str) -> bool:
    """Return whether the limit of a resource may exceed the request."""
    return not is_extended(name) and not name.startswith(HUGE_PAGES)


def requirements(
    field: str, wanted: ResourceRequirements, *, known: tuple[str, ...] = STANDARD
) -> list[FieldViolation]:
    """Return the violations in requests and limits at `field`; `known` are the allowed names without a domain."""
    found: list[FieldViolation] = []
    values: dict[str, dict[str, Decimal]] = {"limits": {}, "requests": {}}
    for part, parsed in values.items():
        for name, given in getattr(wanted, part).items():
            here = f"{field}.{part}[{name}]"
            found += _name(here, name, known)
            value = amount(here, name, given.value, found)
            if value is not None:
                parsed[name] = value
    requests, limits = values["requests"], values["limits"]
    for name, request in requests.items():
        here, limit = f"{field}.requests[{name}]", limits.get(name)
        if name not in wanted.limits:
            if not can_be_overcommitted(name):
                found += violation(f"{field}.limits[{name}]", f"required: {name} cannot be shared")
        elif limit is not None and request != limit and not can_be_overcommitted(name):
            found += violation(here, f"must be the same as the limit: {name} cannot be shared")
        elif limit is not None and request > limit:
            shown = f"{wanted.requests[name].value} is more than the limit {wanted.limits[name].value}"
            found += violation(here, shown)
    used = {*wanted.requests, *wanted.limits}
    if any(name.startswith(HUGE_PAGES) for name in used) and not {"cpu", "memory"} & used:
        found += violation(field, "huge pages need cpu or memory beside them")
    return found


def amount(field: str, name: str, text: str, found: list[FieldViolation]) -> Decimal | None:
    """Parse an amount of a resource. If it is invalid, add a violation and return None."""
    try:
        value = quantity.parse(text)
    except quantity.QuantityError as error:
        found += violation(field, str(error))
        return None
    why = ""
    if value < 0:
        why = "is negative"
    elif is_extended(name) and value != value.to_integral_value():
        why = "is not a whole number"
    elif name.startswith(HUGE_PAGES) and not _fills_pages(value, name.removeprefix(HUGE_PAGES)):
        why = "is no multiple of the size of a page"
    if why:
        found += violation(field, f"{text} {why}")
    return None if why else value


def _fills_pages(value: Decimal, size: str) -> bool:
    try:
        page = quantity.parse(size)
    except quantity.QuantityError:
        return False
    return page > 0 and not value % page


def _name(field: str, name: str, known: tuple[str, ...]) -> list[FieldViolation]:
    found = names.label_key(field, name)
    if found or name.startswith(HUGE_PAGES):
        return found
    if "/" not in name and name not in known:
        return violation(field, f"{show(name)} is not one of {', '.join(known)}, {HUGE_PAGES}SIZE or DOMAIN/NAME")
    if "/" in name and known == OF_PODS:
        return violation(field, f"only {', '.join(known)} and {HUGE_PAGES}SIZE are for the pod as a whole")
    if name.startswith("requests."):
        return violation(field, "may not begin with 'requests.': quotas are named so")
    return []


def claims(field: str, wanted: ResourceRequirements, of_pod: set[str]) -> list[FieldViolation]:
    """Require that a container's resource claims exist in the pod and are not repeated."""
    found: list[FieldViolation] = []
    whole: set[str] = set()
    parts: set[tuple[str, str]] = set()
    used: set[str] = set()
    for index, each in enumerate(wanted.claims):
        here = f"{field}.claims[{index}]"
        if each.name not in of_pod:
            found += violation(f"{here}.name", f"the pod has no claim {show(each.name)}")
        if each.request:
            found += names.label_1123(f"{here}.request", each.request)
        part = (each.name, each.request)
        if each.name in whole or part in parts or (not each.request and each.name in used):
            found += violation(here, f"{each.name!r} is used already")
        used.add(each.name)
        if each.request:
            parts.add(part)
        else:
            whole.add(each.name)
    return found
