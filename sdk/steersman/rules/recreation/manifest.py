"""Kinds, names and pod templates of objects as plain data."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import Any

from steersman import kinds

Manifest = dict[str, Any]

CLAIM = "PersistentVolumeClaim"
DEFINITION = "CustomResourceDefinition.apiextensions.k8s.io"
STATEFUL_SET = "StatefulSet.apps"
STORAGE_CLASS = "StorageClass.storage.k8s.io"
WORKLOADS = (
    "Pod",
    "ReplicationController",
    "ReplicaSet.apps",
    STATEFUL_SET,
    "Deployment.apps",
    "DaemonSet.apps",
    "Job.batch",
    "CronJob.batch",
)


def group_kind(manifest: Manifest) -> str:
    """Return the kind of a manifest or an owner reference with its group: "Deployment.apps", "Pod"."""
    group = manifest["apiVersion"].rpartition("/")[0]
    return f"{manifest['kind']}.{group}" if group else str(manifest["kind"])


@cache
def _built_in() -> frozenset[str]:
    return frozenset(f"{kind.kind}.{kind.group}".rstrip(".") for kind in kinds.built_in())


def is_custom(manifest: Manifest) -> bool:
    """Return whether an object is a custom resource."""
    return group_kind(manifest) not in _built_in()


def place_of(manifest: Manifest) -> tuple[str, str]:
    """Return the namespace and the name of an object."""
    return manifest["metadata"].get("namespace", ""), manifest["metadata"]["name"]


def title_of(manifest: Manifest) -> str:
    """Return the name of an object for messages: "Secret shop/login"."""
    return f"{manifest['kind']} {'/'.join(filter(None, place_of(manifest)))}"


def annotations_of(manifest: Manifest) -> dict[str, str]:
    """Return the annotations of an object."""
    return manifest["metadata"].get("annotations") or {}


def owners_of(manifest: Manifest) -> list[Manifest]:
    """Return the owner references of an object."""
    return manifest["metadata"].get("ownerReferences") or []


def is_controlled(manifest: Manifest) -> bool:
    """Return whether a controller owns an object."""
    return any(each.get("controller") for each in owners_of(manifest))


def has_finished(manifest: Manifest) -> bool:
    """Return whether an object is a Job or a pod that has ended, and would run again if it were created."""
    match group_kind(manifest):
        case "Job.batch":
            conditions = manifest.get("status", {}).get("conditions", ())
            return any(each["type"] in ("Complete", "Failed") and each["status"] == "True" for each in conditions)
        case "Pod":
            return manifest.get("status", {}).get("phase") in ("Succeeded", "Failed")
    return False


def pod_template(manifest: Manifest) -> Manifest:
    """Return a pod itself, or the template of a workload; empty for other kinds."""
    kind = group_kind(manifest)
    if kind not in WORKLOADS:
        return {}
    holder = manifest["spec"]["jobTemplate"] if kind == "CronJob.batch" else manifest
    return manifest if kind == "Pod" else holder["spec"].get("template") or {}


def string_fields(data: object) -> Iterator[tuple[str, str]]:
    """Yield the names and values of the fields with a string, at any depth."""
    if isinstance(data, list):
        for each in data:
            yield from string_fields(each)
    elif isinstance(data, dict):
        for key, value in data.items():
            yield from [(key, value)] if isinstance(value, str) else string_fields(value)
