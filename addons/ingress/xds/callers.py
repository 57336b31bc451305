"""Authentication of callers, as at the apiserver: by the certificate of the connection, or by a bearer token."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

import grpc
from steersman import auth_reviews, errors
from steersman.authentication.v1 import TokenReview
from steersman.client import Api
from steersman.server.tls import identity_of

if TYPE_CHECKING:
    pass

TOKEN_CHARACTERS_MAX = 16 * 1024

Authenticate = Callable[[Any], Awaitable[str]]
"""Returns the name of a call's caller; ends the call if it has none."""


def authenticator(api: Api) -> Authenticate:
    """Return a function that authenticates callers. `api` reviews their tokens."""

    async def authenticate(context: Any) -> str:
        identity = identity_of(context.auth_context())
        if identity is not None:
            return identity.user
        given = next((str(value) for key, value in context.invocation_metadata() or () if key == "authorization"), "")
        scheme, _, token = given.partition(" ")
        if scheme.lower() != "bearer" or not 0 < len(token) <= TOKEN_CHARACTERS_MAX:
            await context.abort(
                grpc.StatusCode.UNAUTHENTICATED,
                "no credentials: clients in pods send the token of their service account if "
                "GRPC_EXPERIMENTAL_XDS_BOOTSTRAP_CALL_CREDS is true",
            )
        try:
            review = await auth_reviews.ask(api, TokenReview(spec={"token": token}))
        except errors.ApiError as error:
            await context.abort(grpc.StatusCode.UNAVAILABLE, f"cannot review the token: {error.message}")
            raise
        if not review.status.authenticated:
            await context.abort(grpc.StatusCode.UNAUTHENTICATED, f"invalid token: {review.status.error}")
        return review.status.user.username

    return authenticate
