"""Open watches and other streams: their number per user, and whether their users are still authorized.

A stream ends soon after roles or bindings no longer allow it or its token's account was deleted, and within
`CREDENTIALS_S` after its certificate or token has expired.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager

import grpc
import structlog

from apiserver import errors
from apiserver.authn.access import Authenticator
from apiserver.authn.user import MASTERS, User
from apiserver.authz.attributes import Attributes
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.errors import status_of
from apiserver.watchcache.watcher import CacheEntry

log = structlog.get_logger(__name__)

# Streams of one user from one address. Each watch makes every write a little slower. Programs such as Argo CD
# watch every kind, and all replicas of one have the address of the addon kube-api.
USER_MAX = 2_500
CREDENTIALS_S = 60.0
# Roles often change several at a time. One check then covers them all.
PAUSE_S = 1.0
CHECKED_AT_ONCE = 200


class OpenStream:
    """An open stream, with the attributes that it was authorized for.

    Attributes:
        ended_by: the error with which the server ended it; None: it did not.
    """

    def __init__(self, context: HandlerContext, attributes: Attributes) -> None:
        self.context = context
        self.attributes = attributes
        self.ended_by: errors.ApiserverError | None = None

    def end(self, error: errors.ApiserverError) -> None:
        """End the call with the status of an error."""
        status = status_of(error)
        assert isinstance(status, grpc.Status)
        self.ended_by = error
        self.context.end_with_status(status)


class OpenStreams:
    """All open streams of an apiserver."""

    def __init__(self, authenticator: Authenticator, sleep: Callable[[float], Awaitable[object]]) -> None:
        self._authenticator = authenticator
        self._sleep = sleep
        self._open: dict[OpenStream, None] = {}
        self._count: Counter[tuple[str, str]] = Counter()
        self._access_changed = asyncio.Event()
        authenticator.authorizer.resolver.on_change = self._access_changed.set

    def account_changed(self, old: CacheEntry | None, new: CacheEntry | None) -> None:
        """Have the streams checked if a service account was deleted or replaced."""
        if old is not None and (new is None or new.cache_data != old.cache_data):
            self._access_changed.set()

    @contextmanager
    def opened(self, context: HandlerContext, user: User, attributes: Attributes) -> Iterator[OpenStream]:
        """Register a stream while the block runs.

        Raises:
            TooManyStreams: the user has reached the limit.
        """
        source = (user.name, str(context.peer()).rpartition(":")[0])
        if self._count[source] >= USER_MAX and MASTERS not in user.groups:
            raise errors.TooManyStreams(user.name, USER_MAX)
        stream = OpenStream(context, attributes)
        self._open[stream] = None
        self._count[source] += 1
        try:
            yield stream
        finally:
            del self._open[stream]
            self._count[source] -= 1
            if not self._count[source]:
                del self._count[source]

    async def run(self) -> None:
        """End streams whose users are no longer authorized, until cancelled."""
        while True:
            timer = asyncio.ensure_future(self._sleep(CREDENTIALS_S))
            changed = asyncio.ensure_future(self._access_changed.wait())
            try:
                await asyncio.wait({timer, changed}, return_when=asyncio.FIRST_COMPLETED)
            finally:
                timer.cancel()
                changed.cancel()
            self._access_changed.clear()
            await self.check()
            await self._sleep(PAUSE_S)

    async def check(self) -> None:
        """Authenticate and authorize each open stream again."""
        for index, stream in enumerate(list(self._open)):
            if index % CHECKED_AT_ONCE == CHECKED_AT_ONCE - 1:
                await asyncio.sleep(0)
            try:
                await self._authenticator.check(stream.context, stream.attributes)
            except errors.StorageUnavailable:
                # The token's account cannot be read. Decide at the next check.
                continue
            except errors.ApiserverError as error:
                if stream in self._open:
                    log.info("closing stream: no longer authorized", verb=stream.attributes.verb, reason=str(error))
                    stream.end(error)
