"""The cluster's own CA for hosts. Its certificates are no identities, unlike those of the CA for components."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from steersman import errors
from steersman.client import Api
from steersman.clock import Clock
from steersman.core.v1 import Secret
from steersman.server.pki import Authority, key_pem, renewal_time

from addons.ingress.gateway_api.references import TLS_TYPE

NAMESPACE, NAME = "kube-system", "ingress-ca"
_CERTIFICATE, _KEY, _AUTHORITY = "tls.crt", "tls.key", "ca.crt"


class HostAuthority:
    """Issues certificates. The CA is created for the first one."""

    def __init__(self, api: Api, clock: Clock) -> None:
        self._api = api
        self._clock = clock
        self._alone = asyncio.Lock()

    async def issue(self, hosts: Sequence[str]) -> dict[str, bytes]:
        """Return the data of a Secret with a certificate.

        Raises:
            ApiError: the apiserver cannot be reached.
            AuthorityError: the Secret of the CA contains none.
        """
        async with self._alone:
            authority = await self._load()
        certificate, key = authority.issue("ingress", hosts=hosts, now=self._clock.now())
        return {_CERTIFICATE: certificate, _KEY: key, _AUTHORITY: authority.pem()}

    async def _load(self) -> Authority:
        now = self._clock.now()
        try:
            found = await self._api.secrets.get(NAME, namespace=NAMESPACE)
        except errors.NotFound:
            authority = Authority.create("ingress-ca", now=now)
            await self._api.secrets.create(_secret(authority))
            return authority
        authority = Authority.parse(found.data[_CERTIFICATE], found.data[_KEY])
        if now >= renewal_time(authority.certificate):
            authority = authority.renewed(now)
            await self._api.secrets.apply(_secret(authority), field_manager="ingress", force=True)
        return authority


def _secret(authority: Authority) -> Secret:
    return Secret(
        metadata={"name": NAME, "namespace": NAMESPACE},
        type=TLS_TYPE,
        data={_CERTIFICATE: authority.pem(), _KEY: key_pem(authority.key)},
    )
