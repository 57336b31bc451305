"""The interface to a store: keys with values and revisions, guarded writes, and watches without gaps.

`tests/contract/storage/` runs on every implementation.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Sequence
from typing import NamedTuple, Protocol

KEY_ROOT = "/registry/"
# Earlier versions of objects, by kind like those below `KEY_ROOT`.
HISTORY_OBJECTS_ROOT = "/history/objects/"


class Stored(NamedTuple):
    """A value and the revision of its last write."""

    key: str
    value: bytes
    revision: int


class Page(NamedTuple):
    """A page of the values below a prefix.

    Attributes:
        items: the values in key order.
        revision: the revision that all items are as of.
        more: whether items follow.
        remaining: number of items that follow.
    """

    items: list[Stored]
    revision: int
    more: bool
    remaining: int


class StorageEvent(NamedTuple):
    """A change of one key. `value` is None for a deletion."""

    key: str
    value: bytes | None
    revision: int


class StorageBatch(NamedTuple):
    """Changes in order. The watcher has now seen everything up to `revision`."""

    events: Sequence[StorageEvent]
    revision: int


class ProgressRequest:
    """Makes a watch report its revision at once, instead of at the store's next interval.

    Attributes:
        send: requests a report; does nothing while no watch runs.
    """

    def __init__(self) -> None:
        self.send: Callable[[], None] = lambda: None


class KeyExists(Exception):
    """A key to be created exists already."""

    def __init__(self, key: str) -> None:
        super().__init__(key)
        self.key = key


class KeyChanged(Exception):
    """A key has another revision than expected. `current` is its present value, None if it was deleted."""

    def __init__(self, key: str, current: Stored | None) -> None:
        super().__init__(key)
        self.key = key
        self.current = current


class Compacted(Exception):
    """The history of a revision was compacted. `oldest` is still available; 0: unknown."""

    def __init__(self, oldest: int) -> None:
        super().__init__(str(oldest))
        self.oldest = oldest


class CreateKey(NamedTuple):
    """A further key that a write creates in its transaction, such as the reservation of an address."""

    key: str
    value: bytes


class ReplaceKey(NamedTuple):
    """A further key that a write replaces in its transaction, if it still has a revision; 0: if it does not exist."""

    key: str
    value: bytes
    revision: int


class Storage(Protocol):
    """A store. Reads are linearizable, writes are transactions. Every method may raise `errors.StorageUnavailable`."""

    async def get(self, key: str) -> Stored | None:
        """Return a key's value, or None."""
        ...

    async def list(self, prefix: str, *, after: str = "", limit: int = 0, revision: int = 0) -> Page:
        """Return the values below a prefix.

        Args:
            prefix: prefix of the keys.
            after: only keys after this one; empty: all.
            limit: maximum number of values; 0: unlimited.
            revision: the revision to read as of; 0: the current one.

        Raises:
            Compacted: the revision is no longer available.
        """
        ...

    async def create(
        self, key: str, value: bytes, *, also_create: Sequence[CreateKey] = (), also_replace: Sequence[ReplaceKey] = ()
    ) -> int:
        """Create a key, and write further keys in the same transaction; return the revision.

        Raises:
            KeyExists: the key, or one of `also_create`, exists.
            KeyChanged: one of `also_replace` has another revision.
        """
        ...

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
        """Replace a key that still has `revision`, and write further keys in the same transaction; return the revision.

        Raises:
            KeyChanged: the key, or one of `also_replace`, has another revision.
            KeyExists: one of `also_create` exists.
        """
        ...

    async def delete(self, key: str, *, revision: int, also_delete: Sequence[str] = ()) -> int:
        """Delete a key that still has `revision`, and further keys with it; return the revision.

        Raises:
            KeyChanged: the key has another revision.
        """
        ...

    async def compact(self, revision: int) -> None:
        """Drop the history before a revision. Idempotent."""
        ...

    async def revision(self) -> int:
        """Return the current revision, as of the call or later."""
        ...

    async def quota_bytes(self) -> int:
        """Return the size at which the store refuses writes; 0 if it does not tell, like etcd before 3.6."""
        ...

    async def reports_exact_progress(self) -> bool:
        """Return whether watches never report a revision before the changes up to it, as some releases of etcd do."""
        ...

    def watch(
        self, prefix: str, *, revision: int, progress_request: ProgressRequest | None = None
    ) -> AsyncIterator[StorageBatch]:
        """Yield every change below a prefix after a revision, in order. Batches without events report progress.

        Raises:
            Compacted: the revision is no longer available.
        """
        ...
