"""Gateways and their routes in the routing table."""

from __future__ import annotations

from typing import Any

import pytest

from addons.ingress.gateway_api.attachment import Attachments
from addons.ingress.routing.routes import SecretName
from addons.ingress.routing.routing_table import ROUTES_MAX, compile_table
from tests.addons.ingress.gateways import ALL, HTTP, HTTPS, attached, gateway, route, rule
from tests.support.ingress.objects import ingress


def conditions(found: Attachments, name: str, *, namespace: str = "shop", kind: str = "HTTPRoute") -> dict[str, Any]:
    """Return the reasons of a route's conditions by type, the false ones with an exclamation mark."""
    refused = compile_table([], found.hosts).refused
    [parent] = found.parents[kind, namespace, name]
    return {each.type: ("" if each.holds else "!") + each.reason for each in parent.conditions_with(refused)}


GOOD = {"Accepted": "Accepted", "ResolvedRefs": "ResolvedRefs"}


def test_rules_are_ordered_as_the_specification_says() -> None:
    header = {"name": "a", "value": "b"}
    matches = [
        {"path": {"value": "/a"}},
        {"path": {"value": "/a"}, "queryParams": [header]},
        {"path": {"value": "/a"}, "headers": [header]},
        {"path": {"value": "/a"}, "headers": [header, {"name": "c", "value": "d"}]},
        {"path": {"value": "/a"}, "method": "GET"},
        {"path": {"value": "/a/b"}},
        {"path": {"value": "/a/b", "type": "Exact"}},
    ]
    young = route("young", *(rule(f"s{index}", matches=[each]) for index, each in enumerate(matches)), created=3)
    old = route("old", rule("old", path="/a"), created=2)
    table = compile_table([], attached(gateway(), routes=[young, old]).hosts)
    services = [next(iter(each.backends)).service for each in table.hosts["a.example.com"]]
    assert services == ["s6", "s5", "s4", "s3", "s2", "s1", "old", "s0"]


@pytest.mark.parametrize(
    ("listener", "wanted", "expected"),
    [
        ("", [], [""]),
        ("*.example.com", [], ["*.example.com"]),
        ("*.example.com", ["a.b.example.com", "example.com", "a.example.org"], ["a.b.example.com"]),
        ("a.example.com", ["*.example.com"], ["a.example.com"]),
        ("a.example.com", ["b.example.com"], []),
    ],
)
def test_hosts_are_those_of_listener_and_route(listener: str, wanted: list[str], expected: list[str]) -> None:
    found = attached(gateway({**HTTP, "hostname": listener}), routes=[route("a", rule("web"), hostnames=wanted)])
    assert [each.host for each in found.hosts] == expected
    assert conditions(found, "a")["Accepted"] == ("Accepted" if expected else "!NoMatchingListenerHostname")
    assert found.gateways["shop", "edge"].listeners[0].attached == len(expected)


def test_listeners_choose_the_namespaces_of_their_routes() -> None:
    parents = [{"name": "edge", "namespace": "shop"}]
    foreign = route("a", rule("web"), namespace="other", parentRefs=parents)
    for allowed, reason in (
        ({}, "!NotAllowedByListeners"),
        ({"from": "All"}, "Accepted"),
        ({"from": "Selector", "selector": {"matchLabels": {"team": "other"}}}, "Accepted"),
        ({"from": "Selector", "selector": {"matchLabels": {"team": "x"}}}, "!NotAllowedByListeners"),
    ):
        found = attached(gateway({**HTTP, "allowedRoutes": {"namespaces": allowed}}), routes=[foreign])
        assert conditions(found, "a", namespace="other")["Accepted"] == reason


def test_a_host_belongs_to_the_namespace_that_had_it_first() -> None:
    shared = gateway({**HTTP, **ALL}, {**HTTPS, **ALL})
    parents = [{"name": "edge", "namespace": "shop"}]
    routes = [route("own", rule("web")), route("thief", rule("web"), namespace="other", parentRefs=parents, created=3)]
    found = attached(shared, routes=routes)
    assert conditions(found, "own") == GOOD
    assert conditions(found, "thief", namespace="other")["Accepted"] == "!HostnameConflict"
    # An older Ingress of another namespace has it, too.
    assert len(compile_table([ingress("web", "/")], found.hosts).refused) == 1
    older = ingress("web", "/", created=0)
    older.metadata.namespace = "third"
    table = compile_table([older], found.hosts)
    assert len(table.refused) == 2
    assert not table.certificates


def test_a_gateway_shares_the_hosts_that_it_names() -> None:
    shared = gateway({**HTTP, **ALL, "hostname": "a.example.com"})
    parents = [{"name": "edge", "namespace": "shop"}]
    routes = [route("a", rule("web")), route("b", rule("web", path="/b"), namespace="other", parentRefs=parents)]
    table = compile_table([], attached(shared, routes=routes).hosts)
    assert [next(iter(each.backends)).namespace for each in table.hosts["a.example.com"]] == ["other", "shop"]


