"""Files and folders of the node as volumes (hostPath)."""

from __future__ import annotations

import stat
from pathlib import Path

from steersman.core.v1.volume_pb2 import HostPathVolumeSource

from nodeagent.errors import VolumeError
from nodeagent.paths import NodePaths


def prepare(name: str, source: HostPathVolumeSource, paths: NodePaths) -> Path:
    """Return the path of a volume, and create it if its type says so.

    Raises:
        VolumeError: it is missing, or of another type.
        OSError: it cannot be created.
    """
    path = paths.from_kubelet(Path(source.path))
    if path != Path(source.path):
        # A kubelet always has these.
        for directory in (*paths.of_plugins, paths.staged_volumes):
            directory.mkdir(mode=0o750, parents=True, exist_ok=True)
    if source.type == "DirectoryOrCreate":
        if not path.exists():
            path.mkdir(mode=0o755, parents=True)
    elif source.type == "FileOrCreate" and not path.exists():
        path.touch(mode=0o644)
    if not source.type:
        return path
    checks = {
        "DirectoryOrCreate": (stat.S_ISDIR, "a folder"),
        "Directory": (stat.S_ISDIR, "a folder"),
        "FileOrCreate": (stat.S_ISREG, "a file"),
        "File": (stat.S_ISREG, "a file"),
        "Socket": (stat.S_ISSOCK, "a socket"),
        "CharDevice": (stat.S_ISCHR, "a character device"),
        "BlockDevice": (stat.S_ISBLK, "a block device"),
    }
    if source.type not in checks:
        raise VolumeError(name, f"hostPath type {source.type!r} is not known")
    fits, words = checks[source.type]
    if not path.exists() or not fits(path.stat().st_mode):
        raise VolumeError(name, f"hostPath type check failed: {source.path} is not {words}")
    return path
