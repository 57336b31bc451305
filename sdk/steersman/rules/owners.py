"""Owner references."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from steersman.meta.v1.object_meta_pb2 import OwnerReference

if TYPE_CHECKING:
    from steersman.messages.types import Object


def controller_of(obj: Object) -> OwnerReference | None:
    """Return the reference to the object's managing controller; None without one."""
    return next((each for each in obj.metadata.owner_references if each.controller), None)


def owned_by(owner: Any, kind: str, api_version: str) -> OwnerReference:
    """Return a reference that makes `owner` the managing controller."""
    return OwnerReference(
        api_version=api_version,
        kind=kind,
        name=owner.metadata.name,
        uid=owner.metadata.uid,
        controller=True,
        block_owner_deletion=True,
    )
