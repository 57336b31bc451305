"""Reviews of tokens and permissions, service account tokens, and the approval of certificates.

answer = await auth_reviews.ask(api, SelfSubjectReview())          # who am I?
token = await auth_reviews.create_token(api, "robot", namespace="default")
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeVar, cast

from google.protobuf.message import Message

from steersman.authentication.v1.token_issuer_pb2 import TokenIssuer, TokenIssuerRequest
from steersman.authentication.v1.token_request_pb2 import TokenRequest
from steersman.certificates.v1.certificate_signing_request_pb2 import (
    CertificateSigningRequest,
    CertificateSigningRequestWriteRequest,
)
from steersman.client import Api
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.secret_pb2 import Secret
from steersman.core.v1.service_account_pb2 import ServiceAccountTokenRequest
from steersman.meta.v1.requests_pb2 import WriteOptions

M = TypeVar("M", bound=Message)


async def ask(api: Api, review: M) -> M:
    """Send a review and return it with its status: TokenReview, SelfSubjectReview, SubjectAccessReview and so on.

    Raises:
        ApiError: the review is invalid, or the caller may not create it.
    """
    package, _, kind = review.DESCRIPTOR.full_name.rpartition(".")
    method = api.channel.unary_unary(
        f"/{package}.{kind}s/Create",
        request_serializer=type(review).SerializeToString,
        response_deserializer=type(review).FromString,
    )
    return cast(M, await api.unary(method, review, idempotent=True))


async def create_token(
    api: Api,
    account: str,
    *,
    namespace: str = "",
    audiences: Sequence[str] = (),
    expiration_s: int | None = None,
    pod: Pod | None = None,
    secret: Secret | None = None,
) -> TokenRequest:
    """Create a token of a service account.

    Args:
        api: the connection.
        account: name of the account.
        namespace: its namespace.
        audiences: intended recipients of the token; none: the apiserver.
        expiration_s: requested lifetime in seconds; the server may shorten it.
        pod: bind the token to this pod; it becomes invalid when the pod is deleted.
        secret: without a pod, bind it to this Secret.

    Raises:
        NotFound: there is no such account, pod or Secret.
        Forbidden: the caller may not create tokens of this account.
    """
    request = ServiceAccountTokenRequest(namespace=namespace or api.namespace, name=account)
    request.request.spec.audiences.extend(audiences)
    if expiration_s is not None:
        request.request.spec.expiration_seconds = expiration_s
    if (holder := pod or secret) is not None:
        bound = request.request.spec.bound_object_ref
        bound.api_version = "v1"
        bound.kind = holder.DESCRIPTOR.name
        bound.name = holder.metadata.name
        bound.uid = holder.metadata.uid
    method = api.channel.unary_unary(
        "/steersman.core.v1.ServiceAccounts/CreateToken",
        request_serializer=ServiceAccountTokenRequest.SerializeToString,
        response_deserializer=TokenRequest.FromString,
    )
    return cast(TokenRequest, await api.unary(method, request))


async def token_issuer(api: Api) -> TokenIssuer:
    """Return the issuer of service account tokens and its public keys, with which any program can verify tokens."""
    method = api.channel.unary_unary(
        "/steersman.authentication.v1.TokenIssuers/Get",
        request_serializer=TokenIssuerRequest.SerializeToString,
        response_deserializer=TokenIssuer.FromString,
    )
    return cast(TokenIssuer, await api.unary(method, TokenIssuerRequest(), idempotent=True))


async def decide(
    api: Api, request: CertificateSigningRequest, decision: str, *, reason: str, message: str = ""
) -> CertificateSigningRequest:
    """Approve or deny a CertificateSigningRequest. The decision is final.

    Raises:
        FailedPrecondition: the request already has the opposite decision.
        Forbidden: the caller may not approve requests for this signer.
    """
    decided = CertificateSigningRequest()
    decided.CopyFrom(request)
    decided.status.conditions.add(type=decision, status="True", reason=reason, message=message)
    write = CertificateSigningRequestWriteRequest(object=decided, options=WriteOptions())
    method = api.channel.unary_unary(
        "/steersman.certificates.v1.CertificateSigningRequests/UpdateApproval",
        request_serializer=CertificateSigningRequestWriteRequest.SerializeToString,
        response_deserializer=CertificateSigningRequest.FromString,
    )
    return cast(CertificateSigningRequest, await api.unary(method, write))
