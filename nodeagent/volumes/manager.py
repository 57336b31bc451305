"""Sets up, updates and removes the volumes of pods on the node."""

from __future__ import annotations

import os
import threading
from collections.abc import Mapping, Sequence
from datetime import datetime
from pathlib import Path

import cri
from steersman._base import file_tree
from steersman._base.log import get_logger
from steersman._base.mount_table import StillMounted
from steersman.core.v1.container_pb2 import Container, VolumeMount
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.volume_pb2 import EmptyDirVolumeSource, Volume

from component_base import mounts
from nodeagent.container_files import read_head
from nodeagent.errors import VolumeError
from nodeagent.paths import NodePaths
from nodeagent.pod import quantity
from nodeagent.pod.config import env
from nodeagent.pod.config.container_config import TERMINATION_MESSAGE_PATH
from nodeagent.pod.config.errors import PodConfigError
from nodeagent.pod.config.volume_files import VolumeSources, files_of, is_projection, source_of
from nodeagent.volumes import atomic_writer, host_paths, image_volumes, subpaths

log = get_logger(__name__)

_SETGID = 0o2000
_TMPFS_MODE = 0o1777
_PROPAGATIONS = {
    "": cri.PROPAGATION_PRIVATE,
    "None": cri.PROPAGATION_PRIVATE,
    "HostToContainer": cri.PROPAGATION_HOST_TO_CONTAINER,
    "Bidirectional": cri.PROPAGATION_BIDIRECTIONAL,
}


class VolumeManager:
    """Volumes of all pods of one agent. Methods block on the disk: call them in a thread."""

    def __init__(self, folders: NodePaths) -> None:
        self._folders = folders
        # Two containers of a pod may start concurrently in two threads, and each prepares the pod's volumes.
        self._locks: dict[str, threading.Lock] = {}

    def _alone(self, uid: str) -> threading.Lock:
        """Return the lock that serializes the work on a pod's volumes."""
        return self._locks.setdefault(uid, threading.Lock())

    def prepare(
        self, pod: Pod, sources: VolumeSources, now: datetime, persistent: Mapping[str, Path]
    ) -> dict[str, Path]:
        """Set up all volumes; return their paths by name. Idempotent; updates projected files.

        Args:
            pod: the pod.
            sources: objects that volumes refer to.
            now: the time.
            persistent: paths of the persistent volumes, which are mounted already, by name.

        Raises:
            PodConfigError: a volume refers to a missing object.
            VolumeError: a volume cannot be set up.
        """
        folder = self._folders.pod(pod.metadata.uid)
        with self._alone(pod.metadata.uid):
            folder.mkdir(mode=0o750, parents=True, exist_ok=True)
            return {
                volume.name: persistent.get(volume.name) or self._prepare(pod, volume, sources, now)
                for volume in pod.spec.volumes
            }

    def refresh(self, pod: Pod, sources: VolumeSources, now: datetime) -> bool:
        """Update projected volumes; return whether any changed. Files of deleted objects keep their last content.

        Raises:
            VolumeError: the files cannot be written.
        """
        with self._alone(pod.metadata.uid):
            return self._refresh(pod, sources, now)

    def _refresh(self, pod: Pod, sources: VolumeSources, now: datetime) -> bool:
        changed = False
        for volume in pod.spec.volumes:
            kind, _ = source_of(volume)
            if not is_projection(kind):
                continue
            path = self._folders.volume(pod.metadata.uid, kind, volume.name)
            if not path.is_dir():
                continue
            try:
                files = files_of(pod, volume, sources)
            except PodConfigError:
                continue
            try:
                changed = atomic_writer.write(path, files, now, group=_group(pod)) or changed
            except OSError as error:
                raise VolumeError(volume.name, str(error)) from error
        return changed

    def _prepare(self, pod: Pod, volume: Volume, sources: VolumeSources, now: datetime) -> Path:
        kind, source = source_of(volume)
        path = self._folders.volume(pod.metadata.uid, kind, volume.name)
        try:
            if kind == "host_path":
                return host_paths.prepare(volume.name, source.host_path, self._folders)
            if kind == "empty_dir":
                return _empty_dir(volume.name, path, source.empty_dir, _group(pod))
            if is_projection(kind):
                files = files_of(pod, volume, sources)
                _folder(path)
                if kind in ("secret", "projected") and not mounts.is_mount(path):
                    # Keep secrets in memory instead of on the disk.
                    mounts.mount_tmpfs(path)
                    path.chmod(_TMPFS_MODE)
                atomic_writer.write(path, files, now, group=_group(pod))
                return path
        except (OSError, quantity.QuantityError) as error:
            raise VolumeError(volume.name, str(error)) from error
        raise VolumeError(volume.name, f"volumes of kind {kind} are not supported by this node")

    def mounts_of(
        self,
        pod: Pod,
        container: Container,
        attempt: int,
        volumes: Mapping[str, Path],
        environment: Mapping[str, str],
    ) -> list[cri.Mount]:
        """Return the container's mounts: its volumes, /etc/hosts and the file for its termination message.

        Raises:
            PodConfigError: a mounted volume does not exist or is a block device, or a subPathExpr has no value.
            VolumeError: a subPath cannot be used.
        """
        uid = pod.metadata.uid
        result: list[cri.Mount] = []
        readonly = {each.name for each in pod.spec.volumes if _is_read_only(each)}
        for index, mount in enumerate(container.volume_mounts):
            if mount.name not in volumes:
                raise PodConfigError(f"container {container.name!r} mounts volume {mount.name!r}, which is not there")
            host_path = volumes[mount.name]
            if host_path.is_block_device():
                raise PodConfigError(f"volume {mount.name!r} is a block device: use volumeDevices, not volumeMounts")
            part = mount.sub_path or env.expand_path(mount.sub_path_expr, environment)
            if part:
                target = self._folders.subpath(uid, mount.name, container.name, index)
                try:
                    host_path = subpaths.bind(host_path, part, target)
                except (OSError, ValueError) as error:
                    raise VolumeError(mount.name, f"subPath {part!r}: {error}") from error
            result.append(
                cri.Mount(
                    container_path=_absolute(mount),
                    host_path=str(host_path),
                    readonly=mount.read_only or mount.name in readonly or _is_mounted_read_only(host_path),
                    propagation=_PROPAGATIONS.get(mount.mount_propagation, cri.PROPAGATION_PRIVATE),
                )
            )
        result += self._aliases(result)
        mounted = {each.container_path for each in result}
        hosts = self._folders.hosts(uid)
        if "/etc/hosts" not in mounted and hosts.exists():
            result.append(cri.Mount(container_path="/etc/hosts", host_path=str(hosts)))
        path = container.termination_message_path or TERMINATION_MESSAGE_PATH
        if path not in mounted:
            message = self._folders.termination_message(uid, container.name, attempt)
            message.parent.mkdir(mode=0o750, parents=True, exist_ok=True)
            message.unlink(missing_ok=True)
            message.touch()
            message.chmod(0o666)
            result.append(cri.Mount(container_path=path, host_path=str(message)))
        return result

    def _aliases(self, given: Sequence[cri.Mount]) -> list[cri.Mount]:
        """Mount the kubelet's directories at the agent's paths too, which are the ones in calls of CSI drivers."""
        taken = {each.container_path for each in given}
        return [
            cri.Mount(
                container_path=each.host_path,
                host_path=each.host_path,
                readonly=each.readonly,
                propagation=each.propagation,
            )
            for each in given
            if each.host_path not in taken
            and str(self._folders.from_kubelet(Path(each.container_path))) == each.host_path
        ]

    @staticmethod
    def devices_of(pod: Pod, container: Container, volumes: Mapping[str, Path]) -> list[cri.Device]:
        """Return the volumes that the container has as block devices.

        Raises:
            PodConfigError: a volume does not exist, or has a file system.
        """
        devices = []
        readonly = {each.name for each in pod.spec.volumes if _is_read_only(each)}
        for each in container.volume_devices:
            if each.name not in volumes or not volumes[each.name].is_block_device():
                raise PodConfigError(
                    f"container {container.name!r} wants volume {each.name!r} as a device, but it is no block device: "
                    "its claim needs volumeMode Block"
                )
            path = str(volumes[each.name])
            permissions = "r" if each.name in readonly else "mrw"
            devices.append(cri.Device(container_path=each.device_path, host_path=path, permissions=permissions))
        return devices

    def write_hosts(self, uid: str, text: str) -> None:
        """Write the pod's /etc/hosts in place, since containers have mounted this inode."""
        path = self._folders.hosts(uid)
        path.parent.mkdir(mode=0o750, parents=True, exist_ok=True)
        wanted = text.encode()
        # Containers may have written anything to it.
        if not path.exists() or read_head(path, len(wanted) + 1) != wanted:
            path.write_bytes(wanted)
            path.chmod(0o644)

    def remove(self, uid: str) -> None:
        """Remove the pod's directory, but not its logs. Idempotent.

        Raises:
            VolumeError: a mount cannot be removed; no file below it is deleted.
        """
        try:
            file_tree.remove(self._folders.pod(uid))
        except StillMounted as error:
            raise VolumeError("*", str(error)) from error
        except OSError as error:
            # An immutable file must not keep its pod terminating. Housekeeping finds the directory, and retries.
            log.warning("cannot delete files of removed pod", uid=uid, error=str(error))
        self._locks.pop(uid, None)

    def known(self) -> list[str]:
        """Return the uids of pods with a directory."""
        return [each.name for each in self._folders.pods.iterdir()] if self._folders.pods.is_dir() else []


