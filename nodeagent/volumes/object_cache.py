"""Cache of the objects that the volumes of this node's pods need, watched while a pod needs them."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from steersman.certificates.v1.cluster_trust_bundle_pb2 import ClusterTrustBundle
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.informer import Informer, Key
from steersman.core.v1.config_map_pb2 import ConfigMap
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.secret_pb2 import Secret

from nodeagent.pod.config.errors import PodConfigError
from nodeagent.pod.config.volume_files import (
    CertificatePlace,
    Credential,
    TokenRequest,
    needs_trust_bundles,
    referenced,
)
from nodeagent.volumes.certificate_manager import CertificateManager
from nodeagent.volumes.token_manager import TokenManager
from nodeagent.volumes.used_objects import UsedObjects

SYNC_TIMEOUT_S = 10.0

Reference = tuple[str, str, str]
"""Kind, namespace and name."""

TRUST_BUNDLES: Reference = ("ClusterTrustBundle", "", "")
"""All of them, since pods select them by signer and labels."""


class _TrustBundles:
    """Watches all ClusterTrustBundles, for the pods with some uids."""

    def __init__(self, api: Api, clock: Clock, on_change: Callable[[str], None]) -> None:
        self.users: set[str] = set()
        self.informer = Informer(api.clustertrustbundles, clock=clock)

        def changed(_old: ClusterTrustBundle | None, _new: ClusterTrustBundle | None) -> None:
            for uid in self.users:
                on_change(uid)

        self.informer.on_change(changed)
        self.task = asyncio.create_task(self.informer.run(), name="follow ClusterTrustBundles")


class ObjectCache:
    """Watches the objects of pods. `on_change(uid)` is called for every pod whose objects changed."""

    def __init__(
        self, api: Api, clock: Clock, on_change: Callable[[str], None], warn: Callable[[Pod, str], None]
    ) -> None:
        """Create a cache; `warn` is called when the certificate of a pod cannot be renewed."""
        self._api = api
        self._clock = clock
        self._on_change = on_change
        self._tokens = TokenManager(api, clock, on_change)
        self._certificates = CertificateManager(api, clock, on_change, warn)
        self._config_maps = UsedObjects(api.configmaps, clock, on_change)
        self._secrets = UsedObjects(api.secrets, clock, on_change)
        self._used: dict[str, UsedObjects[ConfigMap] | UsedObjects[Secret]] = {
            "ConfigMap": self._config_maps,
            "Secret": self._secrets,
        }
        self._bundles: _TrustBundles | None = None
        self._needs: dict[str, frozenset[Reference]] = {}

    def follow(self, pod: Pod) -> None:
        """Watch the objects that the pod refers to now, and stop watching earlier ones. Idempotent."""
        config_maps, secrets = referenced(pod)
        namespace, uid = pod.metadata.namespace, pod.metadata.uid
        wanted = frozenset(
            {("ConfigMap", namespace, name) for name in config_maps} | {("Secret", namespace, name) for name in secrets}
        )
        self._set(uid, wanted | {TRUST_BUNDLES} if needs_trust_bundles(pod) else wanted, pod.spec.node_name)
        self._tokens.follow(pod)
        self._certificates.follow(pod)

    def forget(self, uid: str) -> None:
        """Stop watching objects that only this pod needed."""
        self._set(uid, frozenset())
        self._needs.pop(uid, None)
        self._tokens.forget(uid)
        self._certificates.forget(uid)

    def _set(self, uid: str, wanted: frozenset[Reference], node: str = "") -> None:
        before = self._needs.get(uid, frozenset())
        for kind, namespace, name in wanted - before:
            if kind in self._used:
                self._used[kind].add(Key(namespace, name), uid, node)
            else:
                self._bundles = self._bundles or _TrustBundles(self._api, self._clock, self._on_change)
                self._bundles.users.add(uid)
        for kind, namespace, name in before - wanted:
            if kind in self._used:
                self._used[kind].remove(Key(namespace, name), uid)
            elif self._bundles is not None:
                self._bundles.users.discard(uid)
                if not self._bundles.users:
                    self._bundles.task.cancel()
                    self._bundles = None
        self._needs[uid] = wanted

    async def synced(self, uid: str) -> bool:
        """Wait until all objects of the pod were read once; return False after a timeout."""
        try:
            async with asyncio.timeout(SYNC_TIMEOUT_S):
                for kind, namespace, name in self._needs.get(uid, frozenset()):
                    if kind in self._used:
                        await self._used[kind].read(Key(namespace, name), uid)
                    elif self._bundles is not None:
                        await self._bundles.informer.synced()
                await self._tokens.tried(uid)
                await self._certificates.tried(uid)
        except TimeoutError:
            return False
        return True

    def config_map(self, namespace: str, name: str) -> ConfigMap | None:
        """Return the cached ConfigMap; None if it does not exist."""
        return self._config_maps.get(Key(namespace, name))

    def secret(self, namespace: str, name: str) -> Secret | None:
        """Return the cached Secret; None if it does not exist."""
        return self._secrets.get(Key(namespace, name))

    def token(self, uid: str, audience: str, seconds: int) -> bytes | None:
        """Return a token of the pod's service account; None if there is none yet.

        Raises:
            PodConfigError: the apiserver rejected the request.
        """
        wanted = TokenRequest(audience, seconds)
        token = self._tokens.get(uid, wanted)
        problem = self._tokens.problem(uid, wanted)
        if token is None and problem:
            raise PodConfigError(f"no token for the pod: {problem}")
        return token

    def certificate(self, uid: str, place: CertificatePlace) -> Credential | None:
        """Return the certificate for a place in the pod, with its key; None if there is none yet.

        Raises:
            PodConfigError: the signer has refused it, or does not answer.
        """
        found = self._certificates.get(uid, place)
        problem = self._certificates.problem(uid, place)
        if found is None and problem:
            raise PodConfigError(f"no certificate for the pod: {problem}")
        return found

    def trust_bundles(self) -> list[ClusterTrustBundle]:
        """Return all ClusterTrustBundles, if a pod needs any."""
        return [*self._bundles.informer.list()] if self._bundles is not None else []

    def close(self) -> None:
        """Stop all watches."""
        self._tokens.close()
        self._certificates.close()
        for used in self._used.values():
            used.close()
        if self._bundles is not None:
            self._bundles.task.cancel()
