"""Requests for certificates, as users of cert-manager write them, and the decisions about their Secrets."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from cryptography import x509
from steersman.core.v1 import Secret
from steersman.networking.v1 import Ingress
from steersman.server.pki import renewal_time

from addons.ingress.acme.issuers import CLUSTER
from addons.ingress.gateway_api.references import TLS_TYPE
from addons.ingress.routing.annotations import HOST
from addons.ingress.routing.routes import SecretName

_ISSUERS = ("cert-manager.io/cluster-issuer", "cert-manager.io/issuer")
_OLD_REQUEST, _DEFAULT_ISSUER = "kubernetes.io/tls-acme", "letsencrypt"
# Annotations of a Secret that this controller fills.
ISSUER_NAME, HOST_NAMES = "cert-manager.io/issuer-name", "cert-manager.io/alt-names"
HOSTS_MAX = 100
# A definition that every installation of cert-manager has.
CERT_MANAGER = "certificates.cert-manager.io"


@dataclass(frozen=True)
class CertificateRequest:
    """A certificate that is to be kept in a Secret.

    Attributes:
        secret: the Secret.
        issuer: name of the issuer.
        hosts: the hosts, sorted.
    """

    secret: SecretName
    issuer: str
    hosts: tuple[str, ...]


Requests = dict[CertificateRequest, list[Any]]
"""Requests, each with the objects that make it."""


def requests_of(
    ingresses: Iterable[Ingress], gateways: Iterable[tuple[Any, Mapping[str, Any]]], owners: Mapping[str, str]
) -> Requests:
    """Return the requests of Ingresses and Gateways.

    Args:
        ingresses: the Ingresses of this controller.
        gateways: its Gateways, as messages and as plain data.
        owners: namespaces by host. Others cannot have a certificate for the host.
    """
    hosts: dict[tuple[SecretName, str], set[str]] = {}
    sources: dict[tuple[SecretName, str], list[Any]] = {}

    def add(source: Any, issuer: str, secret: str, names: Iterable[str]) -> None:
        namespace = source.metadata.namespace
        key = SecretName(namespace, secret), issuer
        allowed = {name.lower() for name in names if owners.get(name.lower(), namespace) == namespace}
        if secret and issuer and allowed:
            hosts.setdefault(key, set()).update(allowed)
            if source not in sources.setdefault(key, []):
                sources[key].append(source)

    for ingress in ingresses:
        issuer = _issuer(ingress.metadata.annotations)
        for tls in ingress.spec.tls:
            names = tls.hosts or [rule.host for rule in ingress.spec.rules]
            add(ingress, issuer, tls.secret_name, filter(None, names))
    for gateway, data in gateways:
        issuer = _issuer(gateway.metadata.annotations)
        for listener in data["spec"].get("listeners", []):
            references = listener.get("tls", {}).get("certificateRefs", [])
            own = None, gateway.metadata.namespace
            if listener.get("hostname") and references and references[0].get("namespace") in own:
                add(gateway, issuer, references[0].get("name", ""), [listener["hostname"]])
    return {CertificateRequest(*key, tuple(sorted(names))): sources[key] for key, names in hosts.items()}


def without_acme(requests: Requests) -> Requests:
    """Return the requests that cert-manager cannot serve: only the cluster has the key of its own CA."""
    return {request: sources for request, sources in requests.items() if request.issuer == CLUSTER}


def _issuer(annotations: Mapping[str, str]) -> str:
    default = _DEFAULT_ISSUER if annotations.get(_OLD_REQUEST) == "true" else ""
    return next((annotations[key] for key in _ISSUERS if annotations.get(key)), default)


class ImpossibleRequest(Exception):
    """A request cannot be fulfilled until it changes. The message says why."""


def renewal_of(request: CertificateRequest, secret: Secret | None) -> datetime | None:
    """Return the time at which a Secret needs another certificate; None: now.

    Raises:
        ImpossibleRequest: the Secret is not ours, or no ACME server can issue the certificate by http-01.
    """
    if len(request.hosts) > HOSTS_MAX:
        raise ImpossibleRequest(f"a certificate has at most {HOSTS_MAX} hosts")
    for host in request.hosts:
        if host.startswith("*.") and request.issuer != CLUSTER:
            raise ImpossibleRequest(f"{host}: wildcard hosts need the challenge dns-01, which is not supported")
        if not HOST.fullmatch(host):
            raise ImpossibleRequest(f"invalid host name {host[:100]!r}")
    if secret is None:
        return None
    annotations = secret.metadata.annotations
    if ISSUER_NAME not in annotations or secret.type != TLS_TYPE:
        raise ImpossibleRequest(
            f"the Secret {request.secret.name!r} was not created by the ingress; delete it to get a certificate"
        )
    if annotations[ISSUER_NAME] != request.issuer:
        return None
    try:
        certificate = x509.load_pem_x509_certificate(secret.data.get("tls.crt", b""))
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except (ValueError, x509.ExtensionNotFound):
        return None
    if not {*request.hosts} <= {*names.get_values_for_type(x509.DNSName)}:
        return None
    return renewal_time(certificate)


def remaining_s(secret: Secret | None, now: datetime) -> float:
    """Return the seconds until a Secret's certificate expires; 0 without a valid one."""
    try:
        certificate = x509.load_pem_x509_certificate(secret.data.get("tls.crt", b"") if secret is not None else b"")
    except ValueError:
        return 0.0
    return max((certificate.not_valid_after_utc - now).total_seconds(), 0.0)
