"""A storage that can be full."""

from __future__ import annotations

from typing import Any

from apiserver import errors as domain
from apiserver.storage.memory import MemoryStorage


class FillingStorage(MemoryStorage):
    """Refuses writes while `is_full` is set, except for one key."""

    is_full = False

    def _check(self, key: str) -> None:
        if self.is_full and not key.endswith("/other"):
            raise domain.StorageFull("the disk of the store is full")

    async def create(self, key: str, *arguments: Any, **options: Any) -> int:
        self._check(key)
        return await super().create(key, *arguments, **options)

    async def update(self, key: str, *arguments: Any, **options: Any) -> int:
        self._check(key)
        return await super().update(key, *arguments, **options)
