"""The routes and certificates of Ingresses and Gateways, and their problems."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field, replace
from itertools import islice
from typing import Any

from steersman.networking.v1 import Ingress, IngressBackend, IngressClass

from addons.ingress import canaries
from addons.ingress.annotations import PREFIX, Options, aliases, options, plain_path
from addons.ingress.path_patterns import for_prefixes
from addons.ingress.routes import Age, Backend, HostRoutes, Route, SecretName, Source

CONTROLLER = "steersman.io/ingress"
DEFAULT_CLASS = "ingressclass.kubernetes.io/is-default-class"
OLD_CLASS = "kubernetes.io/ingress.class"
CLUSTER_NAMESPACE = "kube-system"
# One namespace must not use up what all share.
ROUTES_MAX, PATH_CHARACTERS_MAX, PROBLEMS_MAX = 2000, 1000, 20
# Further hosts of an Ingress belong to nobody. It would have no routes for them.
HOSTS_MAX = 2 * ROUTES_MAX
# Options and conditions with more characters count as several routes.
CHARACTERS_OF_A_ROUTE = 500


@dataclass
class RoutingTable:
    """Routes and certificates for nginx, and problems for the users.

    Attributes:
        hosts: routes by host, the longest paths first. "*.example.com" is a wildcard for one label, ".example.com" for
            several, "" all other hosts.
        certificates: Secrets by host.
        problems: (reason, message) by Ingress.
        refused: (reason, message) by source and host, for routes of Gateways.
        owners: namespaces by host.
        passwords: Secrets with the users that have access, by Ingress.
        challenges: fingerprints of ACME accounts by host, which answer the challenges for it.
    """

    hosts: dict[str, list[Route]] = field(default_factory=dict)
    certificates: dict[str, SecretName] = field(default_factory=dict)
    problems: dict[tuple[str, str], list[tuple[str, str]]] = field(default_factory=dict)
    refused: dict[tuple[Source, str], tuple[str, str]] = field(default_factory=dict)
    owners: dict[str, str] = field(default_factory=dict)
    passwords: dict[tuple[str, str], SecretName] = field(default_factory=dict)
    challenges: dict[str, str] = field(default_factory=dict)

    @property
    def backends(self) -> set[Backend]:
        """All backends."""
        return {backend for routes in self.hosts.values() for route in routes for backend in route.backends}

    def as_data(self) -> dict[str, Any]:
        """Return the table as the router reads it. Routes name their options by index."""
        chosen: dict[Options, int] = {}
        return {
            "hosts": {
                host: [
                    {**route.as_data(), "options": chosen.setdefault(route.options, len(chosen))} for route in routes
                ]
                for host, routes in self.hosts.items()
            },
            "options": [asdict(each) | {"has_timeouts": each.timeouts_s != Options.timeouts_s} for each in chosen],
            "certificates": {host: str(secret) for host, secret in self.certificates.items()},
            "challenges": self.challenges,
        }


def is_ours(ingress: Ingress, classes: Mapping[str, IngressClass]) -> bool:
    """Return whether an Ingress is for this controller."""
    name = ingress.spec.ingress_class_name or ingress.metadata.annotations.get(OLD_CLASS, "")
    if name:
        found = classes.get(name)
        return found is not None and found.spec.controller == CONTROLLER
    return any(
        each.spec.controller == CONTROLLER and each.metadata.annotations.get(DEFAULT_CLASS) == "true"
        for each in classes.values()
    )


def compile_table(ingresses: Iterable[Ingress], gateways: Iterable[HostRoutes] = ()) -> RoutingTable:
    """Return the table of Ingresses, and of the routes of Gateways.

    A host belongs to the namespace that had it first: nobody else can take a part of its requests, or name its
    certificate. Those of the cluster come before all others, so that no user gets the logins to its pages. If two
    Ingresses of the namespace have the same host and path, the older one keeps it.
    """
    ordered = sorted(ingresses, key=_age)
    attached = sorted(gateways, key=lambda each: each.age)
    table = RoutingTable()
    claims = [
        (_age(each), host, each.metadata.namespace) for each in ordered for host in islice(_hosts(each), HOSTS_MAX)
    ]
    claims += [(each.since, each.host, each.owner) for each in attached if each.host]
    owners = table.owners
    for _, host, namespace in sorted(claims, key=lambda claim: (claim[2] != CLUSTER_NAMESPACE, claim)):
        owners.setdefault(host, namespace)
    routes = _Routes(table, owners)
    refused = {id(ingress) for ingress in ordered if not routes.add_certificates(ingress)}
    # Canaries need the routes of others.
    for ingress in sorted(ordered, key=_is_canary):
        problems = routes.share(ingress) if _is_canary(ingress) else routes.add(ingress)
        if id(ingress) in refused:
            problems.insert(0, ("TooMany", f"at most {ROUTES_MAX} hosts with certificates in a namespace"))
        if problems:
            table.problems[ingress.metadata.namespace, ingress.metadata.name] = problems[:PROBLEMS_MAX]
    for each in attached:
        refusal = routes.add_attached(each)
        if refusal is not None:
            table.refused[each.source, each.host] = refusal
    for found in table.hosts.values():
        found.sort(key=lambda route: route.order)
    return table


def _hosts(ingress: Ingress) -> Iterable[str]:
    """Yield the hosts that an Ingress names."""
    yield from aliases(ingress.metadata.annotations)
    yield from (rule.host.lower() for rule in ingress.spec.rules if rule.host)
    yield from (host.lower() for each in ingress.spec.tls for host in each.hosts if host)


class _Routes:
    """Adds the routes of Ingresses to a table."""

    def __init__(self, table: RoutingTable, owners: Mapping[str, str]) -> None:
        self._table = table
        self._owners = owners
        self._taken: dict[tuple[str, str, bool], str] = {}
        self._counts: Counter[str] = Counter()
        self._certificate_counts: Counter[str] = Counter()

    def add_certificates(self, ingress: Ingress) -> bool:
        """Add the certificates of an Ingress; return whether its namespace may have them all."""
        namespace = ingress.metadata.namespace
        for each in ingress.spec.tls:
            named = each.hosts or [rule.host for rule in ingress.spec.rules] or [""]
            for host in (*named, *aliases(ingress.metadata.annotations)):
                if each.secret_name and self._owners.get(host.lower(), namespace) == namespace:
                    self._certificate_counts[namespace] += 1
                    if self._certificate_counts[namespace] > ROUTES_MAX:
                        return False
                    self._table.certificates.setdefault(host.lower(), SecretName(namespace, each.secret_name))
        return True

    def add(self, ingress: Ingress) -> list[tuple[str, str]]:
        """Add the routes of an Ingress; return its problems."""
        name = f"{ingress.metadata.namespace}/{ingress.metadata.name}"
        chosen, unsupported = options(ingress.metadata.annotations)
        if chosen.password_secret:
            secret = SecretName(ingress.metadata.namespace, chosen.password_secret)
            chosen = replace(chosen, password_secret=str(secret))
            self._table.passwords[ingress.metadata.namespace, ingress.metadata.name] = secret
        if ingress.metadata.annotations:
            self._counts[ingress.metadata.namespace] += len(repr(chosen)) // CHARACTERS_OF_A_ROUTE
        problems = [("UnsupportedAnnotation", text) for text in unsupported]
        for host, path, is_exact, backend in _paths(ingress):
            problem = self._add(ingress, name, chosen, host, path, is_exact, backend)
            if problem is not None:
                problems.append(problem)
        if ingress.spec.HasField("default_backend"):
            # Behind all others, so that it is no conflict if they have all paths.
            for host in ("", *(rule.host.lower() for rule in ingress.spec.rules)):
                if (host, "/", False) not in self._taken:
                    self._add(ingress, name, chosen, host, "/", False, ingress.spec.default_backend)
        return problems

    def share(self, ingress: Ingress) -> list[tuple[str, str]]:
        """Give an Ingress, which is a canary, a part of the requests of others; return its problems."""
        namespace, annotations = ingress.metadata.namespace, ingress.metadata.annotations
        try:
            part = canaries.canary(annotations)
        except ValueError as error:
            return [("UnsupportedAnnotation", str(error))]
        problems = [("UnsupportedAnnotation", text) for text in options(annotations)[1]]
        for host, path, is_exact, backend in _paths(ingress):
            routes, (plain, _) = self._table.hosts.get(host, []), plain_path(path)
            for index, route in enumerate(routes):
                is_same = (route.path, route.is_exact, route.backend.namespace) == (plain, is_exact, namespace)
                if is_same and route.rule is None and self._counts[namespace] < ROUTES_MAX:
                    self._counts[namespace] += 1
                    routes[index] = canaries.share(route, part, _backend(namespace, backend), ingress.metadata.name)
                    break
            else:
                shown = f"{host or '*'}{path[:PATH_CHARACTERS_MAX]}"
                problems.append(
                    (
                        "NoMainIngress",
                        f"{shown}: a canary needs a main Ingress with this path, and only one canary is allowed",
                    )
                )
        return problems

    def _add(
        self, ingress: Ingress, name: str, chosen: Options, host: str, path: str, is_exact: bool, backend: Any
    ) -> tuple[str, str] | None:
        """Add a route; return why it cannot be."""
        namespace, shown = ingress.metadata.namespace, f"{host or '*'}{path[:PATH_CHARACTERS_MAX]}"
        if self._owners.get(host, namespace) != namespace:
            return "Conflict", f"{host} belongs to the namespace {self._owners[host]}, which used it first"
        if not backend.service.name:
            return "UnsupportedBackend", f"{shown}: only Services are supported"
        plain, has_pattern = plain_path(path)
        pattern = ""
        if not has_pattern and any(character in path for character in "()*$^[\\"):
            if not chosen.uses_patterns or chosen.removes_prefix:
                return (
                    "UnsupportedPath",
                    f"{shown}: patterns need the annotation use-regex, and no group in rewrite-target",
                )
            try:
                pattern = for_prefixes(path)
            except ValueError as error:
                return "UnsupportedPath", f"{shown}: {error}"
        if len(path) > PATH_CHARACTERS_MAX or self._counts[namespace] >= ROUTES_MAX:
            return (
                "TooMany",
                f"{shown}: the limits are {PATH_CHARACTERS_MAX} characters per path, {ROUTES_MAX} paths per namespace",
            )
        owner = self._taken.setdefault((host, plain, is_exact), name)
        if owner != name:
            return "Conflict", f"{shown} belongs to the older Ingress {owner}"
        found = _backend(namespace, backend)
        settings = replace(chosen, removes_prefix=chosen.removes_prefix and has_pattern)
        has_tls = _certificate(self._table, host) is not None
        route = Route(plain, is_exact and not pattern, found, ingress.metadata.name, settings, has_tls, pattern=pattern)
        self._counts[namespace] += route.cost
        self._table.hosts.setdefault(host, []).append(route)
        return None

    def add_attached(self, attached: HostRoutes) -> tuple[str, str] | None:
        """Add the routes of a Gateway for a host; return why they cannot be, or not all."""
        host, namespace = attached.host, attached.source.namespace
        owner = self._owners.get(host, attached.owner)
        if owner != attached.owner:
            return "HostnameConflict", f"{host} belongs to the namespace {owner}, which used it first"
        # The wildcard of a Gateway covers several labels, that of an Ingress one.
        names = (host, host[1:]) if host.startswith("*.") else (host,)
        for route in attached.routes:
            self._counts[namespace] += route.cost
            if self._counts[namespace] > ROUTES_MAX:
                return "TooMany", f"{host or '*'}{route.path}: a namespace is limited to {ROUTES_MAX} paths"
            for name in names:
                if attached.certificate is not None:
                    self._table.certificates.setdefault(name, attached.certificate)
                self._table.hosts.setdefault(name, []).append(route)
        return None


def _backend(namespace: str, backend: IngressBackend) -> Backend:
    port = backend.service.port
    return Backend(namespace, backend.service.name, port.name or str(port.number))


def _is_canary(ingress: Ingress) -> bool:
    return ingress.metadata.annotations.get(f"{PREFIX}canary") == "true"


def _certificate(table: RoutingTable, host: str) -> SecretName | None:
    names = (host, f"*.{host.partition('.')[2]}", "")
    return next((table.certificates[name] for name in names if name in table.certificates), None)


def _paths(ingress: Ingress) -> Iterable[tuple[str, str, bool, Any]]:
    """Yield host, path, whether it is exact, and backend."""
    for rule in ingress.spec.rules:
        for host in (rule.host.lower(), *aliases(ingress.metadata.annotations)):
            for path in rule.ingress_rule_value.http.paths:
                yield host, path.path or "/", path.path_type == "Exact", path.backend


def _age(ingress: Ingress) -> Age:
    metadata = ingress.metadata
    return metadata.creation_timestamp.ToNanoseconds() / 1e9, metadata.namespace, metadata.name
