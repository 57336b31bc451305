"""Routes, as they are in the routing table."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from addons.ingress.routing import path_patterns
from addons.ingress.routing.annotations import Options

# Rules without conditions come last.
NO_RANK = (0, 0, 0, 0)

Age = tuple[float, str, str]
"""Time of creation, namespace and name: who was first."""


class Backend(NamedTuple):
    """A port of a Service, by name or number."""

    namespace: str
    service: str
    port: str

    def __str__(self) -> str:
        return f"{self.namespace}/{self.service}:{self.port}"


class SecretName(NamedTuple):
    """A Secret with a certificate."""

    namespace: str
    name: str

    def __str__(self) -> str:
        return f"{self.namespace}/{self.name}"


def owner_label(name: str, backend: Backend) -> str:
    """Return the label under which the requests of a route to a backend are counted."""
    return f"{backend.namespace} {name} {backend.service}"


@dataclass(frozen=True)
class Rule:
    """The parts of a route that Gateways have, and Ingresses with a canary.

    Attributes:
        data: conditions, filters and weighted backends as the router reads them.
        backends: the backends that exist.
        rank: order among the rules for one path.
        cost: how many plain routes it counts as.
    """

    data: Mapping[str, Any]
    backends: frozenset[Backend]
    rank: tuple[int, int, int, int]
    cost: int


@dataclass(frozen=True)
class Route:
    """A path of a host.

    Attributes:
        path: the path.
        is_exact: whether it matches only itself, and not what is below it.
        backend: receives the requests.
        ingress: name of the Ingress, or of the route of a Gateway.
        options: options of the Ingress.
        has_tls: whether the host has a certificate.
        rule: further conditions and filters; None for most Ingresses. It has backends of its own.
        pattern: regular expression for paths; empty: `path` and `is_exact` decide.
        written: the path in the Ingress; empty for Gateways.
        is_expression: `written` is a regular expression: it ignores case, and rewrites may use its groups.
        ends_anywhere: the prefix "/shop" also matches "/shopping".
    """

    path: str
    is_exact: bool
    backend: Backend
    ingress: str
    options: Options
    has_tls: bool
    rule: Rule | None = None
    pattern: str = ""
    written: str = ""
    is_expression: bool = False
    ends_anywhere: bool = False

    @property
    def backends(self) -> frozenset[Backend]:
        """All backends."""
        return frozenset({self.backend}) if self.rule is None else self.rule.backends

    @property
    def cost(self) -> int:
        """The part of a namespace's limit that the route takes."""
        return (1 if self.rule is None else self.rule.cost) + (path_patterns.COST if self.pattern else 0)

    @property
    def order(self) -> tuple[int, int, tuple[int, int, int, int]]:
        """The place among the routes of a host: exact paths, patterns, prefixes, and of each the longest first.

        Patterns of Ingresses count as prefixes, as with ingress-nginx. Of equal ones, the first in the table wins.
        """
        place = 0 if self.is_exact else 1 if self.pattern and not self.written else 2
        return place, -len(self.written or self.path), self.rule.rank if self.rule is not None else NO_RANK

    def as_data(self) -> dict[str, Any]:
        """Return the route as the router reads it."""
        data: dict[str, Any] = {
            "path": self.path,
            "exact": self.is_exact,
            "backend": str(self.backend),
            "owner": owner_label(self.ingress, self.backend),
            "tls": self.has_tls,
        }
        if self.pattern:
            data["pattern"] = self.pattern
        if self.is_expression:
            data |= {"groups": f"(?i){self.written}", "path": self.path.lower()}
        if self.ends_anywhere:
            data["ends_anywhere"] = True
        return data if self.rule is None else {**data, "rule": self.rule.data}


class Source(NamedTuple):
    """A reference of an HTTPRoute or GRPCRoute to a Gateway."""

    kind: str
    namespace: str
    name: str
    parent: int


@dataclass(frozen=True)
class HostRoutes:
    """The routes of an HTTPRoute or GRPCRoute for a host.

    Attributes:
        source: the object.
        host: the host, as in `RoutingTable`.
        owner: namespace to which the host belongs if it is the first.
        since: age of that claim.
        age: age of the object.
        certificate: certificate of the listener.
        routes: the routes, in the order of the object.
    """

    source: Source
    host: str
    owner: str
    since: Age
    age: Age
    certificate: SecretName | None
    routes: Sequence[Route]
