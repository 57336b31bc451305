"""Storages that convert objects when they are read and written."""

from __future__ import annotations

import abc
from collections.abc import Callable, Sequence

from typing_extensions import override

from apiserver.storage.delegation import DelegatingStorage
from apiserver.storage.interface import CreateKey, KeyChanged, Page, ReplaceKey, Storage, StorageEvent, Stored

Conversion = Callable[[bytes], bytes]

# Begins what stands for an object that cannot be converted. No message begins with it, so caches skip the object.
UNREADABLE = b"\xff"


def unreadable_reason(value: bytes) -> str:
    """Return why an object cannot be read in this version; empty if it can."""
    return value[len(UNREADABLE) :].decode() if value.startswith(UNREADABLE) else ""


class ConvertingStorage(DelegatingStorage):
    """A storage whose objects are not those of the store."""

    @abc.abstractmethod
    async def _read(self, stored: Sequence[bytes]) -> list[bytes]:
        """Convert stored objects."""

    async def _read_many(self, stored: Sequence[bytes]) -> list[bytes]:
        """Convert stored objects of which some may be unreadable, without an effect on the others."""
        return await self._read(stored)

    @abc.abstractmethod
    async def _written(self, value: bytes) -> bytes:
        """Convert an object for the store."""

    async def _read_items(self, items: Sequence[Stored]) -> list[Stored]:
        values = await self._read([item.value for item in items])
        return [item._replace(value=value) for item, value in zip(items, values, strict=True)]

    async def _read_error(self, key: str, error: KeyChanged) -> KeyChanged:
        """Convert the object in an error. Values of other keys in the transaction stay as they are."""
        if error.key != key or error.current is None:
            return error
        [current] = await self._read_items([error.current])
        return KeyChanged(key, current)

    @override
    async def get(self, key: str) -> Stored | None:
        stored = await self._storage.get(key)
        return (await self._read_items([stored]))[0] if stored is not None else None

    @override
    async def list(self, prefix: str, *, after: str = "", limit: int = 0, revision: int = 0) -> Page:
        page = await self._storage.list(prefix, after=after, limit=limit, revision=revision)
        values = await self._read_many([item.value for item in page.items])
        return page._replace(items=[item._replace(value=value) for item, value in zip(page.items, values, strict=True)])

    @override
    async def create(
        self, key: str, value: bytes, *, also_create: Sequence[CreateKey] = (), also_replace: Sequence[ReplaceKey] = ()
    ) -> int:
        stored = await self._written(value)
        return await self._storage.create(key, stored, also_create=also_create, also_replace=also_replace)

    @override
    async def update(
        self,
        key: str,
        value: bytes,
        *,
        revision: int,
        also_create: Sequence[CreateKey] = (),
        also_delete: Sequence[str] = (),
        also_replace: Sequence[ReplaceKey] = (),
    ) -> int:
        stored = await self._written(value)
        try:
            return await self._storage.update(
                key,
                stored,
                revision=revision,
                also_create=also_create,
                also_delete=also_delete,
                also_replace=also_replace,
            )
        except KeyChanged as error:
            raise await self._read_error(key, error) from error

    @override
    async def delete(self, key: str, *, revision: int, also_delete: Sequence[str] = ()) -> int:
        try:
            return await self._storage.delete(key, revision=revision, also_delete=also_delete)
        except KeyChanged as error:
            raise await self._read_error(key, error) from error

    @override
    async def _convert_events(self, events: Sequence[StorageEvent]) -> Sequence[StorageEvent]:
        result = list(events)
        present = [(place, event.value) for place, event in enumerate(events) if event.value is not None]
        values = await self._read_many([value for _, value in present])
        for (place, _), value in zip(present, values, strict=True):
            result[place] = result[place]._replace(value=value)
        return result


class KindConversionStorage(ConvertingStorage):
    """Converts each object by itself: to another kind, or to the same kind with defaults."""

    def __init__(self, storage: Storage, from_stored: Conversion, to_stored: Conversion) -> None:
        """Create a storage.

        Args:
            storage: the storage of the unconverted objects.
            from_stored: converts the bytes of a stored object.
            to_stored: converts an object's bytes for the store.
        """
        super().__init__(storage)
        self._from_stored = from_stored
        self._to_stored = to_stored

    @override
    async def _read(self, stored: Sequence[bytes]) -> list[bytes]:
        return [self._from_stored(value) for value in stored]

    @override
    async def _written(self, value: bytes) -> bytes:
        return self._to_stored(value)
