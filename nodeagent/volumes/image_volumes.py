"""Volumes with the files of an image, read-only.

CRI can mount them only since containerd 2.1. containerd's own program does it in all versions.
"""

from __future__ import annotations

import os
import re
import subprocess
from contextlib import suppress
from pathlib import Path

from steersman._base import mount_table

from nodeagent.errors import VolumeError
from nodeagent.paths import NodePaths

TIMEOUT_S = 120.0
KIND = "image"
_SNAPSHOTTER = re.compile(r"^k8s\.io .*containerd\.io/defaults/snapshotter=([\w.-]+)", re.MULTILINE)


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
        # With one layer, or the snapshotter native, it is a bind mount on the same device.
        if mount_table.below(target):
            return target
        target.mkdir(parents=True, exist_ok=True)
        snapshotters = self._snapshotters()
        # An agent that was killed may have left half of it.
        self._remove(target, snapshotters)
        problem = self._run(snapshotters[0], "images", "mount", image_id, target)
        if not problem:
            # Otherwise containerd would remove the snapshot after a day, or with the image.
            said = [
                self._run(each, "snapshots", "label", target, "containerd.io/gc.root=true") for each in snapshotters
            ]
            problem = said[0] if all(said) else ""
        if problem:
            self._remove(target, snapshotters)
            raise VolumeError(volume, f"cannot mount the image: {problem}")
        return target

    def unmount(self, uid: str) -> None:
        """Unmount the images of a pod. Idempotent."""
        folder = self._folders.volume(uid, KIND, "x").parent
        for target in folder.iterdir() if folder.is_dir() else ():
            self._remove(target, self._snapshotters())

    def _remove(self, target: Path, snapshotters: list[str]) -> None:
        for each in snapshotters:
            self._run(each, "images", "unmount", "--rm", target)

    def _snapshotters(self) -> list[str]:
        """Return the node's snapshotter, and then overlayfs, which `ctr images mount` of 1.6 takes in any case."""
        found = []
        with suppress(OSError, subprocess.TimeoutExpired):
            found = _SNAPSHOTTER.findall(self._call(("namespaces", "list"), {}).stdout)
        return list(dict.fromkeys([*found, "overlayfs"]))

    def _run(self, snapshotter: str, *words: str | Path) -> str:
        """Run containerd's program; return its complaint, or ""."""
        try:
            done = self._call(words, {"CONTAINERD_SNAPSHOTTER": snapshotter})
        except (OSError, subprocess.TimeoutExpired) as error:
            return str(error)
        return (done.stderr.strip() or f"exit code {done.returncode}") if done.returncode else ""

    def _call(self, words: tuple[str | Path, ...], variables: dict[str, str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [*self._ctr, *words],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
            env=os.environ | variables,
        )
