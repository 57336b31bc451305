"""Volumes of CSI drivers, as node agents and controllers describe them. Drivers depend on Kubernetes' ways."""

from __future__ import annotations

from collections.abc import Iterable
from hashlib import sha256

import csi

from steersman.rules.volumes.persistent_volumes import READ_WRITE_ONCE_POD
from steersman.storage.v1.csi_node_pb2 import CSINode

# On a CSINode: the drivers that run with Kubernetes' sidecars, separated by commas. The controllers do not call them.
WITH_SIDECARS = "steersman.io/drivers-with-sidecars"

_Mode = csi.VolumeCapability.AccessMode
_MODES = {
    "ReadWriteOnce": _Mode.SINGLE_NODE_WRITER,
    READ_WRITE_ONCE_POD: _Mode.SINGLE_NODE_WRITER,
    "ReadOnlyMany": _Mode.MULTI_NODE_READER_ONLY,
    "ReadWriteMany": _Mode.MULTI_NODE_MULTI_WRITER,
}
# For drivers that tell one pod from several pods of a node.
_PRECISE_MODES = {
    **_MODES,
    "ReadWriteOnce": _Mode.SINGLE_NODE_MULTI_WRITER,
    READ_WRITE_ONCE_POD: _Mode.SINGLE_NODE_SINGLE_WRITER,
}


def with_sidecars(csi_node: CSINode) -> set[str]:
    """Return the drivers of a node that run with Kubernetes' sidecars."""
    return set(filter(None, csi_node.metadata.annotations.get(WITH_SIDECARS, "").split(",")))


def attachment_name(driver: str, volume_handle: str, node: str) -> str:
    """Return the name of the VolumeAttachment of a volume and a node."""
    return f"csi-{sha256(f'{volume_handle}{driver}{node}'.encode()).hexdigest()}"


def unique_name(driver: str, volume_handle: str) -> str:
    """Return the name of a volume in `volumesInUse` of a node's status."""
    return f"kubernetes.io/csi/{driver}^{volume_handle}"


def volume_capability(
    access_mode: str, *, is_precise: bool, is_block: bool, fs_type: str, mount_options: Iterable[str]
) -> csi.VolumeCapability:
    """Return how a volume is used.

    Args:
        access_mode: the access mode.
        is_precise: the driver has the capability SINGLE_NODE_MULTI_WRITER.
        is_block: containers get a block device instead of files.
        fs_type: file system; empty: the driver's default.
        mount_options: options of its mount.
    """
    made = csi.VolumeCapability()
    made.access_mode.mode = (_PRECISE_MODES if is_precise else _MODES).get(access_mode, _Mode.SINGLE_NODE_WRITER)
    if is_block:
        made.block.SetInParent()
    else:
        made.mount.fs_type = fs_type
        made.mount.mount_flags.extend(mount_options)
    return made
