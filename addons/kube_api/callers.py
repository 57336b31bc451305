"""The connection and the credentials with which a request reaches the apiserver.

Tokens are passed on unchanged, on connections without a certificate, so the apiserver authenticates, authorizes and
limits each call itself. Each user has a connection of their own: a slow reader holds up no other user.
"""

from __future__ import annotations

import asyncio
import hashlib
import time
from collections import OrderedDict
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Protocol

import grpc
from steersman import errors
from steersman._base.transport import Channel
from steersman.authentication.v1 import SelfSubjectReview
from steersman.client import Metadata

from addons.kube_api.encoding.status import BadRequest

# Requests of one user that hold a body or a response in memory; further ones wait.
SEATS = 32
# Tokens that are checked at once, and that are remembered.
CHECKS_MAX, TOKENS_MAX = 8, 10_000
# A token that was valid opens discovery for this long. Every other request is checked by the apiserver.
VALID_S = 10.0
IDLE_S = 300.0
CHECK_TIMEOUT_S = 10.0
_WHO_AM_I = "/steersman.authentication.v1.SelfSubjectReviews/Create"


@dataclass
class Session:
    """The connection of one user.

    Attributes:
        channel: the connection to the apiserver.
        seats: limits the user's concurrent requests, without streams.
        requests: number of running requests, with streams.
        used_at_s: end of the last request, on the monotonic clock.
    """

    channel: Channel
    seats: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(SEATS))
    requests: int = 0
    used_at_s: float = field(default_factory=time.monotonic)

    @contextmanager
    def in_use(self) -> Iterator[None]:
        """Keep the connection open during a request."""
        self.requests += 1
        try:
            yield
        finally:
            self.requests -= 1
            self.used_at_s = time.monotonic()


@dataclass(frozen=True)
class Caller:
    """The sender of a request: their connection, and the metadata of their calls."""

    session: Session
    metadata: Metadata


class Callers(Protocol):
    """Finds the caller of a request."""

    async def identify(self, headers: Mapping[str, str]) -> Caller:
        """Return the caller, before anything else of the request is read.

        Raises:
            ApiError: the credentials are missing or invalid, or cannot be checked now.
            Failure: a header is invalid.
        """
        ...


def impersonation(headers: Mapping[str, str]) -> Metadata:
    """Return the headers `Impersonate-*` as metadata; the apiserver decides whether the caller may use them."""
    found = tuple((name.lower(), value) for name, value in headers.items() if name.lower().startswith("impersonate-"))
    if not all(text.isascii() and text.isprintable() for pair in found for text in pair):
        raise BadRequest("the headers Impersonate-* must be printable ASCII")
    return found


class TokenCallers:
    """Callers with bearer tokens."""

    def __init__(self, open_channel: Callable[[], Channel]) -> None:
        """Use connections from `open_channel`, which must not have a certificate: it would win over the token."""
        self._open_channel = open_channel
        self._checker = open_channel()
        self._checks = asyncio.Semaphore(CHECKS_MAX)
        self._users: OrderedDict[bytes, tuple[str, float]] = OrderedDict()
        self._sessions: dict[str, Session] = {}

    async def identify(self, headers: Mapping[str, str]) -> Caller:
        """Return the owner of the request's token. Raises as `Callers.identify`."""
        scheme, _, token = headers.get("Authorization", "").partition(" ")
        if scheme.lower() != "bearer" or not token or not (token.isascii() and token.isprintable()):
            raise errors.Unauthenticated("a bearer token is required; with a client certificate, use steer kubeconfig")
        credentials = (("authorization", f"Bearer {token.strip()}"),)
        user = await self._user_of(hashlib.sha256(token.encode()).digest(), credentials)
        if user not in self._sessions:
            self._sessions[user] = Session(self._open_channel())
        return Caller(self._sessions[user], (*credentials, *impersonation(headers)))

    async def _user_of(self, digest: bytes, credentials: Metadata) -> str:
        user, checked_at_s = self._users.get(digest, ("", float("-inf")))
        if time.monotonic() - checked_at_s < VALID_S:
            return user
        # A token that was valid before does not queue behind a flood of invalid ones.
        known = self._sessions.get(user)
        self._users.pop(digest, None)
        if known is not None:
            with known.in_use():
                user = await _ask(known.channel, credentials)
        else:
            async with self._checks:
                user = await _ask(self._checker, credentials)
        self._users[digest] = (user, time.monotonic())
        if len(self._users) > TOKENS_MAX:
            self._users.popitem(last=False)
        return user

    async def run(self) -> None:
        """Close idle connections until cancelled, and then all."""
        try:
            while True:
                await asyncio.sleep(IDLE_S / 5)
                limit_s = time.monotonic() - IDLE_S
                idle = [user for user, each in self._sessions.items() if not each.requests and each.used_at_s < limit_s]
                for session in [self._sessions.pop(user) for user in idle]:
                    await session.channel.close()
        finally:
            for channel in (self._checker, *(each.channel for each in self._sessions.values())):
                await channel.close()


async def _ask(channel: Channel, credentials: Metadata) -> str:
    """Return the name of the user with these credentials. Raises ApiError."""
    try:
        raw = await channel.unary_unary(_WHO_AM_I)(b"", metadata=credentials, timeout=CHECK_TIMEOUT_S)
    except grpc.aio.AioRpcError as error:
        raise errors.from_rpc(error) from None
    return SelfSubjectReview.FromString(raw).status.user_info.username
