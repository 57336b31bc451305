"""Owners of objects: the owner's controller keeps them, and they are deleted with it."""

from __future__ import annotations

from typing import Any, TypeVar

from google.protobuf.message import Message

from steersman import kinds
from steersman.controller.informer import Key, key_of
from steersman.rules.owners import controller_of, owned_by

M = TypeVar("M", bound=Message)


def owner_of(obj: Any, kind: type[Message] | kinds.Kind) -> Key | None:
    """Return the key of the object that owns another one as its controller; None if that is not of this kind."""
    of = kind if isinstance(kind, kinds.Kind) else kinds.of(kind)
    reference = controller_of(obj)
    if reference is None or reference.kind != of.kind or reference.api_version.rpartition("/")[0] != of.group:
        return None
    return Key(obj.metadata.namespace if of.namespaced else "", reference.name)


def owned(owner: Any, child: M) -> M:
    """Return a copy of an object with an owner, in the owner's namespace.

    Raises:
        ValueError: the owner is in another namespace, or has not been read from the apiserver.
    """
    of, made = kinds.of(owner), type(child)()
    made.CopyFrom(child)
    obj: Any = made
    metadata = obj.metadata
    if of.namespaced:
        metadata.namespace = metadata.namespace or owner.metadata.namespace
        if metadata.namespace != owner.metadata.namespace:
            raise ValueError(f"{of.singular} {key_of(owner)} cannot own {key_of(made)}, which is in another namespace")
    if not owner.metadata.uid:
        raise ValueError(f"{of.singular} {key_of(owner)} has no uid: read the owner from the apiserver or an informer")
    if controller_of(obj) is None:
        metadata.owner_references.append(owned_by(owner, of.kind, of.api_version))
    return made
