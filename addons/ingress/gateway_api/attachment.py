"""Which routes belong to which listeners and hosts."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import partial
from typing import Any

import structlog
from steersman.controller.informer import Key

from addons.ingress.gateway_api.listeners import Gateway, Listener, read_gateway
from addons.ingress.gateway_api.references import GROUP, Problem, References
from addons.ingress.gateway_api.rules import Data, RuleError, routes_of
from addons.ingress.gateway_api.status import PARTIALLY_INVALID, Condition
from addons.ingress.routing.annotations import HOST
from addons.ingress.routing.routes import Age, Backend, HostRoutes, Route, Source
from addons.ingress.routing.routing_table import CONTROLLER

log = structlog.get_logger(__name__)

PARENTS_MAX, HOSTS_MAX = 32, 16
# Definitions of other origin may allow objects of any form.
UNREADABLE = (AttributeError, KeyError, TypeError, ValueError)
KINDS = {"httproutes": "HTTPRoute", "grpcroutes": "GRPCRoute"}


@dataclass(frozen=True)
class GatewayObjects:
    """The objects of the Gateway API as plain data, and the others that they refer to.

    Attributes:
        objects: objects by the plural of their kind.
        namespaces: labels of namespaces.
        exists: returns whether there is a Service or a Secret with a certificate, by kind, namespace and name.
        addresses: addresses at which requests arrive.
    """

    objects: Mapping[str, Sequence[Data]]
    namespaces: Mapping[str, Mapping[str, str]]
    exists: Callable[[str, str, str], bool]
    addresses: list[str]


@dataclass
class Parent:
    """A reference of a route to a Gateway of this controller.

    Attributes:
        reference: the reference.
        conditions: its conditions.
        hosts: its hosts.
    """

    reference: Data
    conditions: list[Condition]
    hosts: list[HostRoutes] = field(default_factory=list)

    def conditions_with(self, refused: Mapping[tuple[Source, str], tuple[str, str]]) -> list[Condition]:
        """Return the conditions, with what the routing table has refused."""
        problems = [refused[each.source, each.host] for each in self.hosts if (each.source, each.host) in refused]
        if not problems:
            return self.conditions
        text = "; ".join(message for _, message in problems)
        if len(problems) == len(self.hosts):
            return [Condition("Accepted", False, problems[0][0], text), *self.conditions[1:]]
        return [*self.conditions, Condition(PARTIALLY_INVALID, True, "UnsupportedValue", f"Dropped Rule: {text}")]


@dataclass
class Attachments:
    """The Gateways of this controller and their routes.

    Attributes:
        gateways: Gateways by namespace and name.
        parents: references to them, and to Services, by kind, namespace and name of the route.
        services: routes for gRPC clients within the cluster, by Service.
    """

    gateways: dict[tuple[str, str], Gateway] = field(default_factory=dict)
    parents: dict[tuple[str, str, str], list[Parent]] = field(default_factory=dict)
    services: dict[Key, list[Route]] = field(default_factory=dict)

    @property
    def hosts(self) -> Iterable[HostRoutes]:
        """Yield all routes for the table."""
        return (host for parents in self.parents.values() for parent in parents for host in parent.hosts)


def attach(given: GatewayObjects) -> Attachments:
    """Return the Gateways of this controller with their routes."""
    made = Attachments()
    references = References(given.objects.get("referencegrants", []), given.exists)
    classes = {
        each["metadata"]["name"]
        for each in given.objects.get("gatewayclasses", [])
        if each.get("spec", {}).get("controllerName") == CONTROLLER
    }
    for data in given.objects.get("gateways", []):
        if data.get("spec", {}).get("gatewayClassName") in classes:
            try:
                gateway = read_gateway(data, _age(data), references, given.addresses)
            except UNREADABLE:
                log.exception(
                    "unreadable Gateway", namespace=data["metadata"]["namespace"], name=data["metadata"]["name"]
                )
                continue
            made.gateways[gateway.namespace, gateway.name] = gateway
    for plural, kind in KINDS.items():
        for data in sorted(given.objects.get(plural, []), key=_age):
            route = _RouteObject(kind, data, given, references)
            parents = route.parents(made)
            if parents:
                made.parents[kind, route.namespace, route.name] = parents
    return made


class _RouteObject:
    """An HTTPRoute or GRPCRoute."""

    def __init__(self, kind: str, data: Data, given: GatewayObjects, references: References) -> None:
        self.namespace, self.name = data["metadata"]["namespace"], data["metadata"]["name"]
        self._kind = kind
        self._age = _age(data)
        self._spec: Data = data.get("spec", {})
        self._labels = given.namespaces.get(self.namespace, {})
        self._references = references
        self._problems: list[Problem] = []
        self._by_scheme: dict[str, list[Route]] = {}

    def parents(self, made: Attachments) -> list[Parent]:
        """Return the references to Gateways of this controller, and to Services."""
        found = []
        for index, reference in enumerate(self._spec.get("parentRefs", [])[:PARENTS_MAX]):
            key = Key(reference.get("namespace") or self.namespace, reference.get("name", ""))
            kind = reference.get("group", GROUP), reference.get("kind", "Gateway")
            gateway = made.gateways.get(key)
            if kind == (GROUP, "Gateway") and gateway is not None:
                source = Source(self._kind, self.namespace, self.name, index)
                found.append(self._parent(reference, partial(self._attach, source, reference, gateway)))
            elif kind == ("", "Service") and self._kind == "GRPCRoute":
                found.append(self._parent(reference, partial(self._attach_to_service, reference, key, made.services)))
        return found

    def _parent(self, reference: Data, attach: Callable[[], list[HostRoutes]]) -> Parent:
        hosts: list[HostRoutes] = []
        try:
            hosts = attach()
            accepted = Condition("Accepted", True, "Accepted")
        except RuleError as error:
            accepted = Condition("Accepted", False, error.reason, str(error))
        except UNREADABLE:
            log.exception("unreadable route", kind=self._kind, namespace=self.namespace, name=self.name)
            accepted = Condition("Accepted", False, "UnsupportedValue", "the route cannot be read")
        resolved = Condition("ResolvedRefs", True, "ResolvedRefs")
        if self._problems:
            text = "; ".join(dict.fromkeys(each.text for each in self._problems))
            resolved = Condition("ResolvedRefs", False, self._problems[0].reason, text)
        return Parent(reference, [accepted, resolved], hosts)

    def _listeners(self, reference: Data, gateway: Gateway) -> list[Listener]:
        """Return the listeners that take this route, the most specific hosts first."""
        section, port = reference.get("sectionName"), reference.get("port")
        named = [
            each
            for each in gateway.listeners
            if each.is_usable and section in (None, "", each.name) and port in (None, 0, each.port)
        ]
        if not named:
            raise RuleError("the Gateway has no such listener, or it is not accepted", "NoMatchingParent")
        found = [
            each for each in named if self._kind in each.kinds and gateway.allows(each, self.namespace, self._labels)
        ]
        if not found:
            raise RuleError(f"no listener allows a {self._kind} from this namespace", "NotAllowedByListeners")
        return sorted(found, key=lambda each: (-len(each.host), each.host.startswith("*")))

    def _attach_to_service(self, reference: Data, key: Key, services: dict[Key, list[Route]]) -> list[HostRoutes]:
        """Add the routes for gRPC clients of a Service. They have no hosts."""
        if key.namespace != self.namespace:
            raise RuleError("a route for a Service must be in the Service's namespace", "NotAllowedByListeners")
        if not self._references.exists("Service", *key):
            raise RuleError(f"Service {key} not found", "NoMatchingParent")
        if reference.get("port") or reference.get("sectionName"):
            raise RuleError("port and sectionName of a Service are not supported")
        if any(rule.get("filters") for rule in self._spec.get("rules", [])):
            raise RuleError("filters are not supported for Services")
        services.setdefault(key, []).extend(self._routes(""))
        return []

    def _attach(self, source: Source, reference: Data, gateway: Gateway) -> list[HostRoutes]:
        """Return the routes for each host of a Gateway."""
        listeners = self._listeners(reference, gateway)
        wanted = [host.lower() for host in self._spec.get("hostnames", [])[:HOSTS_MAX]] or [""]
        if not all(host == "" or HOST.fullmatch(host) for host in wanted):
            raise RuleError("a hostname is invalid")
        # Before they are counted, since an unsupported rule rejects the route.
        self._routes("")
        found: dict[str, list[Listener]] = {}
        for listener in listeners:
            common = {both for host in wanted if (both := _intersection(listener.host, host)) is not None}
            for host in common:
                found.setdefault(host, []).append(listener)
            listener.attached += bool(common)
        if not found:
            raise RuleError("none of the hostnames matches a listener", "NoMatchingListenerHostname")
        made = []
        for host, serving in found.items():
            schemes = {each.scheme for each in serving}
            # A Gateway that names a host shares it with the routes that it takes.
            is_named = bool(host) and any(each.host == host for each in serving)
            made.append(
                HostRoutes(
                    source=source,
                    host=host,
                    owner=gateway.namespace if is_named else self.namespace,
                    since=gateway.age if is_named else self._age,
                    age=self._age,
                    certificate=next((each.certificate for each in serving if each.certificate), None),
                    routes=self._routes(next(iter(schemes)) if len(schemes) == 1 else ""),
                )
            )
        return made

    def _routes(self, scheme: str) -> list[Route]:
        """Return the routes for requests of a scheme; empty: of both."""
        if "" not in self._by_scheme:
            rules = self._spec.get("rules") or [{}]
            self._by_scheme[""] = routes_of(self._kind, self.namespace, self.name, rules, self._resolve)
        if scheme not in self._by_scheme:
            self._by_scheme[scheme] = [_with_scheme(each, scheme) for each in self._by_scheme[""]]
        return self._by_scheme[scheme]

    def _resolve(self, reference: Data) -> Backend | None:
        found = self._references.backend(self._kind, self.namespace, reference)
        if isinstance(found, Problem):
            self._problems.append(found)
            return None
        return found


def _with_scheme(route: Route, scheme: str) -> Route:
    assert route.rule is not None
    return replace(route, rule=replace(route.rule, data={**route.rule.data, "scheme": scheme}))


def _intersection(listener: str, route: str) -> str | None:
    """Return the hosts that two patterns have in common; None if there are none."""
    if not listener or not route or listener == route:
        return listener or route
    for wide, narrow in ((listener, route), (route, listener)):
        if wide.startswith("*.") and narrow.removeprefix("*").endswith(wide[1:]):
            return narrow
    return None


def _age(data: Any) -> Age:
    metadata = data["metadata"]
    created = metadata.get("creationTimestamp")
    seconds = datetime.fromisoformat(created).timestamp() if created else 0.0
    return seconds, metadata["namespace"], metadata["name"]
