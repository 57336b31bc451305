"""The objects of a watch cache, by key and by the values of indexed fields."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from sortedcontainers import SortedDict

from apiserver.watchcache.watcher import CacheEntry, WatchSelector


class Indexer:
    """Objects in key order.

    Attributes:
        size_bytes: size of all objects.
    """

    def __init__(self, prefix: str, indexed_fields: tuple[str, ...]) -> None:
        """Create an empty indexer for keys with a prefix that ends in "/"."""
        self._prefix = prefix
        self._indexed_fields = indexed_fields
        self._entries: SortedDict[str, CacheEntry] = SortedDict()
        # The pods of one node are found without a look at all others.
        self._keys_by_value: dict[tuple[str, str], dict[str, None]] = {}
        self.size_bytes = 0

    def __len__(self) -> int:
        return len(self._entries)

    def get(self, key: str) -> CacheEntry | None:
        """Return an object, or None."""
        found: CacheEntry | None = self._entries.get(key)
        return found

    def keys(self, prefix: str = "") -> Iterable[str]:
        """Return the keys with a prefix in order; all of them by default. The prefix ends in "/"."""
        start = prefix or self._prefix
        found: Iterable[str] = self._entries.irange(
            start, start[:-1] + chr(ord(start[-1]) + 1), inclusive=(True, False)
        )
        return found

    def entries(self) -> Iterator[CacheEntry]:
        """Return all objects in key order."""
        return iter(self._entries.values())

    def select(self, selector: WatchSelector) -> list[tuple[str, CacheEntry]]:
        """Return the matching objects in key order; the name, an index or the namespace narrows down the search."""
        if selector.namespace and selector.only_name:
            key = f"{self._prefix}{selector.namespace}/{selector.only_name}"
            entry = self.get(key)
            return [(key, entry)] if entry is not None and selector.matches(entry) else []
        keys: Iterable[str]
        for field in self._indexed_fields:
            value = selector.fields.exact(field)
            if value is not None:
                keys = sorted(self._keys_by_value.get((field, value), ()))
                break
        else:
            start = f"{self._prefix}{selector.namespace}/" if selector.namespace else self._prefix
            keys = self.keys(start)
            if selector == WatchSelector(namespace=selector.namespace):
                return [(key, self._entries[key]) for key in keys]
        found = ((key, self._entries[key]) for key in keys)
        return [(key, entry) for key, entry in found if selector.matches(entry)]

    def set(self, key: str, new: CacheEntry | None) -> None:
        """Replace an object; None removes it."""
        old = self._entries.get(key)
        self._update_index(key, old, new)
        self.size_bytes -= len(old.data) if old is not None else 0
        if new is None:
            self._entries.pop(key, None)
        else:
            self._entries[key] = new
            self.size_bytes += len(new.data)

    def _update_index(self, key: str, old: CacheEntry | None, new: CacheEntry | None) -> None:
        for field in self._indexed_fields:
            before = old.fields.get(field, "") if old is not None else None
            after = new.fields.get(field, "") if new is not None else None
            if before == after:
                continue
            if before is not None:
                keys = self._keys_by_value[(field, before)]
                del keys[key]
                if not keys:
                    del self._keys_by_value[(field, before)]
            if after is not None:
                self._keys_by_value.setdefault((field, after), {})[key] = None
