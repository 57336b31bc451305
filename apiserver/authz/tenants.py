"""The revision at which each namespace began. Roles in a namespace do not reach an earlier one of the same name.

revision   10        20        30        40
shop       created   deleted   created   labelled

Users with roles in shop read from revision 29 on. An apiserver that starts after 40 knows only that shop had its UID by
then, and says 39. Its clients list again, as after a compaction.
"""

from __future__ import annotations

from steersman.core.v1.namespace_pb2 import Namespace

from apiserver.admission.namespace_lifecycle import PROTECTED
from apiserver.storage.interface import Storage
from apiserver.watchcache.cache import WatchCache
from apiserver.watchcache.watcher import CacheEntry


class TenantRevisions:
    """Knows the oldest revision that has nothing of a namespace's earlier tenants."""

    def __init__(self, namespaces: WatchCache, storage: Storage) -> None:
        """Observe the cache of namespaces, which must not run yet."""
        self._prefix = namespaces.prefix
        self._storage = storage
        self._first_seen: dict[str, tuple[str, int]] = {}
        namespaces.observe(self._observe)

    def _observe(self, old: CacheEntry | None, new: CacheEntry | None) -> None:
        if new is not None:
            # Revisions go back when the store is restored from a backup.
            if old is None or old.cache_data != new.cache_data or new.revision < old.revision:
                self._first_seen[new.name] = (new.cache_data, new.revision)
        elif old is not None:
            del self._first_seen[old.name]

    def cached(self, namespace: str) -> int:
        """Return the revision as far as the cache knows it; 0: any."""
        seen = self._first_seen.get(namespace)
        return seen[1] - 1 if seen is not None and namespace not in PROTECTED else 0

    async def read(self, namespace: str) -> int:
        """Return the revision; 0: any. Reads the store, because the cache may lag behind the next tenant's roles."""
        stored = await self._storage.get(self._prefix + namespace) if namespace not in PROTECTED else None
        if stored is None:
            return 0
        uid, revision = self._first_seen.get(namespace, ("", 0))
        return (revision if uid == Namespace.FromString(stored.value).metadata.uid else stored.revision) - 1
