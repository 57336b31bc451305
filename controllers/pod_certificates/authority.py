"""The CA of pods: its key in a Secret, its certificate in a ClusterTrustBundle."""

from __future__ import annotations

import asyncio

from steersman import errors
from steersman._base.log import get_logger
from steersman.certificates.v1.cluster_trust_bundle_pb2 import ClusterTrustBundle
from steersman.client import Api
from steersman.clock import Clock
from steersman.core.v1.secret_pb2 import Secret
from steersman.server.pki import Authority, key_pem, renewal_time

from component_base.certificates.pod_identity import SIGNER, TRUST_BUNDLE, TRUST_DOMAIN

log = get_logger(__name__)

NAMESPACE, NAME = "kube-system", "pod-identity-ca"
CERTIFICATE, KEY = "tls.crt", "tls.key"


class PodAuthority:
    """Creates the CA once per cluster, and renews its certificate with the same key."""

    def __init__(self, api: Api, clock: Clock, manager: str) -> None:
        """Create the object; `manager` is the field manager of its writes."""
        self._api = api
        self._clock = clock
        self._manager = manager
        self._alone = asyncio.Lock()

    async def load(self) -> Authority:
        """Return the CA; publish its certificate if necessary.

        Raises:
            ApiError: the apiserver cannot be reached, or the controller lacks a permission.
            AuthorityError: the Secret contains no CA.
        """
        async with self._alone:
            authority = await self._read_or_create()
            await self._publish(authority.pem().decode())
            return authority

    async def _read_or_create(self) -> Authority:
        now = self._clock.now()
        try:
            secret = await self._api.secrets.get(NAME, namespace=NAMESPACE)
        except errors.NotFound:
            authority = Authority.create(f"pods of {TRUST_DOMAIN}", now=now)
            made = Secret(type="kubernetes.io/tls", data={CERTIFICATE: authority.pem(), KEY: key_pem(authority.key)})
            made.metadata.name, made.metadata.namespace = NAME, NAMESPACE
            await self._api.secrets.create(made, field_manager=self._manager)
            log.info("created CA for pods", secret=f"{NAMESPACE}/{NAME}")
            return authority
        authority = Authority.parse(secret.data[CERTIFICATE], secret.data[KEY])
        if now >= renewal_time(authority.certificate):
            authority = authority.renewed(now)
            secret.data[CERTIFICATE] = authority.pem()
            await self._api.secrets.update(secret, field_manager=self._manager)
            log.info("renewed CA for pods", secret=f"{NAMESPACE}/{NAME}")
        return authority

    async def _publish(self, anchor: str) -> None:
        try:
            bundle = await self._api.clustertrustbundles.get(TRUST_BUNDLE)
        except errors.NotFound:
            made = ClusterTrustBundle()
            made.metadata.name = TRUST_BUNDLE
            made.spec.signer_name, made.spec.trust_bundle = SIGNER, anchor
            await self._api.clustertrustbundles.create(made, field_manager=self._manager)
            return
        if bundle.spec.trust_bundle != anchor:
            bundle.spec.trust_bundle = anchor
            await self._api.clustertrustbundles.update(bundle, field_manager=self._manager)
