"""Accounts at ACME servers. Their keys are Secrets in kube-system."""

from __future__ import annotations

from collections.abc import Iterable

from steersman import errors
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.informer import Informer, Key
from steersman.core.v1 import Secret
from steersman.server.pki import key_pem, new_key

from addons.ingress.acme import client
from addons.ingress.acme.certificate_requests import CertificateRequest
from addons.ingress.acme.issuers import Issuer

NAMESPACE, LABEL = "kube-system", "steersman.io/acme-account"
_KEY, _FINGERPRINT = "tls.key", "fingerprint"


def _name(issuer: str) -> str:
    return f"acme-account-{issuer}"


class Accounts:
    """The accounts of the cluster.

    Attributes:
        secrets: their Secrets.
    """

    def __init__(self, api: Api, clock: Clock) -> None:
        self._api = api
        self.secrets: Informer[Secret] = Informer(api.secrets, namespace=NAMESPACE, label_selector=LABEL, clock=clock)

    def answers(self, requests: Iterable[CertificateRequest]) -> dict[str, str]:
        """Return the fingerprints of accounts by host. Hosts of issuers without an account are missing."""
        found: dict[str, str] = {}
        for request in requests:
            secret = self.secrets.shared.get(Key(NAMESPACE, _name(request.issuer)))
            if secret is not None:
                fingerprint = secret.data.get(_FINGERPRINT, b"").decode("ascii", "replace")
                found |= dict.fromkeys(request.hosts, fingerprint)
        return found

    async def key(self, issuer: Issuer) -> bytes:
        """Return the key of the account, which is created if it does not exist."""
        name = _name(issuer.name)
        try:
            found = await self._api.secrets.get(name, namespace=NAMESPACE)
        except errors.NotFound:
            key = key_pem(new_key())
            made = Secret(
                metadata={"name": name, "namespace": NAMESPACE, "labels": {LABEL: issuer.name}},
                data={_KEY: key, _FINGERPRINT: client.fingerprint(key).encode()},
            )
            found = await self._api.secrets.create(made)
        return found.data[_KEY]
