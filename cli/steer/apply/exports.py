"""Manifests that were exported from a cluster with `get -o yaml`, by steer or by kubectl."""

from __future__ import annotations

from typing import Any


def portable(manifest: dict[str, Any]) -> dict[str, Any]:
    """Return a manifest without the fields that tie it to the object that it was exported from."""
    if not {"uid", "resourceVersion"} & set(manifest["metadata"]):
        return manifest
    from steersman.rules.recreation.fields import Origin, creatable

    return creatable(manifest, Origin.EXPORT)


def portable_object(obj: Any) -> Any:
    """Return `portable` for a message."""
    from steersman.messages import codec

    if not obj.metadata.uid and not obj.metadata.resource_version:
        return obj
    return codec.decode(type(obj), portable(codec.encode_object(obj)))
