"""Canaries, as with ingress-nginx: an Ingress gets a part of the requests for a path that another one has."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace

from addons.ingress.routing import path_patterns
from addons.ingress.routing.annotations import PREFIX
from addons.ingress.routing.routes import NO_RANK, Backend, Route, Rule, owner_label

_NAME = re.compile(r"[A-Za-z0-9_-]{1,64}")
_NUMBER = re.compile(r"[0-9]{1,6}")
_VALUE = re.compile(r"[ -~]{1,256}")


@dataclass(frozen=True)
class Canary:
    """The requests that a canary gets.

    Attributes:
        weight, total: its share of those that ask for nothing.
        asked_by: variables of nginx, each with a value that asks for the canary; empty: "always" and "never" count.
        header_pattern: regular expression for the first variable, in place of a value; empty: none.
    """

    weight: int
    total: int
    asked_by: tuple[tuple[str, str], ...]
    header_pattern: str = ""


def canary(annotations: Mapping[str, str]) -> Canary:
    """Return which requests an Ingress gets as a canary.

    Raises:
        ValueError: an annotation has a value that is not supported.
    """

    def read(name: str, pattern: re.Pattern[str], default: str = "") -> str:
        text = annotations.get(f"{PREFIX}canary-{name}", default)
        if text != default and not pattern.fullmatch(text):
            raise ValueError(f"{PREFIX}canary-{name}: this value is not supported")
        return text

    asked_by, pattern = [], ""
    if header := read("by-header", _NAME):
        value = read("by-header-value", _VALUE)
        if not value and (given := read("by-header-pattern", _VALUE)):
            pattern = path_patterns.for_any_part(given)
        asked_by.append((f"http_{header.lower().replace('-', '_')}", value))
    if cookie := read("by-cookie", _NAME):
        asked_by.append((f"cookie_{cookie}", ""))
    weight, total = int(read("weight", _NUMBER, "0")), max(100, int(read("weight-total", _NUMBER, "100")))
    return Canary(min(weight, total), total, tuple(asked_by), pattern)


def share(route: Route, part: Canary, backend: Backend, ingress: str) -> Route:
    """Return a route that gives a part of its requests to the backend of a canary."""
    targets = [
        {"weight": weight, "backend": str(each), "owner": owner_label(name, each)}
        for weight, each, name in (
            (part.total - part.weight, route.backend, route.ingress),
            (part.weight, backend, ingress),
        )
    ]
    data = {"targets": targets, "asked_by": part.asked_by, "header_pattern": part.header_pattern}
    cost = 2 + (path_patterns.COST if part.header_pattern else 0)
    return replace(route, rule=Rule(data, frozenset({route.backend, backend}), NO_RANK, cost))
