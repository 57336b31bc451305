"""Reads of one kind. All are linearizable, whether the watch cache or the store answers."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Mapping
from functools import lru_cache
from sys import intern
from typing import Any

from steersman.kinds import Kind

from apiserver import errors
from apiserver.registry.strategy import Strategy
from apiserver.storage.conversion import unreadable_reason
from apiserver.storage.encryption import is_encrypted
from apiserver.storage.interface import Page, Storage, Stored
from apiserver.watchcache.cache import WatchCache
from apiserver.watchcache.freshness import RevisionReader
from apiserver.watchcache.watcher import CacheEntry, WatchSelector
from component_base.api_object import ApiObject

SCAN_PAGE = 500
# Size limit of labels or fields that are shared. They stay in memory after their objects are deleted.
SHARED_CHARACTERS_MAX = 1024


def _mapping(keys: tuple[str, ...], values: tuple[str, ...]) -> Mapping[str, str]:
    return dict(zip(map(intern, keys), map(intern, values), strict=True))


_remembered_mapping = lru_cache(maxsize=1024)(_mapping)


def _shared(keys: tuple[str, ...], values: tuple[str, ...]) -> Mapping[str, str]:
    is_small = len("".join(keys + values)) <= SHARED_CHARACTERS_MAX
    return _remembered_mapping(keys, values) if is_small else _mapping(keys, values)


class ObjectReader:
    """Objects of one kind, and the keys that they are stored under."""

    def __init__(
        self, kind: Kind, strategy: Strategy, storage: Storage, prefix: str, freshness: RevisionReader
    ) -> None:
        self._kind = kind
        self._strategy = strategy
        self._storage = storage
        self._prefix = prefix
        self._reads_in_flight = 0
        self.field_paths: dict[str, Callable[[ApiObject], str]] = {
            "metadata.name": lambda obj: str(obj.metadata.name),
            "metadata.namespace": lambda obj: str(obj.metadata.namespace),
            **strategy.fields,
        }
        self.cache = WatchCache(
            storage, prefix, entry_of=self.entry, freshness=freshness, indexed_fields=strategy.indexed_fields
        )

    # --- keys and cache entries -------------------------------------------------------------------------------------

    def key(self, namespace: str, name: str) -> str:
        """Return the key of an object in the store."""
        return f"{self._prefix}{namespace}/{name}" if self._kind.namespaced else f"{self._prefix}{name}"

    def key_prefix(self, namespace: str) -> str:
        """Return the key prefix of all objects in a namespace ("": in all namespaces)."""
        return f"{self._prefix}{namespace}/" if namespace and self._kind.namespaced else self._prefix

    def check_name(self, namespace: str, name: str) -> None:
        """Check that namespace and name can identify an object of this kind.

        Raises:
            BadRequest: one is missing, superfluous or contains a "/".
        """
        resource = self._kind.qualified_plural
        if not name:
            raise errors.BadRequest("name", "required")
        if "/" in name or "/" in namespace:
            raise errors.BadRequest("name", "must not contain '/'")
        if self._kind.namespaced and not namespace:
            raise errors.BadRequest("namespace", f"required: {resource} are namespaced")
        if not self._kind.namespaced and namespace:
            raise errors.BadRequest("namespace", f"must be empty: {resource} are not namespaced")

    def entry(self, stored: Stored) -> CacheEntry:
        """Decode a stored object into a cache entry, which selectors are matched against.

        Many objects have the same labels and fields, and share them here to save memory.
        """
        obj: Any = self._kind.message.FromString(stored.value)
        metadata, fields = obj.metadata, self._strategy.fields
        labels = metadata.labels
        label_keys = tuple(labels)
        return CacheEntry(
            namespace=intern(metadata.namespace),
            name=metadata.name,
            data=stored.value,
            revision=stored.revision,
            labels=_shared(label_keys, tuple(map(labels.get, label_keys))),
            fields=_shared(tuple(fields), tuple([read(obj) for read in fields.values()])),
            cache_data=self._strategy.cache_data(obj),
        )

    # --- single objects ---------------------------------------------------------------------------------------------

    async def get(self, namespace: str, name: str) -> Stored:
        """Read an object's bytes from the store.

        Raises:
            ObjectNotFound: the object does not exist.
        """
        self.check_name(namespace, name)
        stored = await self._storage.get(self.key(namespace, name))
        if stored is None:
            raise errors.ObjectNotFound(self._kind.qualified_plural, name, namespace)
        return stored

    async def get_object(self, namespace: str, name: str) -> tuple[Any, int]:
        """Read an object and its revision; raises as `get`."""
        stored = await self.get(namespace, name)
        return self._kind.message.FromString(stored.value), stored.revision

    async def read(self, namespace: str, name: str) -> Stored:
        """Read an object's bytes; raises as `get`.

        A single read goes to the store, which is the fastest way. Concurrent ones share a request for the store's
        revision and are served from the cache.
        """
        self._reads_in_flight += 1
        try:
            if self._reads_in_flight == 1 or not await self._is_caught_up():
                return await self.get(namespace, name)
        finally:
            self._reads_in_flight -= 1
        self.check_name(namespace, name)
        key = self.key(namespace, name)
        entry = self.cache.get(key)
        if entry is None:
            raise errors.ObjectNotFound(self._kind.qualified_plural, name, namespace)
        return Stored(key, entry.data, entry.revision)

    # --- lists ------------------------------------------------------------------------------------------------------

    async def read_all(
        self, selector: WatchSelector, *, since: int | None
    ) -> tuple[list[tuple[str, CacheEntry]], int] | None:
        """Return all matching objects in key order, and the revision that they are as of, from the cache.

        Args:
            selector: selects the objects.
            since: the oldest revision that is acceptable; None: the newest is required.

        Returns:
            None if the cache is behind or lacks objects that cannot be decoded. The caller must then read the store.
        """
        if not await (self._is_caught_up() if since is None else self._has_reached(since)):
            return None
        return self.cache.select(selector), self.cache.revision

    async def select(self, selector: WatchSelector) -> list[Any]:
        """Return the matching objects in their current state, from the cache or the store."""
        cached = await self.read_all(selector, since=None)
        if cached is not None:
            return [self._kind.message.FromString(entry.data) for _, entry in cached[0]]
        return [
            self._kind.message.FromString(stored.value)
            async for stored in self.scan(selector.namespace)
            if selector.matches(self.entry(stored))
        ]

    async def _is_caught_up(self) -> bool:
        # Checked again after the wait, because the undecodable value may be among the latest changes.
        return not self.cache.has_undecodable and await self.cache.catch_up() and not self.cache.has_undecodable

    async def _has_reached(self, revision: int) -> bool:
        return self.cache.is_ready and await self.cache.wait_for_revision(revision) and not self.cache.has_undecodable

    async def list_page(self, namespace: str, *, after: str, limit: int, revision: int) -> Page:
        """Read a page of a namespace's objects ("": of all namespaces) from the store, as of one revision.

        Raises:
            Compacted: the revision is no longer available.
            DecryptionFailed: one of the objects cannot be decrypted.
        """
        page = await self._storage.list(self.key_prefix(namespace), after=after, limit=limit, revision=revision)
        for item in page.items:
            if is_encrypted(item.value):
                raise errors.DecryptionFailed(item.key, "this apiserver has no key for it")
            if reason := unreadable_reason(item.value):
                raise errors.FailedPrecondition(f"{item.key.removeprefix(self._prefix)}: {reason}")
        return page

    async def scan(self, namespace: str) -> AsyncIterator[Stored]:
        """Read all objects of a namespace ("": of all namespaces) from the store, as of one revision.

        Raises:
            Compacted: the scan took longer than the store keeps history.
            DecryptionFailed: one of the objects cannot be decrypted.
        """
        after, revision = "", 0
        while True:
            page = await self.list_page(namespace, after=after, limit=SCAN_PAGE, revision=revision)
            for item in page.items:
                yield item
            if not page.more:
                return
            after, revision = page.items[-1].key, page.revision
