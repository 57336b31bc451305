"""User-Mode Linux: a kernel that runs as a process. Debian's package `user-mode-linux` has one.

Killing its process group is a power cut: data that was not synced is lost.
"""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path

from host.subprocesses import run


@dataclass(frozen=True)
class Kernel:
    """A kernel for virtual machines.

    Attributes:
        program: its program.
        modules: folder with its modules, by version.
    """

    program: Path
    modules: Path


DEBIAN = Kernel(Path("/usr/bin/linux.uml"), Path("/usr/lib/uml/modules"))

# The machine's kernel reads the files of this computer. It may write to its own folder alone, whatever its root does.
# The memory of machines is in /dev/shm.
_CONFINED = """\
set -e
own=$1
shift
mount --bind "$own" "$own"
while read -r _ _ _ _ path _; do
    case $path in "$own" | /dev/shm) continue ;; esac
    mount -o remount,bind,ro "$path" 2>/dev/null || true
done </proc/self/mountinfo
exec "$@"
"""


def create_disk(file: Path, size_mib: int) -> None:
    """Create an ext4 file system in a file, which grows with its content."""
    run("truncate", "-s", f"{size_mib}M", file)
    run("mkfs.ext4", "-q", "-F", "-m", "0", file)


def command(
    kernel: Kernel, folder: Path, disk: Path, first_program: Path, memory_mib: int, tap: str, number: int
) -> list[str]:
    """Return the command line of a machine. Its root is the computer's, read-only, and its disk is /dev/ubda.

    Args:
        kernel: its kernel.
        folder: folder for its control socket.
        disk: the file with its disk.
        first_program: what it runs.
        memory_mib: size of its memory.
        tap: network device; empty: it has no network.
        number: number among the machines that run at the same time.
    """
    # A machine has one processor, so keep it on one core for speed.
    cores = sorted(os.sched_getaffinity(0))
    return [
        *("taskset", "--cpu-list", str(cores[number % len(cores)])),
        str(kernel.program),
        f"mem={memory_mib}M",
        *("root=/dev/root", "rootfstype=hostfs", "rootflags=/", "ro"),
        f"init={first_program}",
        f"ubda={disk}",
        *([f"vec0:transport=tap,ifname={tap},depth=128"] if tap else []),
        *("con=null", "con0=null,fd:1"),
        f"uml_dir={folder}",
        "umid=machine",
        "quiet",
        "systemd.show_status=false",
    ]


def confined(folder: Path, words: list[str]) -> list[str]:
    """Return the command line of a machine that can write to one directory of this computer alone."""
    return ["unshare", "--mount", "--propagation=private", "sh", "-c", _CONFINED, "machine", str(folder), *words]
