"""The cgroup of a machine's services, beside that of its pods.

There they count as the node's usage. They have also left the scope of the login that started them, all of whose
processes systemd may kill at logout.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

MOUNT = Path("/sys/fs/cgroup")
SERVICES = "system"
"""Name of the cgroup. The node agent looks for itself there."""
SYSTEMD = Path("/run/systemd/system")
"""Exists if systemd runs the computer."""


def enter(machine_cgroup: str, mount: Path = MOUNT) -> None:
    """Move this process to the services of a machine. Where the kernel refuses, it stays where it is."""
    parts = [*machine_cgroup.strip("/").split("/"), SERVICES]
    if (mount / "cgroup.controllers").exists():
        # CPU time is counted without its controller, with which niceness would not hold between machines that start.
        _enter(mount, parts, controllers=("memory",))
        return
    for name in ("cpuacct", "memory", *(("systemd", "unified") if SYSTEMD.is_dir() else ())):
        if (mount / name / "cgroup.procs").exists():
            _enter(mount / name, parts)


def _enter(path: Path, parts: list[str], controllers: tuple[str, ...] = ()) -> None:
    with suppress(OSError):
        for part in parts:
            for controller in controllers:
                with suppress(OSError):
                    (path / "cgroup.subtree_control").write_text(f"+{controller}")
            path /= part
            path.mkdir(exist_ok=True)
        (path / "cgroup.procs").write_text(str(os.getpid()))
