"""Requests and renews the certificates in pods' volumes, by PodCertificateRequests."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from datetime import datetime, timedelta
from zlib import crc32

import structlog
from steersman import errors
from steersman._base.retry import Backoff
from steersman.certificates.v1.pod_certificate_request_pb2 import PodCertificateRequest, PodCertificateRequestStatus
from steersman.client import Api
from steersman.clock import Clock, from_timestamp
from steersman.core.v1.pod_pb2 import Pod
from steersman.meta.v1.object_meta_pb2 import OwnerReference
from typing_extensions import override

from nodeagent.pod.config.volume_files import CertificatePlace, Credential, certificates_of
from nodeagent.volumes.pod_credentials import Kept, PodCredentials
from nodeagent.volumes.signer_answers import NotIssuedError, SignerAnswers

log = structlog.get_logger(__name__)

# The pod's status says so if a signer has not answered by then. The request stays open.
ANSWER_S = 5.0
# The controllers delete requests after 15 minutes.
GIVE_UP_S = 20 * 60.0
# Pods of one deployment renew their certificates within this time, not all at once.
SPREAD_MAX = timedelta(minutes=5)


class CertificateManager(PodCredentials[CertificatePlace, Credential]):
    """Holds keys and valid certificates for pods. `on_change(uid)` is called for each new one."""

    def __init__(
        self, api: Api, clock: Clock, on_change: Callable[[str], None], warn: Callable[[Pod, str], None]
    ) -> None:
        """Create a manager.

        Args:
            api: the connection, with the identity of the node.
            clock: the clock.
            on_change: called with the uid of a pod that has a new certificate.
            warn: called when a certificate cannot be renewed.
        """
        super().__init__()
        self._api = api
        self._clock = clock
        self._on_change = on_change
        self._warn = warn
        self._answers = SignerAnswers(api, clock)
        # Keys are made one at a time, in turns of the pods, because RSA keys take seconds of the processor.
        self._processor = asyncio.Lock()
        self._turns: dict[str, asyncio.Lock] = {}

    @override
    def _wanted(self, pod: Pod) -> Collection[CertificatePlace]:
        return certificates_of(pod)

    @override
    def forget(self, uid: str) -> None:
        self._turns.pop(uid, None)
        super().forget(uid)

    @override
    def close(self) -> None:
        self._answers.close()
        super().close()

    @override
    async def _keep(self, pod: Pod, place: CertificatePlace, kept: Kept[Credential]) -> None:
        backoff = Backoff(base_s=1.0, limit_s=300.0)
        while True:
            try:
                status = await self._issue(pod, place, kept)
            except (errors.ApiError, NotIssuedError) as error:
                self._fail(pod, kept, str(error))
                await self._clock.sleep(backoff.next_s())
                continue
            backoff.reset()
            self._on_change(pod.metadata.uid)
            await self._clock.sleep(max(1.0, (_refresh_time(pod, status) - self._clock.now()).total_seconds()))

    def _fail(self, pod: Pod, kept: Kept[Credential], problem: str) -> None:
        """Record why there is no certificate. Of a pod that waits for its first one, the status shows it."""
        log.warning("no certificate for pod", pod=f"{pod.metadata.namespace}/{pod.metadata.name}", error=problem)
        if kept.value is not None and problem != kept.problem:
            self._warn(pod, f"its certificate could not be renewed: {problem}")
        kept.problem = problem
        kept.tried.set()

    async def _issue(self, pod: Pod, place: CertificatePlace, kept: Kept[Credential]) -> PodCertificateRequestStatus:
        """Keep a new key with its certificate; return the signer's answer."""
        # cryptography takes long to import, and few pods need it.
        from steersman.server.pki import key_pem

        from nodeagent.volumes import private_keys

        source = certificates_of(pod)[place]
        async with self._turns.setdefault(pod.metadata.uid, asyncio.Lock()), self._processor:
            key = await asyncio.to_thread(private_keys.create, source.key_type)
        metadata, spec = pod.metadata, pod.spec
        account = await self._api.serviceaccounts.get(spec.service_account_name, namespace=metadata.namespace)
        node = await self._api.nodes.get(spec.node_name)
        request = PodCertificateRequest()
        request.metadata.namespace = metadata.namespace
        request.metadata.generate_name = f"{metadata.name[:200].rstrip('.-')}-"
        request.metadata.owner_references.append(
            OwnerReference(api_version="v1", kind="Pod", name=metadata.name, uid=metadata.uid)
        )
        wanted = request.spec
        wanted.signer_name = source.signer_name
        wanted.pod_name, wanted.pod_uid = metadata.name, metadata.uid
        wanted.service_account_name, wanted.service_account_uid = account.metadata.name, account.metadata.uid
        wanted.node_name, wanted.node_uid = spec.node_name, node.metadata.uid
        wanted.unverified_user_annotations.update(source.user_annotations)
        if source.HasField("max_expiration_seconds"):
            wanted.max_expiration_seconds = source.max_expiration_seconds
        wanted.stub_pkcs10_request = private_keys.signing_request(key)
        made = await self._api.podcertificaterequests.create(request)
        late = asyncio.create_task(self._report_silence(pod, kept, made), name="late signer")
        try:
            status = await self._answers.wait(made)
        finally:
            late.cancel()
        kept.value, kept.problem = Credential(key_pem(key), status.certificate_chain.encode()), ""
        kept.tried.set()
        return status

    async def _report_silence(self, pod: Pod, kept: Kept[Credential], request: PodCertificateRequest) -> None:
        await self._clock.sleep(ANSWER_S)
        name = f"{request.metadata.namespace}/{request.metadata.name}"
        self._fail(pod, kept, f"signer {request.spec.signer_name} has not answered PodCertificateRequest {name} yet")
        await self._clock.sleep(GIVE_UP_S)
        self._answers.give_up(request)


def _refresh_time(pod: Pod, status: PodCertificateRequestStatus) -> datetime:
    """Return when to renew a certificate: soon after the signer's time, but with half of the rest for retries."""
    begin, end = from_timestamp(status.begin_refresh_at), from_timestamp(status.not_after)
    spread = min(SPREAD_MAX, (end - begin) / 2)
    return begin + spread * (crc32(pod.metadata.uid.encode()) / 2**32)
