"""Power of a machine: it is a process of this computer, in the network namespace of the lab."""

from __future__ import annotations

import os
import signal
import subprocess
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from host.machine import Machine
from host.subprocesses import CommandFailed
from lab import network
from lab.machines import power

OFF_WITHIN_S = 10.0


def start(machine: Machine, command: Sequence[str]) -> None:
    """Run the process of a machine that is off; return at once. Its output goes to `console.log`.

    A machine without a network namespace runs in that of this computer.
    """
    inside = ["nsenter", f"--net={network.NAMESPACES / machine.namespace}"] if machine.namespace else []
    machine.home.mkdir(parents=True, exist_ok=True)
    with console_of(machine).open("wb") as console, power.switched_on(machine.power_lock) as lock:
        # The console must not be a file.
        printer = subprocess.Popen(
            ["cat"],
            stdin=subprocess.PIPE,
            stdout=console,
            stderr=subprocess.STDOUT,
            cwd="/",
            start_new_session=True,
        )
        kernel = subprocess.Popen(
            [*inside, *command],
            stdin=subprocess.DEVNULL,
            stdout=printer.stdin,
            stderr=subprocess.STDOUT,
            cwd="/",
            start_new_session=True,
            pass_fds=[lock],
        )
    assert printer.stdin is not None
    printer.stdin.close()
    _pid_file(machine).write_text(str(kernel.pid))


def console_of(machine: Machine) -> Path:
    """Return the file with the output of a machine since its last start."""
    return machine.home / "console.log"


def is_on(machine: Machine) -> bool:
    """Return whether a machine runs."""
    return bool(power.is_on(machine.power_lock))


def cut(machine: Machine) -> None:
    """Cut the power: all data that is not on the disk is lost. Idempotent.

    Raises:
        CommandFailed: a process does not end.
    """
    if not is_on(machine):
        return
    # While the lock is held, no other process can have the number.
    with suppress(ProcessLookupError):
        os.killpg(int(_pid_file(machine).read_text()), signal.SIGKILL)
    wait_until_off(machine, OFF_WITHIN_S)


def send_signal(machine: Machine, number: signal.Signals) -> None:
    """Send a signal to the main process of a machine, if it is on."""
    if is_on(machine):
        with suppress(ProcessLookupError):
            os.kill(int(_pid_file(machine).read_text()), number)


def wait_until_off(machine: Machine, timeout_s: float) -> None:
    """Wait until a machine is off. Raises CommandFailed."""
    deadline = time.monotonic() + timeout_s
    while is_on(machine):
        if time.monotonic() > deadline:
            raise CommandFailed([machine.name], f"is still on after {timeout_s:g} s; see {console_of(machine)}")
        time.sleep(0.05)


def _pid_file(machine: Machine) -> Path:
    return machine.home / "kernel.pid"
