"""The routes and certificates of Ingresses and Gateways, and their problems."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field, replace
from itertools import islice
from typing import Any

from steersman.networking.v1 import Ingress, IngressBackend, IngressClass

from addons.ingress.routing import canaries
from addons.ingress.routing.annotations import PREFIX, Options, aliases, is_set, options, plain_path
from addons.ingress.routing.path_patterns import for_prefixes
from addons.ingress.routing.routes import Age, Backend, HostRoutes, Route, SecretName, Source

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
        app_roots: paths that requests for "/" are sent to, by host.
    """

    hosts: dict[str, list[Route]] = field(default_factory=dict)
    certificates: dict[str, SecretName] = field(default_factory=dict)
    problems: dict[tuple[str, str], list[tuple[str, str]]] = field(default_factory=dict)
    refused: dict[tuple[Source, str], tuple[str, str]] = field(default_factory=dict)
    owners: dict[str, str] = field(default_factory=dict)
    passwords: dict[tuple[str, str], SecretName] = field(default_factory=dict)
    challenges: dict[str, str] = field(default_factory=dict)
    app_roots: dict[str, str] = field(default_factory=dict)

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
            "options": [_options_as_data(each) for each in chosen],
            "certificates": {host: str(secret) for host, secret in self.certificates.items()},
            "challenges": self.challenges,
            "app_roots": self.app_roots,
        }


def _options_as_data(chosen: Options) -> dict[str, Any]:
    return asdict(chosen) | {
        "has_timeouts": chosen.timeouts_s != Options.timeouts_s,
        "is_patient": max(chosen.timeouts_s[1:]) > max(Options.timeouts_s[1:]),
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
    routes = _Routes(table, owners, _hosts_with_expressions(ordered))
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


def _hosts_with_expressions(ingresses: Iterable[Ingress]) -> set[tuple[str, str]]:
    """Return namespace and host wherever an Ingress turns regular expressions on, for its neighbours too."""
    return {
        (each.metadata.namespace, rule.host.lower())
        for each in ingresses
        if is_set(each.metadata.annotations, "use-regex") or f"{PREFIX}rewrite-target" in each.metadata.annotations
        for rule in each.spec.rules
    }


class _Routes:
    """Adds the routes of Ingresses to a table."""

    def __init__(self, table: RoutingTable, owners: Mapping[str, str], with_expressions: set[tuple[str, str]]) -> None:
        self._with_expressions = with_expressions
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
        for host, path, path_type, backend in _paths(ingress):
            problem = self._add(ingress, name, chosen, host, path, path_type, backend)
            if problem is not None:
                problems.append(problem)
        if ingress.spec.HasField("default_backend"):
            # Behind all others, so that it is no conflict if they have all paths.
            for host in ("", *(rule.host.lower() for rule in ingress.spec.rules)):
                if (host, "/", False) not in self._taken:
                    self._add(ingress, name, chosen, host, "/", "Prefix", ingress.spec.default_backend)
        return problems

    def share(self, ingress: Ingress) -> list[tuple[str, str]]:
        """Give an Ingress, which is a canary, a part of the requests of others; return its problems."""
        namespace, annotations = ingress.metadata.namespace, ingress.metadata.annotations
        try:
            part = canaries.canary(annotations)
        except ValueError as error:
            return [("UnsupportedAnnotation", str(error))]
        problems = [("UnsupportedAnnotation", text) for text in options(annotations)[1]]
        for host, path, path_type, backend in _paths(ingress):
            routes, (plain, _) = self._table.hosts.get(host, []), plain_path(path)
            for index, route in enumerate(routes):
                is_exact = path_type == "Exact" and not route.pattern and plain == path
                is_same = (route.path, route.is_exact, route.backend.namespace) == (plain, is_exact, namespace)
                if is_same and route.rule is None and self._counts[namespace] < ROUTES_MAX:
                    routes[index] = canaries.share(route, part, _backend(namespace, backend), ingress.metadata.name)
                    self._counts[namespace] += routes[index].cost - route.cost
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
        self,
        ingress: Ingress,
        name: str,
        chosen: Options,
        host: str,
        path: str,
        path_type: str,
        backend: IngressBackend,
    ) -> tuple[str, str] | None:
        """Add a route; return why it cannot be."""
        namespace, shown = ingress.metadata.namespace, f"{host or '*'}{path[:PATH_CHARACTERS_MAX]}"
        if self._owners.get(host, namespace) != namespace:
            return "Conflict", f"{host} belongs to the namespace {self._owners[host]}, which used it first"
        if not backend.service.name:
            return "UnsupportedBackend", f"{shown}: only Services are supported"
        plain, is_marked = plain_path(path)
        asks_for_patterns = chosen.uses_patterns or chosen.target not in ("", path)
        allows_patterns = asks_for_patterns or (namespace, host) in self._with_expressions
        pattern = ""
        if not is_marked and any(character in path for character in "()*$^[\\" + "+?|{" * asks_for_patterns):
            if not allows_patterns:
                return "UnsupportedPath", f"{shown}: patterns need the annotation use-regex"
            try:
                pattern = for_prefixes(path)
            except ValueError as error:
                return "UnsupportedPath", f"{shown}: {error}"
        is_exact = path_type == "Exact" and not (pattern or is_marked)
        if len(path) > PATH_CHARACTERS_MAX or self._counts[namespace] >= ROUTES_MAX:
            return (
                "TooMany",
                f"{shown}: the limits are {PATH_CHARACTERS_MAX} characters per path, {ROUTES_MAX} paths per namespace",
            )
        owner = self._taken.setdefault((host, plain, is_exact), name)
        if owner != name:
            return "Conflict", f"{shown} belongs to the older Ingress {owner}"
        found = _backend(namespace, backend)
        route = Route(
            plain,
            is_exact,
            found,
            ingress.metadata.name,
            replace(chosen, target="") if chosen.target == path else chosen,
            has_tls=_certificate(self._table, host) is not None,
            pattern=pattern,
            written=path,
            is_expression=asks_for_patterns or is_marked or bool(pattern),
            ends_anywhere=not is_marked and (asks_for_patterns or path_type == "ImplementationSpecific"),
        )
        self._counts[namespace] += route.cost
        self._table.hosts.setdefault(host, []).append(route)
        if chosen.app_root and host not in self._table.app_roots:
            self._counts[namespace] += len(chosen.app_root) // CHARACTERS_OF_A_ROUTE
            self._table.app_roots[host] = chosen.app_root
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
    return is_set(ingress.metadata.annotations, "canary")


def _certificate(table: RoutingTable, host: str) -> SecretName | None:
    names = (host, f"*.{host.partition('.')[2]}", "")
    return next((table.certificates[name] for name in names if name in table.certificates), None)


def _paths(ingress: Ingress) -> Iterable[tuple[str, str, str, IngressBackend]]:
    """Yield host, path, its type, and backend."""
    for rule in ingress.spec.rules:
        for host in (rule.host.lower(), *aliases(ingress.metadata.annotations)):
            for path in rule.ingress_rule_value.http.paths:
                yield host, path.path or "/", path.path_type, path.backend


def _age(ingress: Ingress) -> Age:
    metadata = ingress.metadata
    return metadata.creation_timestamp.ToNanoseconds() / 1e9, metadata.namespace, metadata.name
