"""Takes purged versions out of the watch caches of all apiservers, and out of the store's own history.

Every apiserver watches one key, and a purge writes its request there. A full store takes only deletions, so the key
exists in advance, and its deletion purges all caches.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress

import structlog
from steersman.history.v1.history_pb2 import PurgeRequest

from apiserver import errors
from apiserver.storage.interface import KEY_ROOT, Compacted, KeyChanged, KeyExists, Storage
from apiserver.watchcache.cache import WatchCache
from apiserver.watchcache.watcher import WatchSelector

log = structlog.get_logger(__name__)

PREFIX = "/purges/"
KEY = f"{PREFIX}latest"
RETRY_S = 0.5


class CachePurger:
    """Announces purges, and follows the purges of other apiservers."""

    def __init__(
        self, storage: Storage, caches: Iterable[WatchCache], sleep: Callable[[float], Awaitable[None]]
    ) -> None:
        """`caches` has the current caches of all kinds whenever it is iterated."""
        self._storage = storage
        self._caches = caches
        self._sleep = sleep
        # The revision of the key that the caches have followed; None before the first read.
        self._applied: int | None = None

    async def purge(self, request: PurgeRequest) -> None:
        """Purge the caches and compact the store. An apiserver that is cut off follows when it reaches the store."""
        revision = 0
        while not revision:
            with suppress(KeyChanged, KeyExists):
                revision = await self._announce(request.SerializeToString())
        self._apply(request, revision)
        # Watches of the store get time to pass the revision. Otherwise their caches would list again.
        await self._sleep(RETRY_S)
        await self._storage.compact(revision)

    async def _announce(self, request: bytes) -> int:
        stored = await self._storage.get(KEY)
        try:
            if stored is None:
                return await self._storage.create(KEY, request)
            return await self._storage.update(KEY, request, revision=stored.revision)
        except errors.StorageFull:
            if stored is None:
                return await self._storage.revision()
            return await self._storage.delete(KEY, revision=stored.revision)

    async def run(self) -> None:
        """Follow purges until cancelled."""
        while True:
            try:
                await self._follow()
            except KeyExists:
                continue
            except (errors.ApiserverError, Compacted) as error:
                log.debug("cannot follow purges, retrying", error=repr(error))
            await self._sleep(RETRY_S)

    async def _follow(self) -> None:
        """Apply purges until the key is deleted. Whenever one may have been missed, all caches are purged."""
        page = await self._storage.list(PREFIX)
        try:
            written = page.items[0].revision if page.items else await self._storage.create(KEY, b"")
        except errors.StorageFull:
            self._apply(PurgeRequest(), page.revision)
            raise
        if self._applied not in (None, written):
            self._apply(PurgeRequest(), written)
        self._applied = written
        async for batch in self._storage.watch(PREFIX, revision=max(written, page.revision)):
            for event in batch.events:
                self._apply(PurgeRequest.FromString(event.value or b""), event.revision)
                self._applied = event.revision
                if event.value is None:
                    return

    def _apply(self, request: PurgeRequest, revision: int) -> None:
        for cache in self._caches:
            resource = cache.prefix.removeprefix(KEY_ROOT).removesuffix("/")
            if request.resource not in ("", resource):
                continue
            if resource == "namespaces":
                cache.purge(WatchSelector(name=request.name or request.namespace), revision)
            else:
                cache.purge(WatchSelector(request.namespace, request.name), revision)
