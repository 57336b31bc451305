"""Starts machines of a lab: process trees with their own namespaces.

`python -m lab.machines.launcher` reads an order from each line of its input, and answers with an empty line when the
machine has started. With `--load` it imports the modules of all services first. Machines are its forks, so that they
share the memory of these modules.
"""

from __future__ import annotations

import ctypes
import json
import os
import signal
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path

from host.services import preload
from lab.machines import cgroups, power

# By program, a module that imports nearly all of its code.
PROGRAMS = {
    "host.services.supervisord": "supervisor.supervisord",
    **preload.SERVICES,
    "controllers.cloud": "controllers.cloud.bootstrap",
    "lab.cloud": "lab.cloud.provider",
}
# Flags of unshare(2).
_MOUNTS, _HOST_NAME, _IPC, _PIDS = 0x00020000, 0x04000000, 0x08000000, 0x20000000


@dataclass(frozen=True)
class Order:
    """A machine to start.

    Attributes:
        lock: its power lock.
        log: file that gets its output.
        network: file of its network namespace; empty: the computer's own, with its host name.
        boot: command that prepares the machine in its namespaces.
        command: the command line of its first process.
        environment: variables of its processes.
        cgroup: cgroup of the machine; empty: that of the caller.
    """

    lock: str
    log: str
    network: str
    boot: list[str]
    command: list[str]
    environment: Mapping[str, str]
    cgroup: str = ""

    def dump(self) -> str:
        """Return the order as a line."""
        return f"{json.dumps(asdict(self))}\n"


def _start(order: Order) -> None:
    """Become the process that waits for the first process of a machine."""
    os.setsid()
    os.chdir("/")
    if order.cgroup:
        cgroups.enter(order.cgroup)
    for file, flags, numbers in (
        (os.devnull, os.O_RDONLY, (0,)),
        (order.log, os.O_WRONLY | os.O_APPEND | os.O_CREAT, (1, 2)),
    ):
        opened = os.open(file, flags, 0o644)
        for number in numbers:
            os.dup2(opened, number)
        os.close(opened)
    libc = ctypes.CDLL(None, use_errno=True)
    if order.network:
        namespace = os.open(order.network, os.O_RDONLY)
        _check(libc.setns(namespace, 0), order.network)
        os.close(namespace)
    _check(libc.unshare(_MOUNTS | _PIDS | (_HOST_NAME | _IPC if order.network else 0)), "unshare")
    first = os.fork()
    if first:
        # The signals are for the first process.
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_IGN)
        preload.show_command_line(["machine", *order.command])
        os._exit(os.waitstatus_to_exitcode(os.waitpid(first, 0)[1]) & 0xFF)
    subprocess.run(order.boot, check=True, env=dict(order.environment))
    preload.run(order.command, order.environment)
    os.execve(order.command[0], order.command, dict(order.environment))


def _check(result: int, what: str) -> None:
    if result:
        error = ctypes.get_errno()
        raise OSError(error, os.strerror(error), what)


def main() -> None:
    """Start machines until the input ends."""
    if sys.argv[1:] == ["--load"]:
        preload.load(PROGRAMS)
    for line in sys.stdin:
        order = Order(**json.loads(line))
        # The fork inherits the lock.
        with power.switched_on(Path(order.lock)):
            if os.fork() == 0:
                try:
                    _start(order)
                except (OSError, subprocess.SubprocessError) as error:
                    print(f"error: cannot start the machine: {error}", file=sys.stderr, flush=True)
                finally:
                    os._exit(1)
        print(flush=True)


if __name__ == "__main__":
    main()
