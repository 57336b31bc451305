"""Requests for certificates in annotations, and the time at which they are due."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from steersman.core.v1 import Secret
from steersman.networking.v1 import Ingress
from steersman.server.pki import Authority

from addons.ingress.acme import issuers
from addons.ingress.acme.certificate_requests import (
    CertificateRequest,
    ImpossibleRequest,
    renewal_of,
    requests_of,
)
from addons.ingress.routing.routes import SecretName

NOW = datetime(2026, 1, 1, tzinfo=UTC)
REQUEST = CertificateRequest(SecretName("shop", "tls"), "letsencrypt", ("a.example.com",))


def ingress(*hosts: str, name: str = "web", **annotations: str) -> Ingress:
    made = Ingress(metadata={"name": name, "namespace": "shop"}, spec={"tls": [{"hosts": hosts, "secret_name": "tls"}]})
    made.metadata.annotations.update({key.replace("__", "/").replace("_", "-"): v for key, v in annotations.items()})
    return made


def secret(*hosts: str, issuer: str = "letsencrypt", kind: str = "kubernetes.io/tls") -> Secret:
    certificate, _ = Authority.create("test", now=NOW).issue("web", hosts=hosts, now=NOW)
    made = Secret(metadata={"name": "tls"}, type=kind, data={"tls.crt": certificate})
    if issuer:
        made.metadata.annotations["cert-manager.io/issuer-name"] = issuer
    return made


@pytest.mark.parametrize(
    "annotations",
    [
        {"cert_manager.io__cluster_issuer": "letsencrypt"},
        {"cert_manager.io__issuer": "letsencrypt"},
        {"kubernetes.io__tls_acme": "true"},
    ],
)
def test_annotations_of_cert_manager_request_a_certificate(annotations: dict[str, str]) -> None:
    assert [*requests_of([ingress("A.example.com", **annotations)], [], {})] == [REQUEST]
    assert not requests_of([ingress("a.example.com")], [], {})


def test_ingresses_with_one_secret_share_its_certificate() -> None:
    issuer = {"cert_manager.io__issuer": "letsencrypt"}
    made = requests_of([ingress("a", **issuer), ingress("b", name="other", **issuer)], [], {})
    assert [(each.hosts, len(sources)) for each, sources in made.items()] == [(("a", "b"), 2)]


def test_hosts_of_other_namespaces_get_none() -> None:
    made = ingress("a.example.com", "b.example.com", **{"cert_manager.io__issuer": "letsencrypt"})
    assert [*requests_of([made], [], {"a.example.com": "shop", "b.example.com": "other"})] == [REQUEST]


def test_listeners_of_gateways_request_certificates() -> None:
    gateway: Any = ingress(**{"cert_manager.io__cluster_issuer": "letsencrypt"})
    tls = {"certificateRefs": [{"name": "tls"}]}
    foreign = {"certificateRefs": [{"name": "tls", "namespace": "other"}]}
    listeners = [
        {"hostname": "a.example.com", "tls": tls},
        {"hostname": "b.example.com", "tls": foreign},
        {"tls": tls},
        {"hostname": "c.example.com"},
    ]
    assert [*requests_of([], [(gateway, {"spec": {"listeners": listeners}})], {})] == [REQUEST]


def test_certificates_are_renewed_after_two_thirds_of_their_life() -> None:
    renewal = renewal_of(REQUEST, secret("a.example.com", "b.example.com"))
    assert renewal is not None
    assert renewal > NOW + timedelta(days=30)


@pytest.mark.parametrize("found", [None, secret("b.example.com"), secret("a.example.com", issuer="other")])
def test_other_certificates_are_replaced_at_once(found: Secret | None) -> None:
    assert renewal_of(REQUEST, found) is None


@pytest.mark.parametrize(
    ("request_hosts", "found", "text"),
    [
        (("*.example.com",), None, "dns-01"),
        (("a b",), None, "invalid host name"),
        (tuple(f"h{i}" for i in range(101)), None, "at most 100"),
        (("a.example.com",), secret("a.example.com", issuer=""), "was not created by the ingress"),
        (("a.example.com",), secret("a.example.com", kind="Opaque"), "was not created by the ingress"),
    ],
)
def test_impossible_requests_say_why(request_hosts: tuple[str, ...], found: Secret | None, text: str) -> None:
    with pytest.raises(ImpossibleRequest, match=text):
        renewal_of(CertificateRequest(REQUEST.secret, REQUEST.issuer, request_hosts), found)


def test_issuers_are_known_or_configured() -> None:
    assert issuers.find("letsencrypt-staging", {}) == issuers.Issuer(
        "letsencrypt-staging", issuers.KNOWN["letsencrypt-staging"]
    )
    config = {"ca": "https://ca/dir", "ca.crt": "PEM", "plain": "http://ca/dir"}
    assert issuers.find("ca", config) == issuers.Issuer("ca", "https://ca/dir", "PEM")
    assert [issuers.find(name, config) for name in ("other", "ca.crt", "plain", "")] == [None] * 4
