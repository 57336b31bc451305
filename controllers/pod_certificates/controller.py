"""Controller for PodCertificateRequests: answers those for its signer, and deletes old ones of all signers."""

from __future__ import annotations

from contextlib import suppress
from datetime import timedelta

from steersman import errors
from steersman._base.log import get_logger
from steersman._base.retry import Backoff
from steersman.certificates.v1.pod_certificate_request_pb2 import PodCertificateRequest
from steersman.clock import from_timestamp
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.server.pki import AuthorityError

from component_base.certificates.pod_identity import SIGNER
from controllers.pod_certificates import plan
from controllers.pod_certificates.authority import PodAuthority

log = get_logger(__name__)

MANAGER = "pod-certificate-controller"
# Nodes read the answer at once, and make a new request if there is none until then.
KEPT = timedelta(minutes=15)
CHECK_AUTHORITY_S = 86400.0


class PodCertificateController:
    """One key per request."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._requests = manager.informer(PodCertificateRequest)
        self._authority = PodAuthority(manager.api, manager.clock, MANAGER)
        manager.reconciler(PodCertificateRequest, name="pod certificates", workers=4)(self.reconcile)
        manager.background(self._keep_authority)

    async def reconcile(self, key: Key) -> Result | None:
        """Answer or delete a request."""
        request = self._requests.get(key)
        if request is None:
            return None
        if request.spec.signer_name == SIGNER and not request.status.conditions:
            await self._answer(request)
        left = KEPT - (self._clock.now() - from_timestamp(request.metadata.creation_timestamp))
        if left > timedelta(0):
            return Result(requeue_after_s=left.total_seconds() + 1)
        with suppress(errors.NotFound, errors.Conflict):
            await self._api.podcertificaterequests.delete(
                request.metadata.name, namespace=request.metadata.namespace, uid=request.metadata.uid
            )
        return None

    async def _answer(self, request: PodCertificateRequest) -> None:
        spec, namespace = request.spec, request.metadata.namespace
        authority = await self._authority.load()
        # Not from an informer, which may not have a new pod yet.
        try:
            pod = await self._api.pods.get(spec.pod_name, namespace=namespace)
        except errors.NotFound:
            pod = None
        answered = PodCertificateRequest()
        answered.CopyFrom(request)
        answered.status.CopyFrom(plan.answer(request, pod, authority, self._clock.now()))
        try:
            await self._api.podcertificaterequests.update_status(answered, field_manager=MANAGER)
        except (errors.NotFound, errors.Conflict):
            return
        condition = answered.status.conditions[0]
        log.info(
            "answered pod certificate request",
            pod=f"{namespace}/{spec.pod_name}",
            answer=condition.type,
            why=condition.message,
        )

    async def _keep_authority(self) -> None:
        """Create the CA before pods need its certificate, and renew it."""
        backoff = Backoff(base_s=1.0, limit_s=300.0)
        while True:
            try:
                await self._authority.load()
            except (errors.ApiError, AuthorityError) as error:
                log.warning("cannot publish the CA of pods, retrying", error=str(error))
                await self._clock.sleep(backoff.next_s())
                continue
            backoff.reset()
            await self._clock.sleep(CHECK_AUTHORITY_S)
