"""The base of storages that change how values look."""

from __future__ import annotations

import abc
from collections.abc import AsyncIterator, Sequence

from typing_extensions import override

from apiserver.storage.interface import ProgressRequest, Storage, StorageBatch, StorageEvent


class DelegatingStorage(Storage, abc.ABC):
    """A storage on another one. Keys and revisions are those of the other one; subclasses convert the values."""

    def __init__(self, storage: Storage) -> None:
        self._storage = storage

    @abc.abstractmethod
    async def _convert_events(self, events: Sequence[StorageEvent]) -> Sequence[StorageEvent]:
        """Convert the values of changes that are read."""

    @override
    async def compact(self, revision: int) -> None:
        await self._storage.compact(revision)

    @override
    async def revision(self) -> int:
        return await self._storage.revision()

    @override
    async def quota_bytes(self) -> int:
        return await self._storage.quota_bytes()

    @override
    async def reports_exact_progress(self) -> bool:
        return await self._storage.reports_exact_progress()

    @override
    async def watch(
        self, prefix: str, *, revision: int, progress_request: ProgressRequest | None = None
    ) -> AsyncIterator[StorageBatch]:
        async for batch in self._storage.watch(prefix, revision=revision, progress_request=progress_request):
            yield StorageBatch(await self._convert_events(batch.events), batch.revision)
