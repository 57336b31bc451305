"""Reads the history of an object: versions from the apiserver's watch cache, its recorded changes, and events."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import aclosing
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from google.protobuf.message import Message
from steersman import errors, kinds
from steersman.client import ADDED, BOOKMARK, DELETED, Api
from steersman.custom_resources.kind import CustomKind
from steersman.history.v1.history_pb2 import Change, ListChangesRequest
from steersman.messages import codec
from steersman.rules.owners import controller_of

from steer.describe import owner_tree, timeline
from steer.describe.timeline import TimelineEntry
from steer.undo import history_client
from steer.undo.report import changed_fields

if TYPE_CHECKING:
    from steersman.messages.types import Object
    from steersman.resource import ResourceClient

# A watch from a past revision replays its events at once: end the replay after this much silence, first and later.
BEGIN_S, PAUSE_S = 2.0, 0.5
RECORDED_MAX = 200

Recorded = tuple[Change, Message | None, Message | None]
"""A change, with the object before and after it as far as they are known."""


@dataclass(frozen=True)
class FoundTimeline:
    """The history of an object.

    Attributes:
        entries: its entries, oldest first.
        unseen: what could not be read.
    """

    entries: list[TimelineEntry]
    unseen: list[str]


async def read_timeline(api: Api, kind: kinds.Kind, name: str, namespace: str, *, owned: bool = False) -> FoundTimeline:
    """Return the history of an object, which may have been deleted.

    Args:
        api: the client.
        kind: kind of the object.
        name: its name.
        namespace: its namespace.
        owned: include the objects that it owns.

    Raises:
        NotFound: nothing is known about the object.
    """
    unseen: list[str] = []
    entries = await _of_one(api, kind, name, namespace, "", unseen)
    if owned:
        for each, obj in await _owned(api, kind, name, namespace):
            about = f"{each.singular}/{obj.metadata.name}"
            entries += await _of_one(api, each, obj.metadata.name, namespace, about, unseen)
    return FoundTimeline(timeline.merge_entries(entries), list(dict.fromkeys(unseen)))


async def _of_one(
    api: Api, kind: kinds.Kind, name: str, namespace: str, about: str, unseen: list[str]
) -> list[TimelineEntry]:
    client: ResourceClient[Any] = api.resource(kind)
    gone: errors.NotFound | None = None
    try:
        obj: Any = await client.get(name, namespace=namespace)
    except errors.NotFound as error:
        obj, gone = None, error
    versions = await _versions(client, name, namespace, obj)
    last: Any = obj if obj is not None else versions[-1][1] if versions else None
    recorded = await _recorded(api, kind, name, namespace, last)
    if last is None:
        last = next((before for _, before, _ in reversed(recorded) if before is not None), None)
    if last is None:
        assert gone is not None
        raise gone
    # Ignore an earlier object of the same name.
    versions = [version for version in versions if version[1].metadata.uid == last.metadata.uid]
    entries = timeline.version_entries(versions, about, [change for change, _, _ in recorded])
    if not versions or versions[0][0] != "ADDED":
        since = min((entry.when for entry in entries), default=None)
        earlier = _earlier_entries(recorded, versions, about)
        # The object's own timestamps tell of the same writes, without their users.
        known = {entry.when for entry in earlier}
        derived = [e for e in timeline.object_entries(last, about) if e.when not in known or not e.who]
        entries += earlier + [e for e in derived if since is None or e.when <= since]
    selector = f"involvedObject.name={name},involvedObject.kind={kind.kind}"
    try:
        events = await api.events.list(namespace=last.metadata.namespace, field_selector=selector)
    except errors.Forbidden:
        unseen.append("events: not allowed to list them")
        events = []
    uids = ("", last.metadata.uid, last.metadata.name)
    return entries + timeline.event_entries([e for e in events if e.involved_object.uid in uids], about)


async def _recorded(api: Api, kind: kinds.Kind, name: str, namespace: str, obj: Object | None) -> list[Recorded]:
    """Return the latest changes in the apiserver's history, oldest first; without `obj`, of the latest such object."""
    if obj is not None and controller_of(obj) is not None:
        return []
    request = ListChangesRequest(
        namespace=namespace if kind.namespaced else "", resource=kind.qualified_plural, name=name, limit=RECORDED_MAX
    )
    try:
        found = (await history_client.list_changes(api, request)).changes
        changes = [each for each in reversed(found) if each.uid == (obj.metadata if obj is not None else found[0]).uid]
        versions = await history_client.get_versions(api, (change.number for change in changes))
    except (errors.Unsupported, errors.FailedPrecondition, errors.Forbidden, errors.NotFound, errors.ServerError):
        return []
    definition_uid = kind.definition.metadata.uid if isinstance(kind, CustomKind) else ""

    def decode(change: Change, data: bytes) -> Message | None:
        is_readable = data and (change.definition_uid, change.version) == (definition_uid, kind.version)
        return kind.message.FromString(data) if is_readable else None

    return [
        (each, decode(each, versions[each.number].before), decode(each, versions[each.number].after))
        for each in changes
    ]