def test_references_to_other_namespaces_need_a_grant() -> None:
    rules = rule("web")
    rules["backendRefs"][0]["namespace"] = "other"
    tls = {"certificateRefs": [{"name": "cert", "namespace": "other"}]}
    source = {"group": "gateway.networking.k8s.io", "namespace": "shop"}
    grant = {
        "metadata": {"name": "a", "namespace": "other"},
        "spec": {
            "from": [{**source, "kind": "HTTPRoute"}, {**source, "kind": "Gateway"}],
            "to": [{"group": "", "kind": "Service", "name": "web"}, {"kind": "Secret"}],
        },
    }
    for grants in ([], [grant]):
        found = attached(gateway({**HTTPS, "tls": tls}), routes=[route("a", rules)], referencegrants=grants)
        assert conditions(found, "a")["ResolvedRefs"] == ("ResolvedRefs" if grants else "!RefNotPermitted")
        assert compile_table([], found.hosts).certificates == (
            {"a.example.com": SecretName("other", "cert")} if grants else {}
        )
        assert len(compile_table([], found.hosts).backends) == len(grants)


@pytest.mark.parametrize(
    ("listener", "expected"),
    [
        (HTTP, {"Accepted", "Programmed", "ResolvedRefs"}),
        ({**HTTP, "port": 8080}, {"ResolvedRefs", "!PortUnavailable", "!Invalid"}),
        ({**HTTP, "protocol": "TCP"}, {"ResolvedRefs", "!UnsupportedProtocol", "!Invalid"}),
        (
            {**HTTPS, "tls": {"certificateRefs": [{"name": "missing"}]}},
            {"Accepted", "!InvalidCertificateRef", "!Invalid"},
        ),
        (
            {**HTTP, "allowedRoutes": {"kinds": [{"kind": "TCPRoute"}]}},
            {"Accepted", "Programmed", "!InvalidRouteKinds"},
        ),
    ],
)
def test_listeners_say_what_is_wrong(listener: dict[str, Any], expected: set[str]) -> None:
    [found] = attached(gateway(listener), routes=[]).gateways["shop", "edge"].listeners
    assert {("" if each.holds else "!") + each.reason for each in found.conditions} == {*expected, "!NoConflicts"}


def modifier(name: str, value: str = "x") -> dict[str, Any]:
    return {"type": "RequestHeaderModifier", "requestHeaderModifier": {"set": [{"name": name, "value": value}]}}


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"matches": [{"path": {"type": "RegularExpression", "value": "/(?=a)"}}]}, "UnsupportedValue"),
        ({"matches": [{"headers": [{"name": "a b", "value": ""}]}]}, "UnsupportedValue"),
        ({"matches": [{"path": {"value": 5}}]}, "UnsupportedValue"),
        ({"filters": [modifier("Content-Length")]}, "UnsupportedValue"),
        ({"filters": [modifier("a", "b\r\nc: d")]}, "UnsupportedValue"),
        ({"filters": [{"type": "RequestMirror"}]}, "UnsupportedValue"),
        ({"filters": [{"type": "CORS", "cors": {"allowOrigins": ["a\nb"]}}]}, "UnsupportedValue"),
        ({"filters": [{"type": "URLRewrite"}, {"type": "RequestRedirect"}]}, "IncompatibleFilters"),
        ({"filters": [{"type": "URLRewrite", "urlRewrite": {"hostname": "a;b"}}]}, "UnsupportedValue"),
        ({"timeouts": {"request": "forever"}}, "UnsupportedValue"),
    ],
)
def test_unsupported_rules_reject_their_route(fields: dict[str, Any], reason: str) -> None:
    found = attached(gateway(), routes=[route("a", rule("web"), rule("web", **fields)), route("b", rule("web"))])
    assert conditions(found, "a")["Accepted"] == f"!{reason}"
    assert conditions(found, "b") == GOOD


def test_one_namespace_cannot_use_up_the_routes_of_all() -> None:
    many = [{"path": {"value": f"/{number}"}} for number in range(ROUTES_MAX)]
    large = rule("web", matches=[{"queryParams": [{"name": "a", "value": "x" * ROUTES_MAX * 500}]}])
    found = attached(
        gateway(), routes=[route("many", rule("web", matches=many), hostnames=["a.b", "a.c"]), route("z", large)]
    )
    table = compile_table([ingress("a", "/")], found.hosts)
    assert sum(map(len, table.hosts.values())) <= ROUTES_MAX
    assert conditions(found, "many")["PartiallyInvalid"] == "UnsupportedValue"
    assert conditions(found, "z")["Accepted"] == "!TooMany"