def _is_read_only(volume: Volume) -> bool:
    kind, source = source_of(volume)
    # Pods cannot change files that the agent writes, as in Kubernetes.
    return is_projection(kind) or kind == image_volumes.KIND or source.persistent_volume_claim.read_only


def _is_mounted_read_only(path: Path) -> bool:
    """Return whether nobody can write below a path. crun would mount it writable in the container unless told."""
    try:
        return bool(os.statvfs(path).f_flag & os.ST_RDONLY)
    except OSError:
        # The runtime creates a missing path of the node, or fails.
        return False


def _absolute(mount: VolumeMount) -> str:
    return mount.mount_path if mount.mount_path.startswith("/") else f"/{mount.mount_path}"


def _group(pod: Pod) -> int | None:
    context = pod.spec.security_context
    return context.fs_group if context.HasField("fs_group") else None


def _folder(path: Path, mode: int = 0o777) -> bool:
    if path.is_dir():
        return False
    path.mkdir(parents=True)
    path.chmod(mode)
    return True


def _empty_dir(name: str, path: Path, source: EmptyDirVolumeSource, group: int | None) -> Path:
    if source.medium not in ("", "Memory"):
        raise VolumeError(name, f"this node has no {source.medium} for an emptyDir")
    fresh = _folder(path)
    if source.medium == "Memory" and not mounts.is_mount(path):
        size = quantity.whole(quantity.parse(source.size_limit.value)) if source.size_limit.value else 0
        mounts.mount_tmpfs(path, size_bytes=size)
        fresh = True
    if fresh:
        default_mode = _TMPFS_MODE if source.medium == "Memory" else 0o777
        mode = source.mode if source.HasField("mode") else default_mode
        if group is not None:
            os.chown(path, -1, group)
            mode |= _SETGID | 0o070
        path.chmod(mode)
    return path
