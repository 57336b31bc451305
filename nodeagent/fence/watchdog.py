"""The watchdog: kills the fenced pods of this node when their deadline passes, also while the agent hangs or is dead.

    python watchdog.py FOLDER

A process of its own with the standard library only, so that it starts fast and needs little memory. The agent moves the
deadline with every confirmed heartbeat. The watchdog ends when there is nothing to watch.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import signal
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

DEADLINE, PODS, LOCK = "deadline", "pods", "lock"
# Time between kills while the deadline has passed: containers may be restarted by others.
REPEAT_S = 0.2
CHECK_S = 5.0


class Watched(NamedTuple):
    """The state that the agent writes.

    Attributes:
        deadline_s: time at which the pods are killed, by `uptime_s`.
        pods: folders of the pods' cgroups.
    """

    deadline_s: float
    pods: Sequence[Path]


def uptime_s() -> float:
    """Return the seconds since boot. They pass while the machine is suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def boot_id() -> str:
    """Return the identity of this boot of the machine."""
    return Path("/proc/sys/kernel/random/boot_id").read_text().strip()


def write_deadline(folder: Path, deadline_s: float) -> None:
    """Move the deadline. Written in place: a rename every second would cost a journal entry each."""
    descriptor = os.open(folder / DEADLINE, os.O_WRONLY | os.O_CREAT, 0o600)
    try:
        os.pwrite(descriptor, f"{deadline_s:20.3f} {boot_id()}".encode(), 0)
    finally:
        os.close(descriptor)


def read(folder: Path) -> Watched | None:
    """Return the state; None without one of this boot."""
    try:
        deadline, boot = (folder / DEADLINE).read_text().split()
        pods = [Path(line) for line in (folder / PODS).read_text().splitlines()]
    except (OSError, ValueError):
        return None
    return Watched(float(deadline), pods) if boot == boot_id() else None


def kill(pod: Path) -> None:
    """Kill all processes in a cgroup and those below it."""
    with contextlib.suppress(OSError):
        (pod / "cgroup.kill").write_text("1")
        return
    for procs in pod.rglob("cgroup.procs"):
        with contextlib.suppress(OSError):
            for pid in map(int, procs.read_text().split()):
                # 0 is a process of another PID namespace; a signal to it would reach this process group.
                if pid > 1:
                    _kill_process(pid, pod.name)


def _kill_process(pid: int, cgroup: str) -> None:
    """Kill a process, unless it has ended, and its number now belongs to a process outside the cgroup."""
    with contextlib.suppress(OSError):
        if f"/{cgroup}" in Path(f"/proc/{pid}/cgroup").read_text():
            os.kill(pid, signal.SIGKILL)


def watch(folder: Path) -> None:
    """Kill the pods whenever their deadline has passed; return when there are none."""
    while (state := read(folder)) is not None and state.pods:
        remaining_s = state.deadline_s - uptime_s()
        if remaining_s <= 0:
            for pod in state.pods:
                kill(pod)
        time.sleep(REPEAT_S if remaining_s <= 0 else min(remaining_s, CHECK_S))


def main() -> None:
    """Run the only watchdog of a folder."""
    folder = Path(sys.argv[1])
    with (folder / LOCK).open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            return
        with contextlib.suppress(OSError):
            # When memory is short, this process is the last to go.
            Path("/proc/self/oom_score_adj").write_text("-999")
        watch(folder)


if __name__ == "__main__":
    main()
