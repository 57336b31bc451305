"""The privileges that nodes with containers need.

`./dev` runs this file before it has installed anything, so it imports the standard library alone.
"""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

# The bits of the capabilities that nodes need, and that containers lack by default.
_CAPABILITIES = {"CAP_NET_ADMIN": 12, "CAP_SYS_ADMIN": 21}
_IN_CONTAINER = "start this container with --privileged, or use a virtual machine"


def find_missing() -> str:
    """Return the first privilege that this process lacks, with the remedy; empty if it has all."""
    if os.geteuid() != 0:
        # sudo gives no capability beyond the bounding set.
        remedy = f"sudo is not enough: {_IN_CONTAINER}" if _missing_capabilities("CapBnd") else "try sudo"
        return f"root rights, for network namespaces and containers; {remedy}"
    if missing := _missing_capabilities("CapEff"):
        return f"{' and '.join(missing)}, as root does in a container without privileges; {_IN_CONTAINER}"
    if refusal := _try_namespaces():
        return f"permission to create namespaces ({refusal}), which seccomp or AppArmor may deny; {_IN_CONTAINER}"
    cgroups = Path("/sys/fs/cgroup")
    for hierarchy in (cgroups, cgroups / "memory"):
        if (hierarchy / "cgroup.procs").exists() and not os.access(hierarchy, os.W_OK):
            return f"permission to create cgroups in {hierarchy}; {_IN_CONTAINER}"
    return ""


def _missing_capabilities(field: str) -> list[str]:
    rows = map(str.split, Path("/proc/self/status").read_text().splitlines())
    held = next(int(words[1], 16) for words in rows if words[0] == f"{field}:")
    return [name for name, bit in _CAPABILITIES.items() if not held >> bit & 1]


def _try_namespaces() -> str:
    """Return the error of a process that creates namespaces; empty if it succeeds, or cannot be tried."""
    if shutil.which("unshare") is None:
        return ""
    done = subprocess.run(["unshare", "--net", "--mount", "/bin/sh", "-c", ":"], capture_output=True, text=True)
    return (done.stderr.strip() or "refused") if done.returncode else ""


if __name__ == "__main__":
    print(find_missing())
