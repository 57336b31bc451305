"""Machines of a lab: process trees with their own namespaces, below a supervisor."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from pathlib import Path

from steersman._base import file_tree, transport

from host.machine import Machine
from host.subprocesses import CommandFailed
from lab import network
from lab.layout import Lab, LayoutError
from lab.machines.launcher import Order

# Run by a machine's first process before it becomes supervisor. Machines without a network namespace of their own have
# no name here. /run is the machine's own, so that locks and sockets that programs put there are not shared with other
# machines. /etc/resolv.conf and /etc/hosts are bound, and so follow changes. The runtime notes the network of each
# sandbox below /var/lib/cni, whatever its own folder is: what is there goes with the machine. Where the computer has
# both versions of cgroups, the machine sees the older one alone, since crun refuses a mixture. Even an empty folder
# named "unified" is one. With systemd-resolved, /etc/resolv.conf is a link into the computer's /run. Mounts are cut off
# from the computer's first, and then shared, as systemd does, so that `mountPropagation` works within the machine.
# /var/log is the machine's own too: the logs of its pods appear there, and collectors keep their positions there.
_BOOT = """\
set -e
mount --make-rprivate /
mount -t proc proc /proc
[ $# != 0 ] || exec mount --make-rshared /
if mountpoint -q /sys/fs/cgroup/unified; then
    mount -t tmpfs -o mode=0755 tmpfs /mnt
    for each in /sys/fs/cgroup/*; do
        [ "$each" != /sys/fs/cgroup/unified ] || continue
        mkdir "/mnt/${each##*/}"
        mount --bind "$each" "/mnt/${each##*/}"
    done
    mount --move /mnt /sys/fs/cgroup
