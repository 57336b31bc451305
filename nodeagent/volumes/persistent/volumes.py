"""The persistent volumes of pods, whatever provides them."""

from __future__ import annotations

import asyncio
from pathlib import Path

from steersman.client import Api
from steersman.core.v1.pod_pb2 import Pod
from steersman.errors import ApiError
from steersman.storage.v1.csi_driver_pb2 import CSIDriver as CSIDriverObject

from component_base import mounts, nfs
from nodeagent.errors import VolumeError
from nodeagent.paths import NodePaths
from nodeagent.plugins.channel import PluginError
from nodeagent.pod.config.volume_files import source_of
from nodeagent.volumes import host_paths
from nodeagent.volumes.persistent import csi_requests, ownership
from nodeagent.volumes.persistent.csi_volumes import CSIVolumes, User
from nodeagent.volumes.persistent.source import KINDS, PersistentSource, resolve
from nodeagent.volumes.persistent.threads import Threads

SERVER_TIMEOUT_S = 10.0


class PersistentVolumes:
    """Mounts the persistent volumes of all pods of one agent."""

    def __init__(self, api: Api, paths: NodePaths, volumes: CSIVolumes, threads: Threads) -> None:
        self._api = api
        self._paths = paths
        self._csi = volumes
        self._threads = threads
        self._mounted: dict[User, Path] = {}

    async def mount(self, pod: Pod) -> dict[str, Path]:
        """Mount the persistent volumes of a pod; return their paths by name. Idempotent, and cheap when repeated.

        Raises:
            PodConfigError: a claim cannot be used.
            VolumeError: a volume cannot be mounted.
        """
        found: dict[str, Path] = {}
        for volume in pod.spec.volumes:
            if source_of(volume)[0] not in KINDS:
                continue
            user = (pod.metadata.uid, volume.name)
            path = self._mounted.get(user) or await self._csi.find(user)
            if path is None:
                try:
                    path = await self._mount(pod, await resolve(self._api, pod, volume))
                except ApiError as error:
                    raise VolumeError(volume.name, f"the apiserver refused or is away: {error.message}") from error
                except PluginError as error:
                    raise VolumeError(volume.name, f"the CSI driver failed: {error}") from error
                except OSError as error:
                    raise VolumeError(volume.name, str(error)) from error
            found[volume.name] = self._mounted[user] = path
            if path.is_relative_to(self._paths.volume(pod.metadata.uid, "nfs", "")):
                await self._check_server(volume.name, path)
        return found

    async def _mount(self, pod: Pod, source: PersistentSource) -> Path:
        storage = source.spec.persistent_volume_source
        match source.kind:
            case "csi":

                def finish(path: Path, driver: CSIDriverObject) -> None:
                    if csi_requests.is_group_applied(source, driver):
                        _own(pod, source, path)

                return await self._csi.mount(pod, source, finish)
            case "host_path":
                return await self._threads.run(host_paths.prepare, source.volume, storage.host_path, self._paths)
            case "local":
                path = await self._threads.run(_local, source)
                await self._threads.run(_own, pod, source, path)
                return path
            case "nfs":
                target = self._paths.volume(pod.metadata.uid, "nfs", source.volume)
                if not await self._threads.run(mounts.below, target):
                    await self._threads.run(nfs.mount, storage.nfs, target, list(source.spec.mount_options))
                return target
        raise VolumeError(source.volume, f"persistent volumes of kind {source.kind} are not supported by this node")

    async def _check_server(self, volume: str, path: Path) -> None:
        """Check that a server answers. Every later use of the volume would hang, in threads that other pods need."""
        try:
            async with asyncio.timeout(SERVER_TIMEOUT_S):
                await self._threads.run(path.stat)
        except TimeoutError:
            raise VolumeError(volume, "its NFS server does not answer") from None

    async def unmount(self, uid: str) -> None:
        """Unmount the persistent volumes of a pod without running containers. Idempotent.

        Raises:
            VolumeError: a volume cannot be unmounted.
        """
        for user in [each for each in self._mounted if each[0] == uid]:
            del self._mounted[user]
        try:
            # The others are mounted by the agent. Parts of volumes first, because they keep the volumes busy.
            for folder in (self._paths.subpaths(uid), self._paths.volume(uid, "nfs", "")):
                for target in await self._threads.run(mounts.below, folder):
                    await self._threads.run(mounts.unmount, target)
        except OSError as error:
            raise VolumeError("*", str(error)) from error
        await self._csi.unmount(uid)


def _local(source: PersistentSource) -> Path:
    path = Path(source.spec.persistent_volume_source.local.path)
    if source.is_block:
        if not path.is_block_device():
            raise VolumeError(source.volume, f"{path} is not a block device of this node")
    elif not path.is_dir():
        raise VolumeError(source.volume, f"{path} is not a folder of this node")
    return path


def _own(pod: Pod, source: PersistentSource, path: Path) -> None:
    """Give the files of a volume to the pod's fsGroup, if it has one."""
    context = pod.spec.security_context
    if context.HasField("fs_group") and not source.read_only and not source.is_block:
        ownership.apply(path, context.fs_group, context.fs_group_change_policy)
