"""The certificates in Secrets: as nginx gets them, and their problems."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from typing import Any, NamedTuple

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.serialization import load_pem_private_key
from steersman.clock import Clock
from steersman.controller.informer import Informer, Key
from steersman.core.v1 import Secret
from steersman.networking.v1 import Ingress

from addons.ingress.gateway_api.references import TLS_TYPE
from addons.ingress.routing.routes import SecretName

PEM_BYTES_MAX = 64 * 1024
# nginx has 128 MB for all. This is enough for 2000 usual certificates.
NAMESPACE_BYTES_MAX = 16 * 1024 * 1024


class _Check(NamedTuple):
    """The facts about a Secret.

    Attributes:
        version: the resource version.
        is_pair: whether the certificate and the key belong together; None: at least one is invalid.
        end: end of the certificate's validity.
    """

    version: str
    is_pair: bool | None
    end: datetime | None = None


class Certificates:
    """Reads and checks certificates."""

    def __init__(self, secrets: Informer[Secret], clock: Clock) -> None:
        """Create it with the Secrets of the type for certificates."""
        self._secrets = secrets
        self._clock = clock
        # A check takes up to a millisecond, so it is repeated only after a change.
        self._checks: dict[str, _Check] = {}
        secrets.on_change(self._forget)

    def entries(self, names: Iterable[SecretName]) -> Iterator[tuple[str, str]]:
        """Yield the entries of nginx for Secrets that exist, up to the limit of each namespace."""
        sizes: Counter[str] = Counter()
        for name in sorted(names):
            found = self._secrets.shared.get(Key(*name))
            # With the key of another certificate, no connection would succeed.
            if found is None or self._check(found).is_pair is False:
                continue
            pair = {"certificate": found.data.get("tls.crt", b""), "key": found.data.get("tls.key", b"")}
            sizes[name.namespace] += sum(map(len, pair.values()))
            is_small = sizes[name.namespace] <= NAMESPACE_BYTES_MAX
            if is_small and all(text.isascii() and len(text) <= PEM_BYTES_MAX for text in pair.values()):
                yield f"certificate {name}", json.dumps({part: text.decode() for part, text in pair.items()})

    def is_valid(self, name: SecretName) -> bool:
        """Return whether a Secret exists, with a certificate and its key."""
        found = self._secrets.shared.get(Key(*name))
        return found is not None and bool(self._check(found).is_pair)

    def problems_of_ingress(self, ingress: Ingress) -> Iterator[tuple[str, str]]:
        """Yield the problems of an Ingress' certificates, as reason and message.

        Hosts without a certificate get one that browsers reject.
        """
        for name in dict.fromkeys(each.secret_name for each in ingress.spec.tls if each.secret_name):
            if self._secrets.shared.get(Key(ingress.metadata.namespace, name)) is None:
                yield "NoCertificate", f"Secret {name!r} of type {TLS_TYPE} not found"
            yield from self._problems(SecretName(ingress.metadata.namespace, name))

    def problems_of_gateway(self, gateway: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
        """Yield the problems of certificates in a Gateway's namespace that are no conditions of its status."""
        namespace = gateway["metadata"]["namespace"]
        used = [each.get("tls", {}).get("certificateRefs", [])[:1] for each in gateway["spec"].get("listeners", [])]
        own = [each["name"] for found in used for each in found if each.get("namespace", namespace) == namespace]
        for name in dict.fromkeys(own):
            yield from self._problems(SecretName(namespace, name))

    def _problems(self, name: SecretName) -> Iterator[tuple[str, str]]:
        found = self._secrets.shared.get(Key(*name))
        if found is None:
            return
        check = self._check(found)
        if check.is_pair is None:
            yield (
                "InvalidCertificate",
                f"the Secret {name.name!r} does not contain a certificate and a key in PEM format",
            )
        elif not check.is_pair:
            yield "InvalidCertificate", f"the key in the Secret {name.name!r} does not match its certificate"
        elif check.end is not None and check.end < self._clock.now():
            yield "CertificateExpired", f"the certificate in the Secret {name.name!r} expired at {check.end:%F %R} UTC"

    def _check(self, secret: Secret) -> _Check:
        uid, version = secret.metadata.uid, secret.metadata.resource_version
        known = self._checks.get(uid)
        if known is None or known.version != version:
            known = self._checks[uid] = _Check(version, *_read(secret))
        return known

    def _forget(self, old: Secret | None, new: Secret | None) -> None:
        if old is not None and new is None:
            self._checks.pop(old.metadata.uid, None)


def _read(secret: Secret) -> tuple[bool | None, datetime | None]:
    """Return whether a certificate and its key belong together, and until when it is valid."""
    try:
        certificate = x509.load_pem_x509_certificate(secret.data.get("tls.crt", b""))
        key = load_pem_private_key(secret.data.get("tls.key", b""), None)
        return key.public_key() == certificate.public_key(), certificate.not_valid_after_utc
    except (ValueError, TypeError, UnsupportedAlgorithm):
        return None, None
