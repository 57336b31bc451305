"""Modules and cgroups of the running kernel. Nothing is loaded or changed."""

from __future__ import annotations

import platform
import shutil
from contextlib import suppress
from pathlib import Path

from host.subprocesses import CommandFailed, run

ROOT = Path("/")
# A module that is built in need not appear in /sys/module.
_SIGNS = {"br_netfilter": "proc/sys/net/bridge/bridge-nf-call-iptables", "loop": "dev/loop-control"}
_CONTROLLERS = ("cpu", "memory")


def why_unavailable(module: str, root: Path = ROOT) -> str:
    """Return the reason why a module is neither present nor loadable, with the remedy; empty if it is."""
    sign = _SIGNS.get(module, f"sys/module/{module}")
    if (root / sign).exists() or module in _read(root / "proc/filesystems").split():
        return ""
    if _read(root / "proc/sys/kernel/modules_disabled") == "1":
        return f"kernel.modules_disabled is 1; list {module} in /etc/modules-load.d/steersman.conf, and reboot"
    loaders = [each for each in ("modprobe", _read(root / "proc/sys/kernel/modprobe")) if each and shutil.which(each)]
    reason = "modprobe is missing; install the Debian package kmod"
    for loader in loaders:
        try:
            steps = run(loader, "--dry-run", "--verbose", module)
        except CommandFailed:
            reason = (
                f"the kernel {platform.release()} has no such module; install its modules, or reboot if the kernel "
                "was upgraded"
            )
            continue
        return why_blocked(module, steps)
    return reason


def why_blocked(module: str, steps: str) -> str:
    """Return the reason why the steps that `modprobe --dry-run --verbose` has printed load nothing; empty if not."""
    for words in map(str.split, steps.splitlines()):
        if words[:1] == ["install"] and Path(words[-1]).name in ("false", "true"):
            return (
                f"modprobe is configured to run {words[-1]} instead; remove the line that "
                f"grep -r {module} /etc/modprobe.d shows"
            )
    return ""


def missing_controllers(root: Path = ROOT) -> list[str]:
    """Return the cgroup controllers that pods need, and the machine lacks."""
    cgroups = root / "sys/fs/cgroup"
    if (cgroups / "cgroup.controllers").exists():
        return [name for name in _CONTROLLERS if name not in _read(cgroups / "cgroup.controllers").split()]
    return [name for name in _CONTROLLERS if not (cgroups / name).is_dir()]


def memory_bytes(field: str, root: Path = ROOT) -> int:
    """Return a field of /proc/meminfo; 0 if there is none."""
    rows = map(str.split, _read(root / "proc/meminfo").splitlines())
    return next((int(words[1]) * 1024 for words in rows if words[0] == f"{field}:"), 0)


def _read(file: Path) -> str:
    with suppress(OSError):
        return file.read_text().strip()
    return ""
