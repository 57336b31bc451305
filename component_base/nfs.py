"""NFS exports, mounted with the kernel's client."""

from __future__ import annotations

import shutil
import socket
import subprocess
from collections.abc import Collection, Sequence
from pathlib import Path

from steersman.core.v1.volume_pb2 import NFSVolumeSource

MOUNT_TIMEOUT_S = 60.0


def command(source: NFSVolumeSource, target: Path, options: Sequence[str], *, helper: bool, address: str) -> list[str]:
    """Return the command that mounts an export.

    Args:
        source: the export.
        target: an existing folder.
        options: mount options.
        helper: whether `mount.nfs` is there. Without it the kernel needs the address, and speaks version 4 only.
        address: IP address of the server.
    """
    server = f"[{source.server}]" if ":" in source.server else source.server
    chosen = [*options, *(["ro"] if source.read_only else [])]
    if helper:
        kind = ["-t", "nfs"]
    else:
        kind, chosen = ["-i", "-t", "nfs4"], [*chosen, f"addr={address}", "clientaddr=0.0.0.0"]
    return ["mount", *kind, *(["-o", ",".join(chosen)] if chosen else []), "--", f"{server}:{source.path}", str(target)]


def mount(source: NFSVolumeSource, target: Path, options: Sequence[str], *, timeout_s: float = MOUNT_TIMEOUT_S) -> None:
    """Mount an export.

    Raises:
        OSError: the server is unknown or refuses, or the kernel has no NFS.
    """
    target.mkdir(mode=0o750, parents=True, exist_ok=True)
    address = str(socket.getaddrinfo(source.server, None, type=socket.SOCK_STREAM)[0][4][0])
    has_helper = shutil.which("mount.nfs") is not None
    words = command(source, target, options, helper=has_helper, address=address)
    try:
        done = subprocess.run(
            words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout_s, check=False
        )
    except subprocess.TimeoutExpired:
        raise TimeoutError(f"NFS server {source.server} did not answer within {timeout_s:g} s") from None
    if done.returncode != 0:
        # The attempt has loaded the modules, if the kernel has them.
        advice = remedy(Path("/proc/filesystems").read_text().split(), helper=has_helper)
        # The target may differ between attempts, and each retry would then be an event of its own.
        said = " ".join(done.stderr.replace(f"{target}: ", "").split())[-500:]
        raise OSError(f"cannot mount {source.server}:{source.path}: {said}; {advice}")


def remedy(file_systems: Collection[str], *, helper: bool) -> str:
    """Return the advice after a failed mount, given the kernel's file systems and whether `mount.nfs` is there."""
    if "nfs" not in file_systems and "nfs4" not in file_systems:
        return "the kernel has no NFS client: load the modules nfs and nfsv4, or run a kernel with them"
    advice = "check the mount options, and that the server exports this path to the node"
    return advice if helper else f"{advice}; NFS version 3 needs the package nfs-common on each node"
