"""Manifests that were exported from a cluster with `get -o yaml`, by steer or by kubectl."""

from __future__ import annotations

from typing import Any

_JOB_LABELS = ("controller-uid", "batch.kubernetes.io/controller-uid")


def portable(manifest: dict[str, Any]) -> dict[str, Any]:
    """Return a manifest without the fields that tie it to the object that it was exported from."""
    metadata = manifest.get("metadata") or {}
    result = {**manifest, "metadata": _without(metadata, "uid", "resourceVersion")}
    is_job = (manifest.get("apiVersion"), manifest.get("kind")) == ("batch/v1", "Job")
    if is_job and metadata.get("uid") and not (spec := manifest.get("spec") or {}).get("manualSelector"):
        # The apiserver makes the selector of a Job from its uid.
        template = spec.get("template") or {}
        template = {**template, "metadata": _without_job_labels(template.get("metadata") or {})}
        result["metadata"] = _without_job_labels(result["metadata"])
        result["spec"] = {**_without(spec, "selector"), "template": template}
    return result


def portable_object(obj: Any) -> Any:
    """Return `portable` for a message."""
    from steersman.messages import codec

    if not obj.metadata.uid and not obj.metadata.resource_version:
        return obj
    return codec.decode(type(obj), portable(codec.encode_object(obj)))


def _without_job_labels(metadata: dict[str, Any]) -> dict[str, Any]:
    return {**metadata, "labels": _without(metadata.get("labels") or {}, *_JOB_LABELS)}


def _without(mapping: dict[str, Any], *names: str) -> dict[str, Any]:
    return {name: value for name, value in mapping.items() if name not in names}
