"""Finalizers: names that keep a deleted object until their owners have cleaned up and removed them."""

from __future__ import annotations

from typing import Any, TypeVar

from google.protobuf.message import Message

from steersman import deprecated, errors
from steersman.resource import ResourceClient
from steersman.rules.conditions import is_terminating

M = TypeVar("M", bound=Message)


def has(obj: Any, finalizer: str) -> bool:
    """Return whether the object carries a finalizer."""
    return finalizer in obj.metadata.finalizers


async def add(client: ResourceClient[M], obj: Any, finalizer: str) -> M:
    """Add a finalizer, retrying after conflicts; return the updated object. Idempotent.

    Raises:
        Conflict: the object was replaced or is being deleted, which forbids new finalizers.
        NotFound: it was deleted.
    """

    def change(found: Any) -> None:
        if found.metadata.uid != obj.metadata.uid:
            raise errors.Conflict(f"{client.kind.singular}/{obj.metadata.name} is another one by now")
        if finalizer in found.metadata.finalizers:
            return
        if is_terminating(found):
            raise errors.Conflict(f"{client.kind.singular}/{obj.metadata.name} is being deleted")
        found.metadata.finalizers.append(finalizer)

    return await client.modify(obj.metadata.name, change, namespace=obj.metadata.namespace)


async def remove(client: ResourceClient[M], obj: Any, finalizer: str) -> None:
    """Remove a finalizer; a terminating object without finalizers is deleted. Idempotent."""

    def change(found: Any) -> None:
        if found.metadata.uid != obj.metadata.uid or finalizer not in found.metadata.finalizers:
            return
        kept = [name for name in found.metadata.finalizers if name != finalizer]
        del found.metadata.finalizers[:]
        found.metadata.finalizers.extend(kept)

    try:
        await client.modify(obj.metadata.name, change, namespace=obj.metadata.namespace)
    except errors.NotFound:
        return


deprecated.install(__name__)
