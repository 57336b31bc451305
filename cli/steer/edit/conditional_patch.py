"""Patches that are computed from an object and applied only to that version of it."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from steersman.client import Api
from steersman.meta.v1.requests_pb2 import MERGE_PATCH

from steer.edit.merge_patch import apply_patch
from steer.selection.resources import Target

if TYPE_CHECKING:
    from google.protobuf.message import Message
    from steersman.messages.types import Object

ATTEMPTS = 10

# Returns the merge patch for an object; empty if nothing has to change.
Decide = Callable[[Any], dict[str, Any]]


async def patch_if_unchanged(
    api: Api,
    target: Target,
    decide: Decide,
    *,
    manager: str,
    dry_run: str,
    version: str = "",
    declarative: bool = False,
) -> tuple[Any, bool]:
    """Patch an object as `decide` returns; retry with the new version if the object changed meanwhile.

    Args:
        api: the client.
        target: the object.
        decide: returns the patch for the current object; its exceptions propagate.
        manager: the field manager.
        dry_run: "none", "client" or "server".
        version: patch only this resourceVersion; empty: any.
        declarative: record the changes as applied by the manager, so that its next apply can remove them.

    Returns:
        The resulting object, and whether it changed.

    Raises:
        Conflict: the object is at another version, or changed during every attempt.
    """
    from steersman import errors

    client = api.resource(target.kind)
    obj = await target.read(api)
    for attempt in range(ATTEMPTS):
        patch = decide(obj)
        if not patch:
            return obj, False
        if dry_run == "client":
            return apply_locally(obj, patch), True
        patch = {**patch, "metadata": {**patch.get("metadata", {}), "resourceVersion": version or _version(obj)}}
        try:
            written = await client.patch(
                target.name,
                json.dumps(patch).encode(),
                namespace=target.namespace,
                type=MERGE_PATCH,
                field_manager=manager,
                dry_run=dry_run == "server",
                declarative=declarative,
            )
            return written, True
        except errors.Conflict:
            if version or attempt == ATTEMPTS - 1:
                raise
            obj = await target.fetch(api)
    raise AssertionError("unreachable")


def _version(obj: Object) -> str:
    return str(obj.metadata.resource_version)


def apply_locally(obj: Message, patch: dict[str, Any]) -> Any:
    """Apply a merge patch without the server's defaulting and validation."""
    from steersman.messages import codec

    return codec.decode(type(obj), apply_patch(codec.encode(obj), patch))
