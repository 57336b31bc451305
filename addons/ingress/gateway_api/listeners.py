"""The listeners of Gateways."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from steersman.messages import codec
from steersman.meta.v1 import LabelSelector
from steersman.rules.selectors import EVERYTHING, NOTHING, Selector, SelectorError, of_message

from addons.ingress.gateway_api.references import GROUP, Problem, References
from addons.ingress.gateway_api.rules import Data
from addons.ingress.gateway_api.status import Condition
from addons.ingress.routing.annotations import HOST
from addons.ingress.routing.routes import Age, SecretName

LISTENERS_MAX = 64
# Protocol -> port and kinds of routes. gRPC needs HTTP/2, which nginx has with TLS only.
_PROTOCOLS = {"HTTP": (80, ("HTTPRoute",)), "HTTPS": (443, ("HTTPRoute", "GRPCRoute"))}


@dataclass
class Listener:
    """A listener.

    Attributes:
        name: its name.
        host: its host, also with a wildcard; empty: all.
        port: its port.
        scheme: "http" or "https".
        kinds: the kinds of routes that it takes.
        namespaces: selects their namespaces by labels; None: only that of the Gateway.
        certificate: its certificate.
        conditions: its conditions.
        is_usable: whether it takes routes.
        attached: number of its routes.
    """

    name: str
    host: str
    port: int
    scheme: str
    kinds: list[str]
    namespaces: Selector | None
    certificate: SecretName | None
    conditions: list[Condition]
    is_usable: bool
    attached: int = 0


@dataclass
class Gateway:
    """A Gateway of this controller.

    Attributes:
        namespace, name: its key.
        age: its age.
        listeners: its listeners.
        conditions: its conditions.
    """

    namespace: str
    name: str
    age: Age
    listeners: list[Listener] = field(default_factory=list)
    conditions: list[Condition] = field(default_factory=list)

    def allows(self, listener: Listener, namespace: str, labels: Mapping[str, str]) -> bool:
        """Return whether routes of a namespace may be attached."""
        if listener.namespaces is None:
            return namespace == self.namespace
        return listener.namespaces.matches(labels)


def read_gateway(data: Data, age: Age, references: References, addresses: list[str]) -> Gateway:
    """Return a Gateway from plain data. `addresses` are those at which requests arrive."""
    spec, metadata = data.get("spec", {}), data["metadata"]
    made = Gateway(metadata["namespace"], metadata["name"], age)
    given = spec.get("listeners", [])[:LISTENERS_MAX]
    counts = Counter((each.get("port"), each.get("hostname", "").lower()) for each in given)
    made.listeners = [_listener(made, each, references, counts) for each in given]
    asked = [each.get("value", "") for each in spec.get("addresses", [])]
    usable = sum(each.is_usable for each in made.listeners)
    if any(each and each not in addresses for each in asked):
        for listener in made.listeners:
            listener.is_usable = False
        text = f"address not available; the ingress listens at {', '.join(addresses) or 'unknown addresses'}"
        made.conditions = [Condition("Accepted", False, "UnsupportedAddress", text)]
        usable = 0
    elif usable < len(given):
        made.conditions = [
            Condition("Accepted", usable > 0, "ListenersNotValid", "see the conditions of the listeners")
        ]
    else:
        made.conditions = [Condition("Accepted", True, "Accepted")]
    made.conditions.append(Condition("Programmed", usable > 0, "Programmed" if usable else "Invalid"))
    return made


def _listener(gateway: Gateway, data: Data, references: References, counts: Counter[Any]) -> Listener:
    protocol, port, host = data.get("protocol", ""), data.get("port", 0), data.get("hostname", "").lower()
    wanted_port, kinds = _PROTOCOLS.get(protocol, (0, ()))
    accepted = Condition("Accepted", True, "Accepted")
    if not wanted_port:
        accepted = Condition("Accepted", False, "UnsupportedProtocol", "only HTTP and HTTPS are supported")
    elif port != wanted_port:
        accepted = Condition(
            "Accepted", False, "PortUnavailable", f"{protocol} is supported only on port {wanted_port}"
        )
    elif host and not HOST.fullmatch(host):
        accepted = Condition("Accepted", False, "Invalid", "the hostname is invalid")
    conflicted = Condition("Conflicted", False, "NoConflicts")
    if counts[port, host] > 1:
        conflicted = Condition("Conflicted", True, "HostnameConflict", "another listener has this port and hostname")
    resolved = Condition("ResolvedRefs", True, "ResolvedRefs")
    allowed = data.get("allowedRoutes", {})
    asked = allowed.get("kinds", [])
    known = [each["kind"] for each in asked if each.get("group", GROUP) == GROUP and each.get("kind") in kinds]
    if len(known) < len(asked):
        resolved = Condition(
            "ResolvedRefs", False, "InvalidRouteKinds", f"{protocol} listeners allow only {', '.join(kinds)}"
        )
    certificate = None
    if protocol == "HTTPS":
        found = _certificate(gateway, data.get("tls", {}), references)
        if isinstance(found, Problem):
            resolved = Condition("ResolvedRefs", False, *found)
        else:
            certificate = found
    is_usable = accepted.holds and not conflicted.holds
    is_programmed = is_usable and (certificate is not None or protocol != "HTTPS")
    programmed = Condition("Programmed", is_programmed, "Programmed" if is_programmed else "Invalid")
    return Listener(
        name=data.get("name", ""),
        host=host,
        port=port,
        scheme=protocol.lower(),
        kinds=known if asked else [*kinds],
        namespaces=_namespaces(allowed.get("namespaces", {})),
        certificate=certificate,
        conditions=[accepted, programmed, resolved, conflicted],
        is_usable=is_usable,
    )


def _certificate(gateway: Gateway, tls: Data, references: References) -> SecretName | Problem:
    given = tls.get("certificateRefs", [])
    if tls.get("mode", "Terminate") != "Terminate" or not given:
        return Problem("InvalidCertificateRef", "tls needs the mode Terminate and an entry in certificateRefs")
    return references.certificate(gateway.namespace, given[0])


def _namespaces(given: Data) -> Selector | None:
    match given.get("from", "Same"):
        case "All":
            return EVERYTHING
        case "Selector":
            try:
                return of_message(codec.decode(LabelSelector, given.get("selector", {})))
            except (SelectorError, codec.DecodeError):
                return NOTHING
        case "Same":
            return None
    return NOTHING
