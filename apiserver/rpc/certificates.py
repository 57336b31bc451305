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
from steersman.rules.validation import names
from steersman.rules.validation.certificates import DECISIONS, conditions

from apiserver import errors
from apiserver.admission.certificates import check_signer
from apiserver.authn.user import User
from apiserver.authz.authorizer import Authorizer
from apiserver.registry.registry import Registry
from apiserver.registry.system_fields import copy_maps, copy_of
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
    """Give a stored request the conditions of `requested`, and return it.

    Raises:
        Forbidden: the user may not decide for its signer.
        FailedPrecondition: it is decided otherwise already.
        InvalidObject: conditions, labels or annotations are invalid.
    """
    check_signer(authorizer, user, "approve", obj.spec.signer_name)
    old = copy_of(obj)
    wanted = {condition.type for condition in requested.status.conditions}
    before = {condition.type: condition for condition in old.status.conditions}
    for name in before.keys() & DECISIONS:
        if wanted.intersection(DECISIONS) - {name}:
            raise errors.DecisionFinal(obj.metadata.name, f"request {obj.metadata.name!r} is already {name.lower()}")
        if name not in wanted:
            raise errors.DecisionFinal(obj.metadata.name, f"{name} cannot be removed")
    del obj.status.conditions[:]
    # Clients may send a name and a decision alone, which must not remove anything.
    if requested.metadata.HasField("creation_timestamp"):
        copy_maps(obj.metadata, requested.metadata, ("labels", "annotations"))
    else:
        obj.status.conditions.extend(each for each in old.status.conditions if each.type not in wanted)
    decided: set[str] = set()
    for condition in requested.status.conditions:
        if condition.type in decided:
            continue
        decided |= {condition.type}.intersection(DECISIONS)
        made = obj.status.conditions.add()
        made.CopyFrom(condition)
        known = before.get(made.type)
        if not made.last_transition_time.seconds:
            is_same = known is not None and known.status == made.status
            made.last_transition_time.CopyFrom(before[made.type].last_transition_time if is_same else now)
        if not made.last_update_time.seconds:
            made.last_update_time.CopyFrom(now)
    found = conditions(obj, old) + names.labels("metadata.labels", obj.metadata.labels)
    found += names.annotation_map("metadata.annotations", obj.metadata.annotations)
    if found:
        raise errors.InvalidObject(errors.DecisionFinal.resource, obj.metadata.name, found)
    return obj
