"""Fields of an object that the apiserver sets, whatever a client sends."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TypeVar

from google.protobuf.message import Message
from google.protobuf.timestamp_pb2 import Timestamp
from steersman.meta.v1.object_meta_pb2 import ObjectMeta

from apiserver.registry.status_field import copy_status, status_of
from component_base.api_object import ApiObject

M = TypeVar("M", bound=Message)


def copy_of(message: M) -> M:
    """Return a copy of a message."""
    copy = type(message)()
    copy.CopyFrom(message)
    return copy


def set_on_create(obj: ApiObject, *, uid: str, now: Timestamp) -> None:
    """Set the identity and times of a new object, and drop the values that a client sent for them."""
    metadata = obj.metadata
    for name in ("deletion_timestamp", "deletion_grace_period_seconds", "self_link", "managed_fields"):
        metadata.ClearField(name)
    metadata.uid = uid
    metadata.generation = 1 if "spec" in obj.DESCRIPTOR.fields_by_name else 0
    metadata.creation_timestamp.CopyFrom(now)


def copy_maps(metadata: ObjectMeta, source: ObjectMeta, names: Iterable[str]) -> None:
    """Replace labels, annotations or finalizers with the ones of `source`."""
    for name in names:
        metadata.ClearField(name)
        getattr(metadata, name).MergeFrom(getattr(source, name))


def restore_all_but_status(new: ApiObject, old: ApiObject, kept_maps: Iterable[str] = ()) -> None:
    """Restore everything except the status and the named maps of the metadata, for an update of the status."""
    sent = copy_of(new)
    new.CopyFrom(old)
    if status_of(sent) != status_of(old):
        copy_status(new, sent)
    if sent.metadata != old.metadata:
        copy_maps(new.metadata, sent.metadata, kept_maps)


def restore_on_update(new: ApiObject, old: ApiObject, *, has_status: bool) -> None:
    """Restore what an update cannot change in `new`: identity, times and the status."""
    metadata = new.metadata
    for name in ("creation_timestamp", "deletion_timestamp"):
        metadata.ClearField(name)
        if old.metadata.HasField(name):
            getattr(metadata, name).CopyFrom(getattr(old.metadata, name))
    metadata.ClearField("deletion_grace_period_seconds")
    if old.metadata.HasField("deletion_grace_period_seconds"):
        metadata.deletion_grace_period_seconds = old.metadata.deletion_grace_period_seconds
    metadata.uid = metadata.uid or old.metadata.uid
    if not (metadata.namespace and old.metadata.namespace):
        metadata.namespace = old.metadata.namespace
    metadata.generation = old.metadata.generation
    metadata.generate_name = old.metadata.generate_name
    metadata.ClearField("resource_version")
    metadata.ClearField("self_link")
    if has_status:
        copy_status(new, old)
