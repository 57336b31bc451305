"""Usage of the whole node, from the kernel."""

from __future__ import annotations

import os
from pathlib import Path

from nodeagent.usage import cgroup
from nodeagent.usage.rates import NANOSECONDS, UsageReading


def parse_stat(text: str, ticks_per_second: int) -> int:
    """Return the CPU time from /proc/stat in nanoseconds, without idle and iowait."""
    fields = [int(field) for field in text.splitlines()[0].split()[1:9]]
    idle, waiting = fields[3], fields[4]
    return (sum(fields) - idle - waiting) * NANOSECONDS // ticks_per_second


def parse_meminfo(text: str) -> int:
    """Return the memory in use (total minus available) from /proc/meminfo, in bytes."""
    values = {line.partition(":")[0]: int(line.split()[1]) * 1024 for line in text.splitlines() if line.strip()}
    return values["MemTotal"] - values.get("MemAvailable", values["MemFree"])


def node_cgroup(root: str, mount: Path) -> str:
    """Return the cgroup whose usage is the node's: "/" for the whole machine.

    A node that shares the kernel with others, as in a lab, has its services in `system` below the root of its pods.
    """
    return root if os.getpid() in cgroup.processes(mount, f"{root}/system") else "/"


class NodeStats:
    """Reads the usage of the node. Methods block shortly on the kernel."""

    def __init__(self, root: str, mount: Path, proc: Path = Path("/proc")) -> None:
        """Create a reader.

        Args:
            root: parent cgroup of the node; "/" if the node uses the whole machine.
            mount: mount point of the cgroup file systems.
            proc: mount point of procfs.
        """
        self._root = root.strip("/")
        self._mount = mount
        self._proc = proc

    def read(self, time_ns: int) -> UsageReading | None:
        """Return the node's cumulative usage; None if the kernel does not report it."""
        try:
            if self._root:
                used = cgroup.read(self._mount, self._root)
                return UsageReading(time_ns, used.cpu_ns, used.working_set_bytes)
            cpu_ns, memory_bytes = self._whole()
        except (OSError, KeyError, ValueError, IndexError):
            return None
        return UsageReading(time_ns, cpu_ns, memory_bytes)

    def _whole(self) -> tuple[int, int]:
        cpu_ns = parse_stat((self._proc / "stat").read_text(), os.sysconf("SC_CLK_TCK"))
        return cpu_ns, parse_meminfo((self._proc / "meminfo").read_text())
