"""CertificateSigningRequests/UpdateApproval."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import grpc
from google.protobuf.timestamp_pb2 import Timestamp
from steersman.certificates.v1.certificate_signing_request_pb2 import (
    CertificateSigningRequest,
    CertificateSigningRequestWriteRequest,
)
from steersman.clock import Clock, to_timestamp
from steersman.rules.validation.certificates import DECISIONS

from apiserver import errors
from apiserver.admission.certificates import check_signer
from apiserver.authn.user import User
from apiserver.authz.authorizer import Authorizer
from apiserver.registry.registry import Registry
from apiserver.registry.updater import INTERNAL_UPDATE
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline


class CertificateHandlers:
    """Approves and denies requests."""

    def __init__(self, requests: Registry, pipeline: RequestPipeline, clock: Clock) -> None:
        self._requests = requests
        self._pipeline = pipeline
        self._clock = clock

    def methods(self) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
        """Return the handlers by rpc name."""
        return {
            "UpdateApproval": grpc.unary_unary_rpc_method_handler(
                self._pipeline.unary(self._requests.resource, "updateapproval", self.update_approval),
                request_deserializer=CertificateSigningRequestWriteRequest.FromString,
            )
        }

    async def update_approval(
        self, user: User, request: CertificateSigningRequestWriteRequest, context: HandlerContext
    ) -> bytes:
        """CertificateSigningRequests/UpdateApproval."""
        requested = request.object
        now = to_timestamp(self._clock.now(), whole_seconds=True)

        async def decide(obj: CertificateSigningRequest) -> CertificateSigningRequest:
            return with_decision(self._pipeline.authorizer, user, obj, requested, now)

        metadata = requested.metadata
        written = await self._requests.modify(
            user,
            "",
            metadata.name,
            decide,
            request.options,
            resource_version=metadata.resource_version,
            uid=metadata.uid,
            update_kind=replace(INTERNAL_UPDATE, subresource="approval"),
        )
        return written.response()


def with_decision(
    authorizer: Authorizer,
    user: User,
    obj: CertificateSigningRequest,
    requested: CertificateSigningRequest,
    now: Timestamp,
) -> CertificateSigningRequest:
    """Add the approval or denial in `requested` to a stored request, and return that.

    Raises:
        Forbidden: the user may not decide for its signer.
        BadRequest: a condition is not a decision.
        FailedPrecondition: it is decided otherwise already.
    """
    check_signer(authorizer, user, "approve", obj.spec.signer_name)
    before = {condition.type: condition for condition in obj.status.conditions}
    for index, condition in enumerate(requested.status.conditions):
        if condition.type not in DECISIONS:
            if condition.type not in before:
                why = f"{condition.type!r} is not one of {', '.join(DECISIONS)}"
                raise errors.BadRequest(f"object.status.conditions[{index}].type", why)
            continue
        if condition.status != "True":
            raise errors.BadRequest(f"object.status.conditions[{index}].status", "must be 'True'")
        if condition.type in before:
            continue
        other = next((each for each in DECISIONS if each in before), None)
        if other is not None:
            raise errors.FailedPrecondition(f"request {obj.metadata.name!r} is already {other.lower()}")
        made = obj.status.conditions.add()
        made.CopyFrom(condition)
        for stamp in (made.last_update_time, made.last_transition_time):
            if not stamp.seconds:
                stamp.CopyFrom(now)
        before[condition.type] = made
    kept = {condition.type for condition in requested.status.conditions}
    for name in DECISIONS:
        if name in before and name not in kept:
            raise errors.FailedPrecondition(f"{name} cannot be removed")
    return obj
