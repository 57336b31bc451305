"""The links `containers/POD_NAMESPACE_CONTAINER-ID.log`, from whose names log collectors learn a log's pod."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import structlog

from component_base import log_mounts
from nodeagent.cri.runtime import PodIdentity
from nodeagent.paths import NodePaths
from nodeagent.pod.state import PodRuntime

log = structlog.get_logger(__name__)

# With ".log", the longest name of a file.
_STEM_MAX = 251


class LogLinks:
    """Shows the logs in a directory, if there is one. Methods block on the disk, and only log their failures."""

    def __init__(self, paths: NodePaths, directory: Path | None) -> None:
        self._paths = paths
        self._directory = directory

    def mount(self) -> None:
        """Mount logs and links in the directory, before a collector's pod can mount it."""
        if self._directory is not None:
            try:
                log_mounts.mount(self._paths.root, self._directory)
            except OSError as error:
                log.warning("cannot mount logs for collectors", directory=str(self._directory), error=str(error))

    def add(self, pod: PodIdentity, container: str, attempt: int, container_id: str) -> None:
        """Link the log of a container, if it has one. Idempotent."""
        path = self._paths.log(pod.namespace, pod.name, pod.uid, container, attempt)
        if self._directory is None or not path.exists():
            return
        stem = f"{pod.name}_{pod.namespace}_{container}-{container_id}"[:_STEM_MAX]
        target = self._directory / "pods" / path.relative_to(self._paths.all_logs)
        try:
            with suppress(FileExistsError):
                (self._paths.log_links / f"{stem}.log").symlink_to(target)
        except OSError as error:
            log.warning("cannot link log for collectors", path=str(path), error=str(error))

    def reconcile(self, pods: Iterable[tuple[PodIdentity, PodRuntime]]) -> None:
        """Remove links without a log, and add missing ones. Do not call it during a rotation, which renames a log."""
        for link in self._paths.log_links.glob("*.log"):
            with suppress(OSError):
                if not link.exists():
                    link.unlink()
        for pod, runtime in pods:
            for record in runtime.containers:
                self.add(pod, record.name, record.attempt, record.id)
