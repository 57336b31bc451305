"""Factories for claims, volumes and storage classes."""

from __future__ import annotations

from typing import Any

from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim
from steersman.messages import codec
from steersman.storage.v1 import StorageClass

DRIVER = "disks.example.com"


def claim(name: str, *, storage_class: str | None = None, size: str = "1Gi", **spec: Any) -> PersistentVolumeClaim:
    """Return a claim; further arguments are fields of its spec."""
    if storage_class is not None:
        spec["storageClassName"] = storage_class
    return codec.decode(
        PersistentVolumeClaim,
        {
            "apiVersion": "v1",
            "kind": "PersistentVolumeClaim",
            "metadata": {"name": name, "namespace": "default"},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}, **spec},
        },
    )


def volume(name: str, *, size: str = "1Gi", labels: dict[str, str] | None = None, **spec: Any) -> PersistentVolume:
    """Return a volume on a node's disk; further arguments are fields of its spec."""
    return codec.decode(
        PersistentVolume,
        {
            "apiVersion": "v1",
            "kind": "PersistentVolume",
            "metadata": {"name": name, "labels": labels or {}},
            "spec": {
                "accessModes": ["ReadWriteOnce"],
                "capacity": {"storage": size},
                **({} if "csi" in spec else {"hostPath": {"path": f"/disks/{name}"}}),
                **spec,
            },
        },
    )


def storage_class(name: str, *, is_default: bool = False, delayed: bool = False, **fields: Any) -> StorageClass:
    """Return a class; further arguments are its fields."""
    return codec.decode(
        StorageClass,
        {
            "apiVersion": "storage.k8s.io/v1",
            "kind": "StorageClass",
            "metadata": {
                "name": name,
                "annotations": {"storageclass.kubernetes.io/is-default-class": "true"} if is_default else {},
            },
            "provisioner": DRIVER,
            "volumeBindingMode": "WaitForFirstConsumer" if delayed else "Immediate",
            **fields,
        },
    )
