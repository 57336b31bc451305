"""The records that Kubernetes' DNS specification requires, and answers from them."""

from __future__ import annotations

from ipaddress import ip_network
from typing import Any

import pytest
from steersman.core.v1 import Service
from steersman.discovery.v1 import EndpointSlice

from addons.dns.answers import ForwardedQuestion, lookup, search
from addons.dns.wire import NOERROR, NXDOMAIN, Answer
from addons.dns.zone import AAAA, CNAME, PTR, SRV, TXT, A, Zone, records_of, reverse_name

DOMAIN = "cluster.local"


def service(name: str, cluster_ip: str = "None", **spec: Any) -> Service:
    made = Service(metadata={"name": name, "namespace": "shop"}, spec=spec)
    made.spec.cluster_ip = cluster_ip
    made.spec.ports.add(name="http", port=80)
    made.spec.ports.add(name="dns", port=53, protocol="UDP")
    return made


def endpoints(*rows: tuple[str, str, bool]) -> EndpointSlice:
    """Return a slice of endpoints: address, hostname and readiness."""
    made = EndpointSlice()
    made.ports.add(name="http", port=8080, protocol="TCP")
    for address, hostname, ready in rows:
        made.endpoints.add(addresses=[address], hostname=hostname).conditions.ready = ready
    return made


@pytest.fixture
def zone() -> Zone:
    made = Zone("cluster.local.", [ip_network("10.244.0.0/16"), ip_network("fd00::/64")])
    db = endpoints(("10.244.1.5", "db-0", True), ("10.244.1.6", "", True), ("10.244.1.7", "db-2", False))
    for each, slices in (
        (service("web", "10.96.0.7"), []),
        (service("six", "fd00::7"), []),
        (service("db"), [db]),
        (service("early", publish_not_ready_addresses=True), [db]),
        (service("empty"), []),
        (
            Service(
                metadata={"name": "api", "namespace": "shop"},
                spec={"type": "ExternalName", "external_name": "Example.com"},
            ),
            [],
        ),
        (
            Service(
                metadata={"name": "alias", "namespace": "shop"},
                spec={"type": "ExternalName", "external_name": f"web.shop.svc.{DOMAIN}"},
            ),
            [],
        ),
    ):
        made.replace(each.metadata.name, records_of(each, slices, DOMAIN))
    return made


def shown(answer: Answer | ForwardedQuestion) -> list[str] | str:
    """Return an answer as text: values, or what is special about it."""
    if isinstance(answer, ForwardedQuestion):
        return f"forward {answer.name}"
    if answer.code == NXDOMAIN:
        return "NXDOMAIN"
    assert answer.code == NOERROR
    return [f"{record.port} {record.value}" if kind == SRV else record.value for _, kind, record in answer.records]


@pytest.mark.parametrize(
    ("name", "kind", "expected"),
    [
        ("dns-version.cluster.local", TXT, ["1.1.0"]),
        ("web.shop.svc.cluster.local", A, ["10.96.0.7"]),
        ("web.shop.svc.cluster.local", AAAA, []),
        ("six.shop.svc.cluster.local", AAAA, ["fd00::7"]),
        ("_http._tcp.web.shop.svc.cluster.local", SRV, ["80 web.shop.svc.cluster.local"]),
        ("_dns._udp.web.shop.svc.cluster.local", SRV, ["53 web.shop.svc.cluster.local"]),
        ("7.0.96.10.in-addr.arpa", PTR, ["web.shop.svc.cluster.local"]),
        ("db.shop.svc.cluster.local", A, ["10.244.1.5", "10.244.1.6"]),
        ("early.shop.svc.cluster.local", A, ["10.244.1.5", "10.244.1.6", "10.244.1.7"]),
        ("db-0.db.shop.svc.cluster.local", A, ["10.244.1.5"]),
        ("10-244-1-6.db.shop.svc.cluster.local", A, ["10.244.1.6"]),
        (
            "_http._tcp.db.shop.svc.cluster.local",
            SRV,
            ["8080 10-244-1-6.db.shop.svc.cluster.local", "8080 db-0.db.shop.svc.cluster.local"],
        ),
        ("5.1.244.10.in-addr.arpa", PTR, ["db-0.db.shop.svc.cluster.local", "db-0.early.shop.svc.cluster.local"]),
        ("api.shop.svc.cluster.local", CNAME, ["example.com"]),
        ("api.shop.svc.cluster.local", A, "forward example.com"),
        ("alias.shop.svc.cluster.local", A, ["web.shop.svc.cluster.local", "10.96.0.7"]),
        ("10-244-9-9.shop.pod.cluster.local", A, ["10.244.9.9"]),
        ("nonsense.shop.pod.cluster.local", A, "NXDOMAIN"),
        ("empty.shop.svc.cluster.local", A, "NXDOMAIN"),
        ("nothing.shop.svc.cluster.local", A, "NXDOMAIN"),
        ("shop.svc.cluster.local", A, []),
        ("cluster.local", A, []),
        ("example.com", A, "forward example.com"),
    ],
)
def test_the_specified_records(zone: Zone, name: str, kind: int, expected: list[str] | str) -> None:
    assert shown(lookup(zone, name, kind)) == expected


@pytest.mark.parametrize(
    "name",
    [
        "web.shop.svc.cluster.local.shop.svc.cluster.local",
        "web.shop.svc.cluster.local.lan",
        "10-244-9-9.shop.pod.cluster.local.lan",
        "db-2.db.shop.svc.cluster.local",
        "missing.shop.svc",
        "web.shop.cluster.local",
        "nonsense.shop.pod.cluster.local",
        "web.shop.svc.cluster.local.cluster.local",
        reverse_name("10.244.9.9"),
        reverse_name("fd00::9"),
    ],
)
def test_missing_names_of_the_cluster_are_not_forwarded(zone: Zone, name: str) -> None:
    assert shown(search(zone, name, A)) == "NXDOMAIN"


@pytest.mark.parametrize(
    "name", ["a.svc.example", reverse_name("10.245.0.1"), reverse_name("fd01::9"), "x.ip6.arpa", "10.in-addr.arpa"]
)
def test_similar_names_are_forwarded(zone: Zone, name: str) -> None:
    assert shown(lookup(zone, name, PTR)) == f"forward {name}"


def test_a_deleted_service_leaves_nothing(zone: Zone) -> None:
    before = zone.generation
    zone.replace("web", {})
    assert zone.generation > before
    assert shown(lookup(zone, "web.shop.svc.cluster.local", A)) == "NXDOMAIN"
    for name in ("six", "db", "early", "api", "alias"):
        zone.replace(name, {})
    assert shown(lookup(zone, "shop.svc.cluster.local", A)) == "NXDOMAIN"
