"""The volumes of pods, and volume plans."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from steersman.core.v1 import Pod, VolumeSource
from steersman.rules.volumes.persistent_volumes import (
    MIGRATED,
    ClaimKey,
    Device,
    StorageClass,
    Volume,
    VolumeClaim,
    migrated_device,
)

_DRIVER_OF_PLUGIN = {plugin: driver for _, plugin, driver, _ in MIGRATED}


class Disk(NamedTuple):
    """A disk in the pod's own spec that several pods on a node may not use freely.

    Attributes:
        identity: kind and id of the disk.
        read_only: whether the pod mounts it read-only.
        shareable: whether several pods may mount it as long as all do so read-only.
    """

    identity: tuple[str, ...]
    read_only: bool
    shareable: bool


class ClaimUse(NamedTuple):
    """A claim that a pod uses.

    Attributes:
        name: the claim's name.
        owner: uid of the pod that must own an ephemeral volume's claim, or empty.
    """

    name: str
    owner: str


@dataclass(frozen=True)
class PodVolumes:
    """The volumes of a pod that restrict the choice of nodes.

    Attributes:
        claims: claims, without duplicates.
        disks: disks in the pod's spec.
        devices: volumes in the pod's spec that count towards a CSI driver's limit.
    """

    claims: tuple[ClaimUse, ...]
    disks: tuple[Disk, ...]
    devices: tuple[Device, ...]


@dataclass(frozen=True)
class VolumePlan:
    """Volume bindings that must be complete before a pod is bound to a node.

    Attributes:
        node: name of the node.
        bindings: claims and the existing volumes to bind them to.
        provisions: claims for which volumes must be provisioned.
    """

    node: str
    bindings: tuple[tuple[VolumeClaim, Volume], ...]
    provisions: tuple[VolumeClaim, ...]


def volumes_of(pod: Pod) -> PodVolumes | None:
    """Return a pod's volumes that restrict the choice of nodes, or None."""
    claims: dict[ClaimUse, None] = {}
    disks: list[Disk] = []
    devices: list[Device] = []
    for volume in pod.spec.volumes:
        source = volume.volume_source
        if source.HasField("persistent_volume_claim"):
            claims[ClaimUse(source.persistent_volume_claim.claim_name, "")] = None
        elif source.HasField("ephemeral"):
            claims[ClaimUse(f"{pod.metadata.name}-{volume.name}", pod.metadata.uid)] = None
        else:
            disks += _disks_of(source)
            device = migrated_device(source)
            if device is not None:
                devices.append(device)
    if not (claims or disks or devices):
        return None
    return PodVolumes(tuple(claims), tuple(disks), tuple(devices))


def _disks_of(source: VolumeSource) -> Iterator[Disk]:
    if source.HasField("gce_persistent_disk"):
        disk = source.gce_persistent_disk
        yield Disk(("gce", disk.pd_name), disk.read_only, shareable=True)
    elif source.HasField("aws_elastic_block_store"):
        yield Disk(("ebs", source.aws_elastic_block_store.volume_id), False, shareable=False)
    elif source.HasField("iscsi"):
        yield Disk(("iscsi", source.iscsi.iqn), source.iscsi.read_only, shareable=True)
    elif source.HasField("rbd"):
        # Two pods use the same image if they have any monitor in common, so each monitor is an identity.
        for monitor in dict.fromkeys(source.rbd.monitors):
            yield Disk(("rbd", monitor, source.rbd.pool, source.rbd.image), source.rbd.read_only, shareable=True)


def device_of_class(made: StorageClass, key: ClaimKey) -> Device | None:
    """Return how a driver will count the volume that is yet to be provisioned for a claim."""
    if not made.provisions:
        return None
    driver = _DRIVER_OF_PLUGIN.get(made.provisioner)
    handle = "/".join(("unprovisioned", *key))
    return Device(driver, made.provisioner, handle) if driver else Device(made.provisioner, "", handle)
