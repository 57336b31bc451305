"""NamespaceLifecycle: rejects new objects in namespaces that do not exist or are being deleted."""

from __future__ import annotations

from steersman.core.v1.namespace_pb2 import Namespace
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CREATE, DELETE, AdmissionPlugin, WriteAttributes
from apiserver.storage.interface import Storage
from apiserver.watchcache.cache import WatchCache

PROTECTED = frozenset({"default", "kube-system", "kube-public"})


class NamespaceLifecycle(AdmissionPlugin):
    """Reads namespaces from the cache, and from the store if the cache does not have one yet."""

    operations = (CREATE, DELETE)

    def __init__(self, namespaces: WatchCache, storage: Storage, prefix: str) -> None:
        self._namespaces = namespaces
        self._storage = storage
        self._prefix = prefix

    @override
    async def admit(self, write: WriteAttributes) -> None:
        is_namespace = write.kind.qualified_plural == "namespaces"
        if is_namespace and write.operation == DELETE and write.obj.metadata.name in PROTECTED:
            raise errors.NamespaceProtected(write.obj.metadata.name)
        if not write.kind.namespaced or write.operation != CREATE:
            return
        name = write.obj.metadata.namespace
        phase = await self._phase(name)
        if phase is None:
            raise errors.ObjectNotFound("namespaces", name)
        if phase == "Terminating":
            raise errors.NamespaceTerminating(name, write.kind.qualified_plural, write.obj.metadata.name)

    async def _phase(self, name: str) -> str | None:
        entry = self._namespaces.get(self._prefix + name)
        if entry is not None:
            return entry.fields.get("status.phase", "")
        stored = await self._storage.get(self._prefix + name)
        return Namespace.FromString(stored.value).status.phase if stored is not None else None
