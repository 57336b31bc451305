"""Claims and snapshots for tests."""

from __future__ import annotations

from typing import Any

from steersman.client import Api
from steersman.messages import codec
from steersman.snapshot.v1 import VolumeSnapshot, VolumeSnapshotClass

from tests.controllers.persistent_volume.objects import DRIVER


async def phase_of_claim(api: Api, name: str) -> str:
    return (await api.persistentvolumeclaims.get(name)).status.phase


async def is_claim(api: Api, name: str, phase: str) -> bool:
    return await phase_of_claim(api, name) == phase


async def told(api: Api, name: str, reason: str) -> str:
    """Return the message of an event about an object; empty: there is none."""
    events = await api.events.list()
    return next((e.message for e in events if (e.involved_object.name, e.reason) == (name, reason)), "")


FROM_SNAPSHOT = {"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": "monday"}


def snapshot_class(policy: str = "Delete") -> VolumeSnapshotClass:
    made = VolumeSnapshotClass(metadata={"name": "fast"}, driver=DRIVER, deletion_policy=policy)
    made.metadata.annotations["snapshot.storage.kubernetes.io/is-default-class"] = "true"
    return made


def snapshot(**source: str) -> VolumeSnapshot:
    spec: dict[str, Any] = {"source": source or {"persistentVolumeClaimName": "data"}}
    return codec.decode(
        VolumeSnapshot,
        {
            "apiVersion": "snapshot.storage.k8s.io/v1",
            "kind": "VolumeSnapshot",
            "metadata": {"name": "monday", "namespace": "default"},
            "spec": spec,
        },
    )
