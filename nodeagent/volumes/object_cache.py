"""Cache of the objects that the volumes of this node's pods need, watched while a pod needs them."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TypeVar

from google.protobuf.message import Message
from steersman.certificates.v1.cluster_trust_bundle_pb2 import ClusterTrustBundle
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.informer import Informer, Key
from steersman.core.v1.config_map_pb2 import ConfigMap
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.secret_pb2 import Secret
from steersman.resource import ResourceClient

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

SYNC_TIMEOUT_S = 10.0
# A node has about two of these watches for each pod, so they ask for a bookmark only every minute. Keepalive pings and
# heartbeats notice a broken connection.
SILENCE_MAX_S = 360.0

Reference = tuple[str, str, str]
"""Kind, namespace and name."""

TRUST_BUNDLES: Reference = ("ClusterTrustBundle", "", "")
"""All of them, since pods select them by signer and labels."""

_M = TypeVar("_M", ConfigMap, Secret)
_Followable = Informer[ConfigMap] | Informer[Secret] | Informer[ClusterTrustBundle]


@dataclass
class _Followed:
    informer: _Followable
    task: asyncio.Task[None]
    users: set[str] = field(default_factory=set)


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
        self._followed: dict[Reference, _Followed] = {}
        self._needs: dict[str, frozenset[Reference]] = {}

    def follow(self, pod: Pod) -> None:
        """Watch the objects that the pod refers to now, and stop watching earlier ones. Idempotent."""
        config_maps, secrets = referenced(pod)
        namespace, uid = pod.metadata.namespace, pod.metadata.uid
        wanted = frozenset(
            {("ConfigMap", namespace, name) for name in config_maps} | {("Secret", namespace, name) for name in secrets}
        )
        self._set(uid, wanted | {TRUST_BUNDLES} if needs_trust_bundles(pod) else wanted)
        self._tokens.follow(pod)
        self._certificates.follow(pod)

    def forget(self, uid: str) -> None:
        """Stop watching objects that only this pod needed."""
        self._set(uid, frozenset())
        self._needs.pop(uid, None)
        self._tokens.forget(uid)
        self._certificates.forget(uid)

    def _set(self, uid: str, wanted: frozenset[Reference]) -> None:
        before = self._needs.get(uid, frozenset())
        for reference in wanted - before:
            if reference not in self._followed:
                self._followed[reference] = self._start(reference)
            self._followed[reference].users.add(uid)
        for reference in before - wanted:
            followed = self._followed[reference]
            followed.users.discard(uid)
            if not followed.users:
                followed.task.cancel()
                del self._followed[reference]
        self._needs[uid] = wanted

    def _informer_of(self, client: ResourceClient[_M], namespace: str, name: str) -> Informer[_M]:
        selector = f"metadata.name={name}"
        return Informer(
            client, namespace=namespace, field_selector=selector, clock=self._clock, silence_max_s=SILENCE_MAX_S
        )

    def _start(self, reference: Reference) -> _Followed:
        kind, namespace, name = reference
        informer: _Followable
        if reference == TRUST_BUNDLES:
            informer = Informer(self._api.clustertrustbundles, clock=self._clock)
        elif kind == "ConfigMap":
            informer = self._informer_of(self._api.configmaps, namespace, name)
        else:
            informer = self._informer_of(self._api.secrets, namespace, name)

        def changed(_old: Message | None, _new: Message | None) -> None:
            followed = self._followed.get(reference)
            for uid in followed.users if followed is not None else ():
                self._on_change(uid)

        informer.on_change(changed)
        return _Followed(informer, asyncio.create_task(informer.run(), name=f"follow {kind} {namespace}/{name}"))

    async def synced(self, uid: str) -> bool:
        """Wait until all objects of the pod were read once; return False after a timeout."""
        try:
            async with asyncio.timeout(SYNC_TIMEOUT_S):
                for reference in self._needs.get(uid, frozenset()):
                    followed = self._followed.get(reference)
                    if followed is not None:
                        await followed.informer.synced()
                await self._tokens.tried(uid)
                await self._certificates.tried(uid)
        except TimeoutError:
            return False
        return True

    def config_map(self, namespace: str, name: str) -> ConfigMap | None:
        """Return the cached ConfigMap; None if it does not exist."""
        found = self._find(("ConfigMap", namespace, name))
        return found if isinstance(found, ConfigMap) else None

    def secret(self, namespace: str, name: str) -> Secret | None:
        """Return the cached Secret; None if it does not exist."""
        found = self._find(("Secret", namespace, name))
        return found if isinstance(found, Secret) else None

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
        followed = self._followed.get(TRUST_BUNDLES)
        found = followed.informer.list() if followed is not None else []
        return [each for each in found if isinstance(each, ClusterTrustBundle)]

    def _find(self, reference: Reference) -> Message | None:
        followed = self._followed.get(reference)
        return followed.informer.get(Key(reference[1], reference[2])) if followed is not None else None

    def close(self) -> None:
        """Stop all watches."""
        self._tokens.close()
        self._certificates.close()
        for followed in self._followed.values():
            followed.task.cancel()
        self._followed.clear()
