"""Ingresses as routes, and what they report."""

from __future__ import annotations

import json
from typing import Any

import pytest
from steersman.core.v1 import Service
from steersman.discovery.v1 import EndpointSlice
from steersman.networking.v1 import IngressClass

from addons.ingress.backends import addresses
from addons.ingress.routing.routes import Backend
from addons.ingress.routing.routing_table import CONTROLLER, DEFAULT_CLASS, ROUTES_MAX, compile_table, is_ours
from tests.support.ingress.objects import ingress


def test_longer_paths_come_first() -> None:
    table = compile_table([ingress("a", "/", "/shop/cart", "/shop")])
    assert [route.path for route in table.hosts["a.example.com"]] == ["/shop/cart", "/shop", "/"]


def test_the_older_ingress_keeps_a_path_and_the_younger_says_so() -> None:
    table = compile_table([ingress("young", "/", "/own", created=2), ingress("old", "/", created=1)])
    backends = {route.path: route.backend.service for route in table.hosts["a.example.com"]}
    assert backends == {"/own": "young", "/": "old"}
    assert table.problems == {("shop", "young"): [("Conflict", "a.example.com/ belongs to the older Ingress shop/old")]}


def test_a_host_belongs_to_the_namespace_that_had_it_first() -> None:
    owner, thief = ingress("a", "/app", created=1), ingress("b", "/login", "/", created=2)
    thief.metadata.namespace = "evil"
    thief.spec.tls.add(hosts=["a.example.com"], secret_name="own")
    table = compile_table([thief, owner])
    assert [route.path for route in table.hosts["a.example.com"]] == ["/app"]
    assert not table.certificates
    assert {reason for reason, _ in table.problems["evil", "b"]} == {"Conflict"}


def test_hosts_of_the_cluster_cannot_be_taken() -> None:
    thief, dashboard = ingress("a", "/", created=1), ingress("dashboard", "/", created=2)
    dashboard.metadata.namespace = "kube-system"
    table = compile_table([thief, dashboard])
    assert [route.backend.namespace for route in table.hosts["a.example.com"]] == ["kube-system"]
    assert [reason for reason, _ in table.problems["shop", "a"]] == ["Conflict"]


def test_one_namespace_cannot_use_up_the_routes_of_all() -> None:
    many = ingress("many", *(f"/{number}" for number in range(ROUTES_MAX + 1)), host="")
    table = compile_table([many, ingress("a", "/")])
    assert table.problems["shop", "many"][0][0] == "TooMany"
    assert len(table.hosts[""]) < ROUTES_MAX


def test_one_namespace_cannot_use_up_the_memory_of_all() -> None:
    origins = ",".join(f"https://{number}.example.com" for number in range(5000))
    many = []
    for number in range(40):
        made = ingress(f"a{number}", "/", host=f"a{number}", enable_cors="true", cors_allow_origin=f"{origins}{number}")
        made.spec.tls.add(secret_name="a", hosts=[f"{number}-{host}.example.com" for host in range(1000)])
        many.append(made)
    other = ingress("b", "/", created=2)
    other.metadata.namespace = "other"
    other.spec.tls.add(secret_name="b", hosts=["a.example.com"])
    table = compile_table([*many, other])
    assert len(json.dumps(table.as_data())) < 2_000_000
    assert {reason for reason, _ in table.problems["shop", "a39"]} == {"TooMany"}
    assert table.certificates["a.example.com"].namespace == "other"
    assert ("other", "b") not in table.problems


def test_the_default_backend_gets_what_no_path_has() -> None:
    made = ingress("a", "/app")
    made.spec.default_backend.service.name, made.spec.default_backend.service.port.number = "rest", 80
    table = compile_table([made])
    assert [(route.path, route.backend.service) for route in table.hosts["a.example.com"]] == [
        ("/app", "a"),
        ("/", "rest"),
    ]
    assert [route.backend.service for route in table.hosts[""]] == ["rest"]


@pytest.mark.parametrize(
    ("annotations", "expected"),
    [
        ({"proxy_read_timeout": "3600"}, {"timeouts_s": (5, 60, 3600)}),
        ({"backend_protocol": "GRPC"}, {"protocol": "GRPC"}),
        ({"ssl_redirect": "false"}, {"redirects_to_tls": False}),
        ({"rewrite_target": "/other"}, {"target": "/other"}),
        ({"ssl_redirect": "False", "backend_protocol": "grpcs"}, {"redirects_to_tls": False, "protocol": "GRPCS"}),
        ({"temporal_redirect": "http://t", "permanent_redirect": "http://p"}, {"redirect": "http://t"}),
        ({"permanent_redirect": "http://p", "permanent_redirect_code": "308"}, {"redirect_status": 308}),
        ({"proxy_body_size": "8m"}, {"body_bytes_max": 8 * 1024 * 1024}),
        ({"proxy_body_size": "0"}, {"body_bytes_max": 0}),
        ({"temporal_redirect": "https://x.org/"}, {"redirect": "https://x.org/", "redirect_status": 302}),
        ({"session_cookie_name": "a"}, {"cookie": "", "cookie_attributes": ""}),
    ],
)
def test_annotations_of_ingress_nginx_are_honoured(annotations: dict[str, str], expected: dict[str, Any]) -> None:
    table = compile_table([ingress("a", "/", **annotations)])
    assert not table.problems
    [route] = table.hosts["a.example.com"]
    assert {name: getattr(route.options, name) for name in expected} == expected


