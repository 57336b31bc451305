"""The client of namespaces: the common verbs, and finalize."""

from __future__ import annotations

from steersman.core.v1.namespace_pb2 import Namespace
from steersman.meta.v1.requests_pb2 import WriteOptions
from steersman.resource import ResourceClient


class NamespaceClient(ResourceClient[Namespace]):
    """The verbs of namespaces."""

    async def finalize(self, obj: Namespace, *, field_manager: str = "", dry_run: bool = False) -> Namespace:
        """Replace only `spec.finalizers`. A terminating namespace is deleted with its last finalizer.

        Raises:
            NotFound: the namespace does not exist.
            Conflict: `metadata.resource_version` is set and outdated.
            Invalid: a finalizer is neither "kubernetes" nor PREFIX/NAME.
        """
        return await self._write("Finalize", obj, WriteOptions(field_manager=field_manager, dry_run=dry_run))
