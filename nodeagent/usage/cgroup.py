"""Usage of one cgroup, from the files of cgroup v1 or v2."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from nodeagent.node.capacity import memory_info


def parse_pairs(text: str) -> dict[str, int]:
    """Parse lines of `NAME NUMBER`, as in cpu.stat and memory.stat."""
    return {words[0]: int(words[1]) for line in text.splitlines() if len(words := line.split()) == 2}


@dataclass(frozen=True)
class CgroupUsage:
    """Cumulative CPU time and current memory of a cgroup.

    Attributes:
        cpu_ns: CPU time.
        periods: periods in which the CPU limit applied.
        throttled_periods: those in which the limit was reached.
        throttled_ns: time for which processes had to wait because of the limit.
        memory_bytes: all memory, with the page cache.
        working_set_bytes: memory that the kernel cannot easily reclaim.
        rss_bytes: anonymous memory.
        cache_bytes: page cache.
        processes: number of processes and threads.
    """

    cpu_ns: int
    periods: int
    throttled_periods: int
    throttled_ns: int
    memory_bytes: int
    working_set_bytes: int
    rss_bytes: int
    cache_bytes: int
    processes: int


def read(mount: Path, cgroup: str) -> CgroupUsage:
    """Read the usage of a cgroup; it blocks shortly on the kernel.

    Raises:
        OSError: the cgroup does not exist.
        KeyError, ValueError: the kernel does not report everything.
    """
    path = cgroup.strip("/")
    if (mount / "cgroup.controllers").exists():
        return _unified(mount / path, is_root=not path)
    return _controllers(mount, path)


def _unified(folder: Path, *, is_root: bool) -> CgroupUsage:
    cpu = parse_pairs((folder / "cpu.stat").read_text())
    memory = parse_pairs((folder / "memory.stat").read_text())
    if is_root:
        # It has no file with the memory that is used.
        info = memory_info()
        used = info["MemTotal"] - info["MemFree"]
    else:
        used = int((folder / "memory.current").read_text())
    return CgroupUsage(
        cpu_ns=cpu["usage_usec"] * 1000,
        periods=cpu.get("nr_periods", 0),
        throttled_periods=cpu.get("nr_throttled", 0),
        throttled_ns=cpu.get("throttled_usec", 0) * 1000,
        memory_bytes=used,
        working_set_bytes=max(0, used - memory["inactive_file"]),
        rss_bytes=memory.get("anon", 0),
        cache_bytes=memory.get("file", 0),
        processes=_number(folder / "pids.current"),
    )


def _controllers(mount: Path, path: str) -> CgroupUsage:
    cpu_ns = int((mount / "cpuacct" / path / "cpuacct.usage").read_text())
    folder = mount / "memory" / path
    used = int((folder / "memory.usage_in_bytes").read_text())
    memory = parse_pairs((folder / "memory.stat").read_text())
    throttling = mount / "cpu" / path / "cpu.stat"
    cpu = parse_pairs(throttling.read_text()) if throttling.exists() else {}
    return CgroupUsage(
        cpu_ns=cpu_ns,
        periods=cpu.get("nr_periods", 0),
        throttled_periods=cpu.get("nr_throttled", 0),
        throttled_ns=cpu.get("throttled_time", 0),
        memory_bytes=used,
        working_set_bytes=max(0, used - memory["total_inactive_file"]),
        rss_bytes=memory.get("total_rss", 0),
        cache_bytes=memory.get("total_cache", 0),
        processes=_number(mount / "pids" / path / "pids.current"),
    )


def _number(path: Path) -> int:
    return int(path.read_text()) if path.exists() else 0


def first_process(mount: Path, cgroup: str) -> int | None:
    """Return a process of a cgroup; None if there is none."""
    return next(iter(processes(mount, cgroup)), None)


def processes(mount: Path, cgroup: str) -> list[int]:
    """Return the processes of a cgroup that this process can see."""
    path = cgroup.strip("/")
    folder = mount / path if (mount / "cgroup.controllers").exists() else mount / "memory" / path
    try:
        listed = (folder / "cgroup.procs").read_text().split()
    except OSError:
        return []
    # 0 is a process of another PID namespace.
    return [int(each) for each in listed if each != "0"]
