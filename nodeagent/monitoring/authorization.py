"""Asks the apiserver whether a caller may read a page."""

from __future__ import annotations

import asyncio
import hashlib
from collections import OrderedDict
from http import HTTPStatus

from steersman import auth_reviews
from steersman.authentication.v1.token_review_pb2 import TokenReview
from steersman.authorization.v1.subject_access_review_pb2 import SubjectAccessReview
from steersman.client import Api
from steersman.clock import Clock
from steersman.server.tls import Identity

# A permitted caller is not reviewed again for this long.
PERMITTED_S = 60.0
PERMITTED_MAX = 1000
# Reviews count as the node's own requests. Invalid tokens must leave room for the status of its pods.
REVIEWS_MAX = 2
# By the first segment of a path; one of the subresources is enough.
_SUBRESOURCES = {
    "metrics": ("metrics",),
    "stats": ("stats",),
    "pods": ("pods", "proxy"),
    "healthz": ("healthz", "proxy"),
}


class RequestRefused(Exception):
    """A request gets an error status, with this message."""

    def __init__(self, status: HTTPStatus, message: str) -> None:
        super().__init__(message)
        self.status = status


class PageAuthorizer:
    """Requires `get` on a subresource of the node, such as nodes/metrics."""

    def __init__(self, api: Api, node_name: str, clock: Clock) -> None:
        self._api = api
        self._node_name = node_name
        self._clock = clock
        self._reviews = asyncio.Semaphore(REVIEWS_MAX)
        self._permitted_until_s: OrderedDict[tuple[Identity | bytes, tuple[str, ...]], float] = OrderedDict()

    async def check(self, certified: Identity | None, token: str, path: str) -> None:
        """Return if the owner of the certificate, or else of the token, may read a path.

        Raises:
            RequestRefused: the caller is unknown, or lacks the permission.
            ApiError: the apiserver cannot be asked.
        """
        if certified is None and not token:
            raise RequestRefused(HTTPStatus.UNAUTHORIZED, "Unauthorized: send a bearer token or a client certificate")
        subresources = _SUBRESOURCES.get(path.removeprefix("/").partition("/")[0], ("proxy",))
        key = (certified or hashlib.sha256(token.encode()).digest(), subresources)
        if self._clock.monotonic() < self._permitted_until_s.get(key, float("-inf")):
            return
        self._permitted_until_s.pop(key, None)
        async with self._reviews:
            await self._authorize(certified or await self._authenticate(token), subresources)
        self._permitted_until_s[key] = self._clock.monotonic() + PERMITTED_S
        if len(self._permitted_until_s) > PERMITTED_MAX:
            self._permitted_until_s.popitem(last=False)

    async def _authenticate(self, token: str) -> Identity:
        status = (await auth_reviews.ask(self._api, TokenReview(spec={"token": token}))).status
        if not status.authenticated:
            raise RequestRefused(HTTPStatus.UNAUTHORIZED, "Unauthorized: the token is invalid or has expired")
        return Identity(status.user.username, tuple(status.user.groups))

    async def _authorize(self, caller: Identity, subresources: tuple[str, ...]) -> None:
        review = SubjectAccessReview(spec={"user": caller.user, "groups": [*caller.groups, "system:authenticated"]})
        wanted = review.spec.resource_attributes
        wanted.verb = "get"
        wanted.resource = "nodes"
        wanted.name = self._node_name
        for subresource in subresources:
            wanted.subresource = subresource
            if (await auth_reviews.ask(self._api, review)).status.allowed:
                return
        message = f"Forbidden: user {caller.user!r} needs the permission to get nodes/{subresources[0]}"
        raise RequestRefused(HTTPStatus.FORBIDDEN, message)
