"""The interface of admission plugins."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, Generic, Protocol

from google.protobuf.message import Message
from steersman.kinds import Kind
from typing_extensions import TypeVar

from apiserver.authn.user import User
from apiserver.storage.interface import ReplaceKey
from apiserver.watchcache.cache import WatchCache
from component_base.api_object import ApiObject

M = TypeVar("M", bound=Message, default=ApiObject)

CREATE, UPDATE, DELETE, STATUS, CONNECT = "create", "update", "delete", "status", "connect"
WRITES = (CREATE, UPDATE, DELETE, STATUS)

GuardedWrite = Callable[[Sequence[ReplaceKey]], Awaitable[int]]
"""Writes an object, and replaces other keys in the same transaction; returns the revision."""


class WriteGuard(Protocol):
    """Makes a write depend on quota or on a node's capacity."""

    async def commit(self, write: GuardedWrite) -> int:
        """Run the write with the keys that it depends on; return its revision."""
        ...


@dataclass
class WriteAttributes(Generic[M]):
    """One write on its way to the store.

    Attributes:
        kind: kind of the object.
        operation: CREATE, UPDATE, DELETE, STATUS, or CONNECT for a stream to a pod.
        user: the writer.
        obj: the object; plugins may change it, except on DELETE. The first message of a stream on CONNECT.
        old: the stored object; None on CREATE.
        dry_run: nothing will be stored.
        subresource: of a stream, such as "exec".
        warnings: warnings for the client.
        guard: set by a plugin whose check must hold in the transaction that stores the object.
        audit_annotations: annotations for the audit log.
    """

    kind: Kind
    operation: str
    user: User
    obj: M
    old: M | None = None
    dry_run: bool = False
    subresource: str = ""
    warnings: list[str] = field(default_factory=list)
    guard: WriteGuard | None = None
    audit_annotations: dict[str, str] = field(default_factory=dict)


class AdmissionPlugin(Protocol):
    """Sees writes, and can change or reject them.

    Attributes:
        resources: qualified plurals of the kinds that it sees; empty: all.
        operations: the operations that it sees. CONNECT is the start of exec, attach and port-forward.
    """

    resources: ClassVar[tuple[str, ...]] = ()
    operations: ClassVar[tuple[str, ...]] = WRITES

    def configuration(self) -> Sequence[WatchCache]:
        """Return the caches of the objects that configure the plugin. It is skipped while all of them are empty.

        A plugin that returns no cache is never skipped.
        """
        return ()

    def sees(self, resource: str, operation: str) -> bool:
        """Return whether the plugin sees an operation on a kind, given by its qualified plural."""
        return operation in self.operations and (not self.resources or resource in self.resources)

    async def admit(self, write: WriteAttributes[Any]) -> None:
        """Admit a write. An implementation names the messages of its `resources` in the annotation.

        Raises:
            ApiserverError: the write is rejected.
        """
        ...
