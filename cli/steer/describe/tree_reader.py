"""Reads an object with its owners and the objects that it owns."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import Any

from steersman import errors, kinds
from steersman.client import Api

from steer.describe import owner_tree
from steer.describe.owner_tree import TreeNode

# Kinds searched by default: those that commonly own objects or are owned.
_USUAL = frozenset(
    {
        "Pod",
        "Deployment",
        "ReplicaSet",
        "StatefulSet",
        "DaemonSet",
        "ReplicationController",
        "Job",
        "CronJob",
        "ControllerRevision",
        "EndpointSlice",
        "Service",
        "PersistentVolumeClaim",
    }
)


@dataclass(frozen=True)
class FoundTree:
    """An object in its tree.

    Attributes:
        obj: the object.
        root: its topmost owner, or itself, with all owned objects.
        unseen: what could not be read.
    """

    obj: Any
    root: TreeNode
    unseen: list[str]


async def read_tree(
    api: Api, kind: kinds.Kind, name: str, namespace: str, *, every: bool = False, down: bool = False
) -> FoundTree:
    """Return an object in its tree.

    Args:
        api: the client.
        kind: kind of the object.
        name: its name.
        namespace: its namespace.
        every: search the objects of all kinds, not only those that commonly own objects or are owned.
        down: begin with the object instead of its topmost owner.

    Raises:
        NotFound: the object does not exist.
    """
    obj = await api.resource(kind).get(name, namespace=namespace)
    where = str(obj.metadata.namespace)
    looked = [each for each in kinds.every() if each.kind != "Event" and (every or each.kind in _USUAL or each == kind)]
    unseen: list[str] = []
    found = await asyncio.gather(*(_list(api, each, where, unseen) for each in looked))
    objects = [each for group in found for each in group]
    by_uid = {each.metadata.uid: each for each in objects}
    above = [] if down else owner_tree.owners_of(obj, by_uid)
    root = above[0] if above else obj
    if any(reference.uid not in by_uid for reference in root.metadata.owner_references):
        unseen.append("some of its owners")
    return FoundTree(obj, owner_tree.build_tree(root, objects), unseen)


async def _list(api: Api, kind: kinds.Kind, namespace: str, unseen: list[str]) -> list[Any]:
    try:
        return await api.resource(kind).list(namespace=namespace if kind.namespaced else "")
    except errors.Forbidden:
        unseen.append(f"{kind.plural}: not allowed to list them")
        return []
    except errors.Unsupported:
        # The cluster's release lacks this kind.
        return []
