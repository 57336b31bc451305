"""The service csi.v1.Node: mounts volumes on this node, or shows them as block devices."""

from __future__ import annotations

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import csi
from steersman.errors import FailedPrecondition, Invalid, NotFound
from steersman.rules.volumes.local_volumes import TOPOLOGY, is_temporary_id

from addons.local_volumes import file_systems, loop_devices, requests, temporary
from addons.local_volumes.file_systems import BLOCK
from addons.local_volumes.loop_devices import LoopDevice
from addons.local_volumes.pool import BLOCK_DEVICES, Pool
from addons.local_volumes.records import Record
from component_base import mounts

_RPC = csi.NodeServiceCapability.RPC
_CAPABILITIES = (
    _RPC.STAGE_UNSTAGE_VOLUME,
    _RPC.GET_VOLUME_STATS,
    _RPC.EXPAND_VOLUME,
    _RPC.SINGLE_NODE_MULTI_WRITER,
)
_SINGLE_WRITER = csi.VolumeCapability.AccessMode.SINGLE_NODE_SINGLE_WRITER
_READER = csi.VolumeCapability.AccessMode.SINGLE_NODE_READER_ONLY
VOLUMES_MAX = 256


class Node:
    """The service over one pool. Methods run in threads."""

    def __init__(self, pool: Pool, node_name: str) -> None:
        """Serve a pool on a node."""
        self._pool = pool
        self._node = node_name

    def node_get_info(self, _request: csi.NodeGetInfoRequest) -> csi.NodeGetInfoResponse:
        """Describe the node."""
        return csi.NodeGetInfoResponse(
            node_id=self._node,
            max_volumes_per_node=VOLUMES_MAX,
            accessible_topology=csi.Topology(segments={TOPOLOGY: self._node}),
        )

    def node_get_capabilities(self, _request: csi.NodeGetCapabilitiesRequest) -> csi.NodeGetCapabilitiesResponse:
        """Return the optional calls that this service has."""
        return csi.NodeGetCapabilitiesResponse(
            capabilities=[csi.NodeServiceCapability(rpc=_RPC(type=each)) for each in _CAPABILITIES]
        )

    @contextmanager
    def _volume(self, identifier: str) -> Iterator[tuple[Record, Path]]:
        """Yield a volume and its image, with no other call for it."""
        with self._pool.volume_locks[requests.known(self._pool.volumes, identifier, "volume").id]:
            record = requests.known(self._pool.volumes, identifier, "volume")
            yield record, self._pool.volumes.image(record.id)

    def node_stage_volume(self, request: csi.NodeStageVolumeRequest) -> csi.NodeStageVolumeResponse:
        """Mount a volume at the staging path, or attach its block device."""
        staging = requests.path(request.staging_target_path, "staging_target_path")
        with self._volume(request.volume_id) as (record, image):
            requests.check_kind(record, request.volume_capability)
            self._pool.check_unsealed(record.id)
            name = loop_devices.tag(self._pool.owner, record.id)
            is_block = record.kind == BLOCK
            if is_block:
                (self._pool.root / BLOCK_DEVICES).touch()
            is_copy = is_temporary_id(record.id)
            if is_copy:
                temporary.check_intact(image, self._node)
            with loop_devices.attached(image, name, is_kept=is_block, is_read_only=is_copy) as device:
                if is_copy:
                    self._stage_copy(record, image, device, staging)
                    return csi.NodeStageVolumeResponse()
                # An image may have grown while its device was attached.
                loop_devices.resize(device)
                if not is_block and not _has(staging, device):
                    self._mount(record, device, staging, list(request.volume_capability.mount.mount_flags))
        return csi.NodeStageVolumeResponse()

    def _stage_copy(self, record: Record, image: Path, device: LoopDevice, staging: Path) -> None:
        # After an eviction since the first check, the device may be empty.
        temporary.check_intact(image, self._node)
        if record.kind != BLOCK and not _has(staging, device):
            staging.mkdir(mode=0o750, parents=True, exist_ok=True)
            file_systems.mount(record.kind, device, staging, ["ro"])

    def _mount(self, record: Record, device: LoopDevice, staging: Path, options: list[str]) -> None:
        staging.mkdir(mode=0o750, parents=True, exist_ok=True)
        has_to_grow = record.bytes > record.file_system_bytes
        if has_to_grow and not mounts.of_device(device.number):
            file_systems.grow_unmounted(record.kind, device)
        try:
            file_systems.mount(record.kind, device, staging, options)
        except OSError as error:
            if error.errno == errno.EINVAL and options:
                raise Invalid(f"cannot mount {record.kind} with the options {','.join(options)}") from error
            raise
        if has_to_grow:
            with suppress(PermissionError):
                file_systems.grow_mounted(record.kind, device, staging)
                self._pool.volumes.update(record.id, file_system_bytes=record.bytes)

    def node_unstage_volume(self, request: csi.NodeUnstageVolumeRequest) -> csi.NodeUnstageVolumeResponse:
        """End the mount at the staging path, and detach the device."""
        staging = requests.path(request.staging_target_path, "staging_target_path")
        with self._volume(request.volume_id) as (record, image):
            if record.kind != BLOCK:
                # A mount namespace that copied ours keeps the file system mounted, with its unwritten data.
                with suppress(OSError):
                    loop_devices.flush(image)
                _unmount(staging)
            elif (device := loop_devices.find(image)) is not None:
                if _published(device):
                    raise FailedPrecondition(f"volume {record.id} is still published")
                loop_devices.detach(image)
        return csi.NodeUnstageVolumeResponse()

    def node_publish_volume(self, request: csi.NodePublishVolumeRequest) -> csi.NodePublishVolumeResponse:
        """Make a staged volume visible at the target path."""
        target = requests.path(request.target_path, "target_path")
        staging = requests.path(request.staging_target_path, "staging_target_path")
        mode = request.volume_capability.access_mode.mode
        with self._volume(request.volume_id) as (record, image):
            requests.check_kind(record, request.volume_capability)
            device = loop_devices.find(image)
            if device is None or (record.kind != BLOCK and not _has(staging, device)):
                raise FailedPrecondition(f"volume {record.id} is not staged at {staging}")
            if _has(target, device):
                return csi.NodePublishVolumeResponse()
            others = [each for each in _published(device) if each != staging]
            if mode == _SINGLE_WRITER and others:
                raise FailedPrecondition(f"volume {record.id} has a single writer, and is published at {others[0]}")
            target.parent.mkdir(mode=0o750, parents=True, exist_ok=True)
            source = staging
            if record.kind == BLOCK:
                target.touch(mode=0o600)
                source = device.path
            else:
                target.mkdir(mode=0o750, exist_ok=True)
            mounts.bind(str(source), target, read_only=request.readonly or mode == _READER)
        return csi.NodePublishVolumeResponse()

    def node_unpublish_volume(self, request: csi.NodeUnpublishVolumeRequest) -> csi.NodeUnpublishVolumeResponse:
        """End the mount at the target path, and remove that path."""
        target = requests.path(request.target_path, "target_path")
        with self._volume(request.volume_id):
            _unmount(target)
            # Never with its content: if anything is there, it is not ours.
            with suppress(FileNotFoundError):
                if target.is_dir():
                    target.rmdir()
                elif target.stat().st_size == 0:
                    target.unlink()
        return csi.NodeUnpublishVolumeResponse()

    def node_expand_volume(self, request: csi.NodeExpandVolumeRequest) -> csi.NodeExpandVolumeResponse:
        """Make the device and the mounted file system as large as the image."""
        requests.path(request.volume_path, "volume_path")
        with self._volume(request.volume_id) as (record, image):
            temporary.check_permanent(record)
            device = loop_devices.find(image)
            if device is None:
                raise FailedPrecondition(f"volume {record.id} is not staged")
            loop_devices.resize(device)
            if record.kind != BLOCK and record.bytes > record.file_system_bytes:
                try:
                    file_systems.grow_mounted(record.kind, device, mounts.of_device(device.number)[0])
                except PermissionError as error:
                    raise FailedPrecondition(
                        f"this machine lets {record.kind} grow only while it is not mounted: restart the pods that "
                        f"use the volume ({error.strerror})"
                    ) from error
                self._pool.volumes.update(record.id, file_system_bytes=record.bytes)
        return csi.NodeExpandVolumeResponse(capacity_bytes=record.bytes)

    def node_get_volume_stats(self, request: csi.NodeGetVolumeStatsRequest) -> csi.NodeGetVolumeStatsResponse:
        """Return the used and free bytes and inodes."""
        path = requests.path(request.volume_path, "volume_path")
        record = requests.known(self._pool.volumes, request.volume_id, "volume")
        device = loop_devices.find(self._pool.volumes.image(record.id))
        if device is None or not _has(path, device):
            raise NotFound(f"volume {record.id} is not at {path}")
        if record.kind == BLOCK:
            return csi.NodeGetVolumeStatsResponse(
                usage=[csi.VolumeUsage(unit=csi.VolumeUsage.BYTES, total=record.bytes)]
            )
        found = os.statvfs(path)
        return csi.NodeGetVolumeStatsResponse(
            usage=[
                csi.VolumeUsage(
                    unit=csi.VolumeUsage.BYTES,
                    total=found.f_blocks * found.f_frsize,
                    available=found.f_bavail * found.f_frsize,
                    used=(found.f_blocks - found.f_bfree) * found.f_frsize,
                ),
                csi.VolumeUsage(
                    unit=csi.VolumeUsage.INODES,
                    total=found.f_files,
                    available=found.f_favail,
                    used=found.f_files - found.f_ffree,
                ),
            ]
        )


def _has(path: Path, device: LoopDevice) -> bool:
    """Return whether a path shows a volume: its file system, or its block device."""
    try:
        found = path.stat()
    except FileNotFoundError:
        return False
    return device.number in (found.st_dev, found.st_rdev)


def _published(device: LoopDevice) -> list[Path]:
    """Return where a device or its file system is mounted."""
    return [*mounts.of_device(device.number), *mounts.of_file(device.path)]


def _is_mount(path: Path) -> bool:
    try:
        return mounts.is_mount(path)
    except OSError:
        # XFS shuts down after an I/O error, and then fails even stat.
        return bool(mounts.below(path))


def _unmount(path: Path) -> None:
    """Unmount everything at a path. A busy mount stays, because its file system would live on."""
    while _is_mount(path):
        try:
            mounts.unmount(path, lazy=False)
        except OSError as error:
            if error.errno == errno.EBUSY:
                raise FailedPrecondition(f"{path} is in use by a process") from error
            raise
