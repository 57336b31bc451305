"""The keys and values of the history.

One transaction appends a segment to one of two logs. Keys end with the number of the segment's last change:

    /history/head                                        HistoryHead
    /history/deletions/0000000000000042                  HistorySegment: changes 40, 41 and 42, without their objects
    /history/objects/secrets/0000000000000042            HistoryObjects: changes 40 and 42
    /history/objects/deployments.apps/0000000000000042   HistoryObjects: change 41

Objects have keys of their own kind, so that they are encrypted like the kind, and lists of changes do not read them.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from steersman.custom_resources.kind import CustomKind
from steersman.history.v1.history_pb2 import Change
from steersman.history.v1.segment_pb2 import HistoryObjects, HistorySegment
from steersman.kinds import Kind
from steersman.meta.v1 import ObjectMeta

from apiserver.authn.user import User
from apiserver.history.policy import is_component
from apiserver.storage.interface import HISTORY_OBJECTS_ROOT, CreateKey

HEAD = "/history/head"
# Each log has half of the bytes, so that a program that updates all day does not push deletions out.
DELETIONS, UPDATES = "/history/deletions/", "/history/updates/"
LOGS = (DELETIONS, UPDATES)
# etcd takes requests of 1.5 MiB with 128 operations.
VERSIONS_BYTES_MAX = 1_500_000
SEGMENT_BYTES_MAX, SEGMENT_KINDS_MAX = 256 * 1024, 32
# Estimates: of a change without its objects, and of what a store needs for a key besides its value.
CHANGE_BYTES, KEY_BYTES = 256, 128


class Record(NamedTuple):
    """A write in the queue. Its messages are made in the batch, which costs less than in each request.

    Attributes:
        metadata: of the object before the write.
        time_s: Unix time of the write.
        before: the encoded object; empty if the versions are too large.
        after: the same after an update.
        size_bytes: approximate size in the store.
    """

    user: User
    kind: Kind
    metadata: ObjectMeta
    namespace_uid: str
    revision: int
    time_s: float
    before: bytes
    after: bytes
    size_bytes: int


def describe(record: Record, log: str, change: Change) -> Change:
    """Fill in and return the change for a record of a log. Assignments are faster than keyword arguments."""
    user, kind, metadata, change.namespace_uid, change.revision, time_s, before, _, _ = record
    change.user, change.resource, change.version = user.name, kind.qualified_plural, kind.version
    change.namespace, change.name, change.uid = metadata.namespace, metadata.name, metadata.uid
    change.time.seconds = int(time_s)
    if not before:
        change.is_too_large = True
    if isinstance(kind, CustomKind):
        change.definition_uid = kind.definition.metadata.uid
    if log == DELETIONS:
        change.is_deletion, change.is_automatic = True, is_component(user)
        for owner in metadata.owner_references:
            change.owner_uids.append(owner.uid)
    return change


def segment_key(log: str, number: int) -> str:
    """Return the key of the segment that ends with a change."""
    return f"{log}{number:016}"


def objects_key(segment: str, resource: str) -> str:
    """Return the key of the objects of one kind in a segment, which is given by its key."""
    return f"{HISTORY_OBJECTS_ROOT}{resource}/{segment.rpartition('/')[2]}"


def objects_keys(segment: str, changes: Iterable[Change]) -> list[str]:
    """Return the keys with the objects of some changes of a segment."""
    return [objects_key(segment, resource) for resource in sorted({change.resource for change in changes})]


def next_batch(records: Iterable[Record]) -> list[Record]:
    """Return the first records that fit into one segment; at least one."""
    batch: list[Record] = []
    size, resources = 0, set()
    for record in records:
        size += record.size_bytes
        resources.add(record.kind.service)
        if batch and (size > SEGMENT_BYTES_MAX or len(resources) > SEGMENT_KINDS_MAX):
            break
        batch.append(record)
    return batch


def encode(log: str, records: Sequence[Record], *, last_number: int, offset: int) -> list[CreateKey]:
    """Return the keys of a segment, whose changes get the numbers after `last_number`."""
    segment = HistorySegment(offset=offset)
    objects: dict[str, HistoryObjects] = {}
    add_change = segment.changes.add
    for number, record in enumerate(records, last_number + 1):
        change = describe(record, log, add_change())
        change.number = number
        if (resource := change.resource) not in objects:
            objects[resource] = HistoryObjects()
        versions = objects[resource].versions.add()
        versions.number, versions.before, versions.after = number, record.before, record.after
    key = segment_key(log, last_number + len(records))
    return [
        CreateKey(key, segment.SerializeToString()),
        *(CreateKey(objects_key(key, resource), each.SerializeToString()) for resource, each in objects.items()),
    ]


def size_of(keys: Iterable[CreateKey]) -> int:
    """Return the bytes that keys take in the store."""
    return sum(KEY_BYTES + len(each.key) + len(each.value) for each in keys)
