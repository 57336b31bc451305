"""Volumes with the files of an image, read-only.

CRI can mount them only since containerd 2.1. containerd's own program does it in all versions.
"""

from __future__ import annotations

import subprocess
from pathlib import Path

from component_base import mounts
from nodeagent.errors import VolumeError
from nodeagent.paths import NodePaths

TIMEOUT_S = 120.0
KIND = "image"


class ImageVolumes:
    """Mounts images on one node. Methods block: call them in a thread."""

    def __init__(self, endpoint: str, folders: NodePaths) -> None:
        """Create it; `endpoint` is the socket of the container runtime."""
        address = endpoint.removeprefix("unix://").removeprefix("unix:")
        self._ctr = ("ctr", "--address", address, "--namespace", "k8s.io")
        self._folders = folders

    def mount(self, uid: str, volume: str, image_id: str) -> Path:
        """Mount an image that is on the node, and return the path. Idempotent.

        Raises:
            VolumeError: containerd refused it, or the runtime is another one.
        """
        target = self._folders.volume(uid, KIND, volume)
        if mounts.is_mount(target):
            return target
        target.mkdir(parents=True, exist_ok=True)
        # An agent that was killed may have left half of it.
        self._run("images", "unmount", "--rm", target)
        problem = self._run("images", "mount", image_id, target)
        # Otherwise containerd would remove the snapshot after a day, or with the image.
        problem = problem or self._run("snapshots", "label", target, "containerd.io/gc.root=true")
        if problem:
            raise VolumeError(volume, f"cannot mount the image: {problem}")
        return target

    def unmount(self, uid: str) -> None:
        """Unmount the images of a pod. Idempotent."""
        folder = self._folders.volume(uid, KIND, "x").parent
        for target in folder.iterdir() if folder.is_dir() else ():
            self._run("images", "unmount", "--rm", target)

    def _run(self, *words: str | Path) -> str:
        """Run containerd's program; return its complaint, or ""."""
        try:
            done = subprocess.run(
                [*self._ctr, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT_S
            )
        except (OSError, subprocess.TimeoutExpired) as error:
            return str(error)
        return (done.stderr.strip() or f"exit code {done.returncode}") if done.returncode else ""