def test_a_canary_needs_another_ingress() -> None:
    table = compile_table([ingress("a", "/", canary="true", canary_weight="10")])
    assert not table.hosts
    assert [reason for reason, _ in table.problems["shop", "a"]] == ["NoMainIngress"]


def test_an_ingress_has_further_hosts() -> None:
    made = ingress("a", "/app", server_alias="www.example.com, b.example.com")
    other = ingress("b", "/", host="www.example.com", created=2)
    other.metadata.namespace = "other"
    table = compile_table([made, other])
    assert {host: [route.path for route in routes] for host, routes in table.hosts.items()} == {
        "a.example.com": ["/app"],
        "www.example.com": ["/app"],
        "b.example.com": ["/app"],
    }
    assert [reason for reason, _ in table.problems["other", "b"]] == ["Conflict"]


def test_a_pattern_that_only_marks_a_prefix_costs_no_more() -> None:
    [route] = compile_table([ingress("a", "/shop(/|$)(.*)", rewrite_target="/$2")]).hosts["a.example.com"]
    assert (route.path, route.cost) == ("/shop", 1)


@pytest.mark.parametrize(
    ("annotations", "path", "text"),
    [
        ({"configuration_snippet": "return 200;"}, "/", "this annotation is not supported"),
        ({"proxy_buffer_size": "32k"}, "/", "response headers are limited to 16k"),
        ({"rewrite_target": "/a; return 200"}, "/", "this value is not supported"),
        ({"proxy_read_timeout": "1; }"}, "/", "this value is not supported"),
        ({"proxy_read_timeout": "9" * 5000}, "/", "this value is not supported"),
        ({"upstream_vhost": "a\nb"}, "/", "this value is not supported"),
        ({"proxy_body_size": "8 MB"}, "/", "this value is not supported"),
        ({"enable_cors": "true", "cors_allow_origin": "a;b"}, "/", "invalid origin"),
        ({"auth_url": "http://auth"}, "/", "not supported, so all requests are refused"),
        ({"whitelist_source_range": "10.0.0.0/33"}, "/", "so all requests are refused"),
        ({}, "/a.*b$", "patterns need the annotation use-regex"),
        ({"rewrite_target": "/$http_cookie"}, "/", "only the variables"),
        ({"use_regex": "true"}, "/(a", "invalid regular expression"),
        ({"use_regex": "true"}, r"/(a)\1", "invalid regular expression"),
        ({"use_regex": "true"}, "/(a{1000}){1000}", "regular expression"),
        ({"use_regex": "true"}, f"/({'a' * 500})", "limited to 500"),
    ],
)
def test_what_has_no_effect_is_named(annotations: dict[str, str], path: str, text: str) -> None:
    [(_, message)] = compile_table([ingress("a", path, **annotations)]).problems[("shop", "a")]
    assert text in message


def test_the_class_decides_who_serves_an_ingress() -> None:
    ours = IngressClass(metadata={"name": "nginx"}, spec={"controller": CONTROLLER})
    other = IngressClass(metadata={"name": "other"}, spec={"controller": "example.com/other"})
    classes = {"nginx": ours, "other": other}
    made = ingress("a", "/")
    assert not is_ours(made, classes)
    ours.metadata.annotations[DEFAULT_CLASS] = "true"
    assert is_ours(made, classes)
    made.spec.ingress_class_name = "other"
    assert not is_ours(made, classes)


def test_pods_that_end_serve_only_without_ready_ones() -> None:
    service = Service(spec={"ports": [{"name": "http", "port": 80}]})
    ending = {"addresses": ["10.0.0.1"], "conditions": {"ready": False, "serving": True, "terminating": True}}
    ready = {"addresses": ["10.0.0.2"], "conditions": {"ready": True}}
    ports = [{"name": "http", "port": 8080}]
    backend = Backend("shop", "a", "80")
    assert addresses(backend, service, [EndpointSlice(address_type="IPv4", ports=ports, endpoints=[ending])]) == (
        "10.0.0.1:8080",
    )
    assert addresses(
        backend, service, [EndpointSlice(address_type="IPv4", ports=ports, endpoints=[ending, ready])]
    ) == ("10.0.0.2:8080",)
    for wrong in ({"address_type": "FQDN"}, {"address_type": "IPv4", "endpoints": [{"addresses": ["127.0.0.1"]}]}):
        assert addresses(backend, service, [EndpointSlice(**{"ports": ports, "endpoints": [ready], **wrong})]) == ()
    assert (
        addresses(
            Backend("shop", "a", "81"), service, [EndpointSlice(address_type="IPv4", ports=ports, endpoints=[ready])]
        )
        == ()
    )