def _earlier_entries(
    recorded: Sequence[Recorded], versions: Sequence[tuple[str, Object]], about: str
) -> list[TimelineEntry]:
    """Return the entries for the recorded changes that the versions of the watch cache do not show."""
    # The first version has nothing to be compared with.
    shown = {obj.metadata.resource_version for index, (type, obj) in enumerate(versions) if index or type == "DELETED"}
    entries = []
    for change, before, after in recorded:
        if str(change.revision) not in shown:
            fields = []
            if before is not None and after is not None:
                fields = changed_fields(change.resource, codec.encode(before), codec.encode(after))
            entries.append(timeline.recorded_entry(change, fields, about))
    return entries


async def _versions(client: ResourceClient[Any], name: str, namespace: str, obj: Object) -> list[tuple[str, Any]]:
    """Return the versions in the apiserver's watch cache, oldest first; none if watching is not allowed."""
    since = "1"
    # The creation of the namespace and the size of the cache each limit the past.
    for _ in range(3):
        try:
            return await _versions_since(client, name, namespace, obj, since)
        except errors.Expired as error:
            since = error.facts.get("oldest", "")
            if not since:
                break
            if obj is not None and int(obj.metadata.resource_version) <= int(since):
                break
        except errors.Forbidden:
            break
    return []


async def _versions_since(
    client: ResourceClient[Any], name: str, namespace: str, obj: Object, since: str
) -> list[tuple[str, Any]]:
    names = {ADDED: "ADDED", DELETED: "DELETED"}
    versions: list[tuple[str, Any]] = []
    watch = client.watch(namespace=namespace if client.kind.namespaced else "", name=name, resource_version=since)
    async with aclosing(watch) as events:
        patience_s = BEGIN_S
        while True:
            try:
                async with asyncio.timeout(patience_s):
                    event = await anext(events)
            except TimeoutError:
                break
            if event.type == BOOKMARK:
                break
            versions.append((names.get(event.type, "MODIFIED"), event.object))
            if obj is not None and event.resource_version == obj.metadata.resource_version:
                break
            patience_s = PAUSE_S
    return versions


async def _owned(api: Api, kind: kinds.Kind, name: str, namespace: str) -> Sequence[tuple[Any, Any]]:
    """Return all objects that an object owns, directly or indirectly."""
    try:
        obj = await api.resource(kind).get(name, namespace=namespace)
    except errors.NotFound:
        return []
    usual = ("Pod", "ReplicaSet", "Job", "EndpointSlice", "PersistentVolumeClaim", "ControllerRevision")
    objects: list[Any] = []
    for each in kinds.every():
        if each.kind in usual:
            objects += await api.resource(each).list(namespace=obj.metadata.namespace)
    found: list[tuple[Any, Any]] = []

    def walk(branch: owner_tree.TreeNode) -> None:
        for child in branch.owned:
            if not child.note:
                found.append((child.kind, child.obj))
                walk(child)

    walk(owner_tree.build_tree(obj, objects))
    return found
