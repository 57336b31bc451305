"""The processes of a simulated cluster: a supervisor, and the services below it."""

from __future__ import annotations

import os
import signal
import time
from contextlib import suppress
from pathlib import Path

from host.deadline import Deadline
from host.errors import ClusterError
from lab.layout import Lab

POLL_S = 0.02
STOP_GRACE_S = 5.0
KILL_S = 10.0
_SUPERVISOR = "host.services.supervisord"
# In the order in which they stop: each needs the later ones for its last writes.
_SERVICES = (("addons.kube_api", "lab.simulated.nodes", "controllers", "scheduler"), ("apiserver",), ("store",))
# Of each module, the argument that is in the cluster's directory.
_ARGUMENTS = {
    _SUPERVISOR: "{}/supervisor.conf",
    "lab.simulated.nodes": "--lab={}",
    "addons.kube_api": "--config={}/pki/kube-api.config",
    "controllers": "--certificates-dir={}/pki",
    "scheduler": "--socket={}/scheduler.sock",
    "apiserver": "--socket={}/apiserver.sock",
    "store": "--data-dir={}/store",
}


def find(lab: Lab) -> dict[int, str]:
    """Return the modules of the cluster's processes by their ids, including services whose supervisor was killed.

    It goes by command lines, because a recorded id belongs to another program after a reboot.
    """
    found = {}
    for entry in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            match os.fsdecode((entry / "cmdline").read_bytes()).split("\0"):
                case [_, "-m", module, *arguments] if module in _ARGUMENTS:
                    is_ours = os.geteuid() in (0, entry.stat().st_uid)
                    if is_ours and _ARGUMENTS[module].format(lab.home) in arguments:
                        found[int(entry.name)] = module
    return found


def is_supervised(lab: Lab) -> bool:
    """Return whether the cluster's supervisor runs, even if its socket was removed."""
    return _SUPERVISOR in find(lab).values()


def end(lab: Lab, *, grace_s: float = STOP_GRACE_S) -> None:
    """End all processes of a cluster; each service has `grace_s` seconds to exit. Idempotent.

    Raises:
        ClusterError: a process outlives SIGKILL.
    """
    # The supervisor would start the services again.
    _signal(lab, (_SUPERVISOR,), signal.SIGKILL, KILL_S)
    for modules in _SERVICES if grace_s else ():
        _signal(lab, modules, signal.SIGTERM, grace_s)
    if left := _signal(lab, tuple(_ARGUMENTS), signal.SIGKILL, KILL_S):
        raise ClusterError(f"process {left[0]} of the cluster {lab.name!r} does not end; it may wait for a disk")


def _signal(lab: Lab, modules: tuple[str, ...], number: signal.Signals, timeout_s: float) -> list[int]:
    """Send a signal to the processes of some modules, and wait for their end; return the remaining ones."""
    pids = [pid for pid, module in find(lab).items() if module in modules]
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)
    deadline = Deadline(timeout_s)
    while (pids := [pid for pid in pids if not has_ended(pid)]) and not deadline.has_passed():
        time.sleep(POLL_S)
    return pids


def has_ended(pid: int) -> bool:
    """Return whether a process has closed its ports. In a container without an init process, it stays a zombie."""
    try:
        status = Path(f"/proc/{pid}/status").read_text()
    except OSError:
        return True
    return "State:\tZ" in status and "Threads:\t1\n" in status