fi
hostname "$1"
mount -t tmpfs -o mode=0755 tmpfs /run
resolver=$(realpath -m /etc/resolv.conf)
case $resolver in /run/*) mkdir -p "${resolver%/*}" && : >"$resolver" ;; esac
[ ! -e "$resolver" ] || mount --bind "$2/resolv.conf" "$resolver"
mount --bind "$2/hosts" /etc/hosts
mkdir -p /var/lib/cni "$2/cni-cache"
mount --bind "$2/cni-cache" /var/lib/cni
mkdir -p "$2/var-log"
mount --bind "$2/var-log" /var/log
mount --make-rshared /
"""
CGROUPS = Path("/sys/fs/cgroup")
# The module of a machine's first process, and its name in release 0.1.0.
_SUPERVISORS = frozenset({b"host.services.supervisord", b"lab.supervisord"})


class Launcher:
    """Starts machines. Its process exists from the first use to the end of the `with` block."""

    def __init__(self) -> None:
        self._process: subprocess.Popen[str] | None = None

    def __enter__(self) -> Launcher:
        return self

    def __exit__(self, *_: object) -> None:
        if self._process is not None:
            self._process.communicate()

    def load(self) -> None:
        """Begin to import the modules of all services, so that the machines started after it share them."""
        self._launch("--load")

    def start(self, machine: Machine, environment: Mapping[str, str]) -> None:
        """Start a machine whose supervisor configuration has been written. Return at once.

        Args:
            machine: the machine; one without a network namespace of its own runs in the computer's.
            environment: variables besides those of this process.

        Raises:
            CommandFailed: there is no memory or no right for it.
        """
        # Clear what a reboot clears: container state and sockets of dead processes.
        file_tree.remove(machine.home / "containerd-state")
        machine.supervisor_socket.unlink(missing_ok=True)
        machine.containerd_socket.unlink(missing_ok=True)
        inherited = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith("STEER") or name == transport.VARIABLE
        }
        order = Order(
            lock=str(machine.power_lock),
            log=str(machine.logs / "machine.log"),
            network=str(network.NAMESPACES / machine.namespace) if machine.namespace else "",
            boot=["sh", "-c", _BOOT, "boot", *([machine.name, str(machine.home)] if machine.namespace else [])],
            command=[
                *(sys.executable, "-m", "host.services.supervisord"),
                *("--configuration", str(machine.supervisor_config)),
            ],
            environment={**inherited, **environment},
            cgroup=_cgroup_of(machine),
        )
        process = self._process or self._launch()
        assert process.stdin is not None
        assert process.stdout is not None
        with suppress(BrokenPipeError):
            process.stdin.write(order.dump())
            process.stdin.flush()
        if not process.stdout.readline():
            self._process = None
            raise CommandFailed([machine.name], process.communicate()[1][-500:])

    def _launch(self, *flags: str) -> subprocess.Popen[str]:
        pipe = subprocess.PIPE
        command = [sys.executable, "-m", "lab.machines.launcher", *flags]
        self._process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True, cwd="/")
        return self._process


def _cgroup_of(machine: Machine) -> str:
    """Return the cgroup of a machine, whose home is LAB/machines/NAME; empty for a machine of no lab."""
    try:
        lab = Lab(machine.home.parent.parent.name, base=machine.home.parent.parent.parent)
    except LayoutError:
        return ""
    return f"{lab.cgroup}/{machine.name}"


def start(machine: Machine, environment: Mapping[str, str]) -> None:
    """Start one machine. See `Launcher.start`."""
    with Launcher() as launcher:
        launcher.start(machine, environment)


def boot_failure(machine: Machine) -> str:
    """Return the output of a machine that failed to start."""
    with suppress(OSError):
        return (machine.logs / "machine.log").read_text(errors="replace").strip()[-500:]
    return ""


def shell(machine: Machine, command: Iterable[str]) -> list[str]:
    """Return the command line that runs a command in a machine, with its processes, network and files.

    Raises:
        CommandFailed: the machine does not run.
    """
    found = _supervisors(machine.supervisor_config)
    # The others only wait for it.
    first = next((pid for pid in found if _parent(pid) in found), None)
    if first is None:
        raise CommandFailed(["nsenter"], f"{machine.name} does not run; steer node start {machine.name} starts it")
    return ["nsenter", f"--target={first}", "--mount", "--uts", "--ipc", "--net", "--pid", *command]


def end(machine: Machine, *, grace_s: float) -> None:
    """Stop all processes of a machine; services have `grace_s` seconds to exit. Idempotent."""
    _end(lambda: _supervisors(machine.supervisor_config), grace_s)


def end_lab(lab: Lab, *, grace_s: float) -> None:
    """Stop every machine of a lab, also those whose network namespace has lost its name."""
    namespaces = network.namespaces(lab.namespace_prefix)
    _end(lambda: [*_supervisors(lab.home / "machines"), *_in_namespaces(namespaces)], grace_s)


def end_all(namespaces: list[str], *, grace_s: float) -> None:
    """Stop all processes in some network namespaces."""
    _end(lambda: _in_namespaces(namespaces), grace_s)


def _end(find: Callable[[], Iterable[int]], grace_s: float) -> None:
    """Stop processes: SIGTERM for the top ones, then SIGKILL for the rest.

    A machine's containers have network namespaces of their own; they are in its process namespace and end with its
    first process.
    """

    def alive() -> set[int]:
        return {pid for pid in find() if not _is_zombie(pid)}

    pids = alive()
    tops = {pid for pid in pids if _parent(pid) not in pids}
    # `unshare` only waits for the machine's first process, and passes no signal on.
    for pid in {pid for pid in pids if _parent(pid) in tops} or tops:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)
    deadline = time.monotonic() + grace_s
    while alive() and time.monotonic() < deadline:
        time.sleep(0.02)
    deadline = time.monotonic() + 10
    while (left := alive()) and time.monotonic() < deadline:
        for pid in left:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        time.sleep(0.02)


def _supervisors(path: Path) -> list[int]:
    """The first processes of machines, and what waits for them: those that name a configuration at or below a path."""
    found = []
    for entry in Path("/proc").iterdir():
        if not entry.name.isdigit():
            continue
        with suppress(OSError):
            words = (entry / "cmdline").read_bytes().split(b"\0")
            if not _SUPERVISORS.isdisjoint(words) and Path(os.fsdecode(words[-2])).is_relative_to(path):
                found.append(int(entry.name))
    return found


def _in_namespaces(namespaces: list[str]) -> list[int]:
    return [pid for namespace in namespaces for pid in network.processes(namespace)]


def _parent(pid: int) -> int | None:
    with suppress(OSError, ValueError):
        return int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])
    return None


def _is_zombie(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z"
    except OSError:
        return True


def remove_cgroups(cgroup: str) -> None:
    """Remove a cgroup with all below it, in every hierarchy, after its processes were killed."""
    hierarchies = [CGROUPS] if (CGROUPS / "cgroup.controllers").exists() else sorted(CGROUPS.iterdir())
    for hierarchy in hierarchies:
        top = hierarchy / cgroup.strip("/")
        for _ in range(100):
            if not top.is_dir() or _remove_tree(top):
                break
            time.sleep(0.02)
        with suppress(OSError):
            top.parent.rmdir()


def _remove_tree(top: Path) -> bool:
    """Remove a cgroup tree; return False if an exiting process still holds part of it."""
    for folder, _, _ in os.walk(top, topdown=False):
        try:
            Path(folder).rmdir()
        except FileNotFoundError:
            continue
        except OSError:
            return False
    return True
