"""Faults that make machines stand still or crawl: pauses, starved CPU and slow disks."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from host.machine import Machine
from host.subprocesses import run
from lab import network
from tests.e2e.cluster import REPOSITORY, World

# CPU time that a starved machine gets between two stalls.
SLICE_S = 0.05


def firewall(machine: Machine, *rule: str) -> None:
    """Change a rule of a machine's firewall, which netproxy changes as well."""
    run("nsenter", f"--net={network.NAMESPACES / machine.namespace}", "iptables", "--wait", *rule)


def processes_of(machine: Machine) -> set[int]:
    """Return the services of a machine and their descendants, which include the containers."""
    own = Path("/proc/self/ns/pid").readlink()
    found: set[int] = set()
    waiting = network.processes(machine.namespace)
    while waiting:
        pid = waiting.pop()
        with contextlib.suppress(OSError):
            # Clients of the test enter only the machine's network.
            if pid not in found and Path(f"/proc/{pid}/ns/pid").readlink() != own:
                found.add(pid)
                for children in Path(f"/proc/{pid}/task").glob("*/children"):
                    waiting += map(int, children.read_text().split())
    return found


def _send(pids: Iterable[int], number: signal.Signals) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def _stop(machine: Machine) -> None:
    stopped: set[int] = set()
    while new := processes_of(machine) - stopped:
        _send(new, signal.SIGSTOP)
        stopped |= new


def _continue(machine: Machine) -> None:
    _send(processes_of(machine), signal.SIGCONT)


@dataclass(frozen=True)
class Pause:
    """Machines stand still, like paused virtual machines: no process runs, and no packet is answered."""

    machines: tuple[Machine, ...]

    def __str__(self) -> str:
        return f"pause of {' '.join(machine.name for machine in self.machines)}"

    def inject(self, cluster: World) -> None:
        for machine in self.machines:
            # Before the stop: a stopped netproxy may hold the lock of iptables.
            self._change(machine, "--insert")
            _stop(machine)

    def heal(self, cluster: World) -> None:
        for machine in self.machines:
            _continue(machine)
            self._change(machine, "--delete")

    def _change(self, machine: Machine, action: str) -> None:
        firewall(machine, action, "INPUT", "!", "--in-interface", "lo", "--jump", "DROP")


@dataclass(frozen=True)
class StarvedCPU:
    """The processes of a machine run only for moments. Unlike busy loops, this takes nothing from other machines."""

    machine: Machine
    stall_ms: int
    _stalls: list[tuple[threading.Thread, threading.Event]] = field(default_factory=list, compare=False)

    def __str__(self) -> str:
        return f"{self.machine.name} gets {SLICE_S * 1000:g} ms of CPU time every {self.stall_ms} ms"

    def inject(self, cluster: World) -> None:
        is_over = threading.Event()
        thread = threading.Thread(target=self._starve, args=(is_over,), daemon=True)
        thread.start()
        self._stalls.append((thread, is_over))

    def heal(self, cluster: World) -> None:
        while self._stalls:
            thread, is_over = self._stalls.pop()
            is_over.set()
            thread.join()

    def _starve(self, is_over: threading.Event) -> None:
        while not is_over.wait(SLICE_S):
            pids = processes_of(self.machine)
            _send(pids, signal.SIGSTOP)
            is_over.wait(self.stall_ms / 1000)
            _send(pids, signal.SIGCONT)


@dataclass(frozen=True)
class SlowDisk:
    """Writes to the file system of a machine stall. It has to be one of its own, on a block device."""

    machine: Machine
    stall_ms: int
    _stalls: list[subprocess.Popen[str]] = field(default_factory=list, compare=False)

    def __str__(self) -> str:
        return f"writes to the disk of {self.machine.name} take up to {self.stall_ms} ms"

    def inject(self, cluster: World) -> None:
        program = (sys.executable, "-m", "tests.support.stalling_disk", str(self.stall_ms), self.machine.home)
        pipe = subprocess.PIPE
        stall = subprocess.Popen(program, stdin=pipe, stdout=pipe, text=True, cwd=REPOSITORY, start_new_session=True)
        self._stalls.append(stall)
        assert stall.stdout is not None and stall.stdout.readline() == "ready\n"

    def heal(self, cluster: World) -> None:
        while self._stalls:
            stall = self._stalls.pop()
            stall.communicate("")
            assert stall.returncode == 0
