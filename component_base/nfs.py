"""NFS exports, mounted with the kernel's client."""

from __future__ import annotations

import re
import shutil
import socket
import subprocess
import time
from collections.abc import Collection, Sequence
from pathlib import Path

from steersman.core.v1.volume_pb2 import NFSVolumeSource

MOUNT_TIMEOUT_S = 60.0
_VERSION = re.compile(r"(nfs)?vers=|minorversion=|v\d")
_VERSION_3 = re.compile(r"((nfs)?vers=|v)3")
_OTHER_VERSION = re.compile("not supported|bad option")
_UNREACHABLE = re.compile("refused|timed out|No route|unreachable")


def command(source: NFSVolumeSource, target: Path, options: Sequence[str], *, helper: bool, address: str) -> list[str]:
    """Return the command that mounts an export.

    Args:
        source: the export.
        target: an existing folder.
        options: mount options.
        helper: whether `mount.nfs` is there. Without it the kernel needs the address.
        address: IP address of the server.
    """
    server = f"[{source.server}]" if ":" in source.server else source.server
    chosen = [*options, *(["ro"] if source.read_only else [])]
    if helper:
        kind = ["-t", "nfs"]
    elif any(map(_VERSION_3.fullmatch, options)):
        kind = ["-i", "-t", "nfs"]
        chosen = ["mountproto=tcp6" if ":" in address else "mountproto=tcp", *chosen, f"addr={address}"]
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
    deadline_s = time.monotonic() + timeout_s
    said = ""
    for chosen in attempts(options, helper=has_helper):
        words = ["env", "LC_ALL=C", *command(source, target, chosen, helper=has_helper, address=address)]
        left_s = deadline_s - time.monotonic()
        try:
            done = subprocess.run(
                words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=left_s, check=False
            )
        except subprocess.TimeoutExpired:
            raise TimeoutError(f"NFS server {source.server} did not answer within {timeout_s:g} s") from None
        if done.returncode == 0:
            return
        # The first version that both sides have tells the cause.
        if not said or _OTHER_VERSION.search(said):
            # The target may differ between attempts, and each retry would then be an event of its own.
            said = " ".join(done.stderr.replace(f"{target}: ", "").split())[-500:]
        if _UNREACHABLE.search(done.stderr):
            break
    # The attempt has loaded the modules, if the kernel has them.
    advice = remedy(Path("/proc/filesystems").read_text().split(), helper=has_helper)
    raise OSError(f"cannot mount {source.server}:{source.path}: {said}; {advice}")


def attempts(options: Sequence[str], *, helper: bool) -> list[list[str]]:
    """Return the options of each attempt to mount. `mount.nfs` negotiates the version, and the kernel does not."""
    given = [each for each in ",".join(options).split(",") if each]
    others = [each for each in given if each not in ("vers=4", "nfsvers=4")]
    if helper or any(_VERSION.match(each) for each in others):
        return [given]
    # Locks of version 3 need the daemons of nfs-common. Only the user can decide to do without them.
    versions = ["4.2", "4.1", "4.0", *(["3"] if "nolock" in given and others == given else [])]
    return [[*others, f"vers={version}"] for version in versions]


def remedy(file_systems: Collection[str], *, helper: bool) -> str:
    """Return the advice after a failed mount, given the kernel's file systems and whether `mount.nfs` is there."""
    if "nfs" not in file_systems and "nfs4" not in file_systems:
        return "the kernel has no NFS client: load the modules nfs and nfsv4, or run a kernel with them"
    advice = "check the mount options, and that the server exports this path to the node"
    return (
        advice
        if helper
        else f"{advice}; NFS version 3 needs the package nfs-common on each node, or the mount option nolock"
    )
