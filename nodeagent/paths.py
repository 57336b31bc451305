"""Paths below `--root-dir`, named like the kubelet's where possible."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from component_base import log_mounts
from nodeagent.pod.config.container_config import log_path

_KUBELET = Path("/var/lib/kubelet")


@dataclass(frozen=True)
class NodePaths:
    """Paths of one agent."""

    root: Path

    @property
    def pods(self) -> Path:
        """Folder of all pods' folders."""
        return self.root / "pods"

    @property
    def lock(self) -> Path:
        """Lock file, held while an agent uses this root."""
        return self.root / "lock"

    @property
    def fence(self) -> Path:
        """Directory of the watchdog's files."""
        return self.root / "fence"

    @property
    def checkpoints(self) -> Path:
        """Directory with copies of the pods that start without the apiserver."""
        return self.root / "checkpoints"

    @property
    def device_plugins(self) -> Path:
        """Directory with the sockets of device plugins and of their registration."""
        return self.root / "device-plugins"

    @property
    def plugin_registrations(self) -> Path:
        """Directory in which plugins create the sockets of their registration."""
        return self.root / "plugins_registry"

    @property
    def staged_volumes(self) -> Path:
        """Directory of the volumes that storage drivers have mounted once for the node."""
        return self.root / "plugins" / "csi"

    @property
    def seccomp_profiles(self) -> Path:
        """Directory of the profiles that pods name in `localhostProfile`."""
        return self.root / "seccomp"

    @property
    def of_plugins(self) -> tuple[Path, ...]:
        """The directories that plugins share with the agent."""
        return self.pods, self.staged_volumes.parent, self.plugin_registrations, self.device_plugins

    def from_kubelet(self, path: Path) -> Path:
        """Return the agent's path for one at which stock manifests of plugins expect the kubelet; others unchanged."""
        if ".." in path.parts or not path.is_relative_to(_KUBELET):
            return path
        own = self.root / path.relative_to(_KUBELET)
        staged = self.root / "plugins" / "kubernetes.io" / "csi"
        if own.is_relative_to(staged):
            return self.staged_volumes / own.relative_to(staged)
        return own if own == self.root or any(map(own.is_relative_to, self.of_plugins)) else path

    def pod(self, uid: str) -> Path:
        """Directory of one pod, without its logs."""
        return self.pods / uid

    def volume(self, uid: str, kind: str, name: str) -> Path:
        """Directory of a pod's volume."""
        return self.pod(uid) / "volumes" / f"kubernetes.io~{kind.replace('_', '-')}" / name

    def subpaths(self, uid: str) -> Path:
        """Directory of the mount points of all subPaths of a pod."""
        return self.pod(uid) / "volume-subpaths"

    def subpath(self, uid: str, volume: str, container: str, index: int) -> Path:
        """Mount point for the subPath of a container's mount."""
        return self.subpaths(uid) / volume / container / str(index)

    def hosts(self, uid: str) -> Path:
        """Return the pod's /etc/hosts."""
        return self.pod(uid) / "etc-hosts"

    def termination_messages(self, uid: str) -> Path:
        """Directory of the termination messages of a pod's containers."""
        return self.pod(uid) / "containers"

    def termination_message(self, uid: str, container: str, attempt: int) -> Path:
        """Return the file for a container's termination message."""
        return self.termination_messages(uid) / container / str(attempt)

    @property
    def all_logs(self) -> Path:
        """Folder of all pods' logs."""
        return self.root / log_mounts.LOGS

    @property
    def log_links(self) -> Path:
        """Directory with a link to the log of each container."""
        return self.root / log_mounts.LINKS

    @property
    def log_archive(self) -> Path:
        """Directory of rotated logs and those of removed containers."""
        return self.root / "log-archive"

    def logs(self, namespace: str, name: str, uid: str) -> Path:
        """Folder of a pod's logs."""
        return self.all_logs / f"{namespace}_{name}_{uid}"

    def log(self, namespace: str, name: str, uid: str, container: str, attempt: int) -> Path:
        """Return the log of one container."""
        return self.logs(namespace, name, uid) / log_path(container, attempt)
