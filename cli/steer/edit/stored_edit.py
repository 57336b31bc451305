"""Stores an edit of an object, and keeps what others have changed meanwhile."""

from __future__ import annotations

import json
from typing import Any

from steersman import errors
from steersman.client import Api
from steersman.meta.v1.requests_pb2 import MERGE_PATCH, STRICT

from steer.edit import merge_patch
from steer.output import printers
from steer.selection.resources import Target

ATTEMPTS = 10


class OverlappingEditError(Exception):
    """Another writer has changed the same fields meanwhile; the message lists them."""


async def store_edit(
    api: Api,
    target: Target,
    patch: dict[str, Any],
    original: dict[str, Any],
    *,
    manager: str,
    subresource: str = "",
    dry_run: bool = False,
) -> Any:
    """Store a merge patch that was made for an earlier version, and return the object.

    Args:
        api: the client.
        target: the object.
        patch: the changes.
        original: the version that they were made for, as plain data.
        manager: field manager of the changes.
        subresource: subresource that is changed.
        dry_run: only try it.

    Raises:
        OverlappingEditError: another writer has changed the same fields.
        ApiError: the changes are rejected.
    """
    patch = {**patch, "metadata": {k: v for k, v in patch.get("metadata", {}).items() if k != "resourceVersion"}}
    version = original.get("metadata", {}).get("resourceVersion", "")
    client = api.resource(target.kind)
    for attempt in range(ATTEMPTS):
        body = {**patch, "metadata": {**patch["metadata"], "resourceVersion": version}}
        try:
            return await client.patch(
                target.name,
                json.dumps(body).encode(),
                namespace=target.namespace,
                type=MERGE_PATCH,
                subresource=subresource,
                field_manager=manager,
                field_validation=STRICT,
                dry_run=dry_run,
            )
        except errors.Conflict:
            if attempt == ATTEMPTS - 1:
                raise
        current = await target.fetch(api)
        both = merge_patch.find_conflicts(patch, original, printers.to_data(current))
        if both:
            raise OverlappingEditError(", ".join(".".join(path) for path in both))
        version = current.metadata.resource_version
    raise AssertionError("unreachable")
