"""The supervisor of each machine: its configuration and its RPC interface."""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
import time
import xmlrpc.client
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from typing_extensions import override

from host.deadline import Deadline
from host.errors import ClusterError
from host.machine import Machine
from host.services import http_proxy, oom_score
from host.services.manager import ServiceManager
from host.services.program import BUILD_VARIABLE, Program, ProgramState, in_stop_order
from host.subprocesses import CommandFailed

START_S, STOP_S = 20.0, 30.0

_SUPERVISOR = """\
[supervisord]
nodaemon = true
{user}
logfile = {logs}/supervisord.log
logfile_maxbytes = 1MB
logfile_backups = 1
pidfile = {home}/supervisord.pid
directory = /
childlogdir = {logs}

[unix_http_server]
file = {socket}
chmod = 0700

[rpcinterface:supervisor]
supervisor.rpcinterface_factory = supervisor.rpcinterface:make_main_rpcinterface
"""

# A killed service is started again at once, for ever; one that dies as soon as it starts is given more and more time.
_PROGRAM = """
[program:{name}]
command = {command}
autorestart = true
startsecs = 1
startretries = 1000000
stopwaitsecs = {stop_wait_s}
stopsignal = TERM
redirect_stderr = true
stdout_logfile = {logs}/{name}.log
stdout_logfile_maxbytes = 10MB
stdout_logfile_backups = 1
"""


def configuration(machine: Machine, programs: Sequence[Program], *, log_level: str = "info", build: str = "") -> str:
    """Return a machine's supervisor configuration; Steersman's services log at `log_level`.

    With `build`, a version of Steersman, `read_changes` reports its services as changed if they run another one.
    """
    # The setting only silences a warning for root. The user of a container may have no name.
    user = "user = root" if os.geteuid() == 0 else ""
    text = _SUPERVISOR.format(user=user, logs=machine.logs, home=machine.home, socket=machine.supervisor_socket)
    for program in programs:
        # A percent sign begins an expansion in supervisor's files.
        command = shlex.join(program.nice_words(log_level)).replace("%", "%%")
        text += _PROGRAM.format(name=program.name, command=command, logs=machine.logs, stop_wait_s=program.stop_wait_s)
        if program.priority:
            text += f"priority = {program.priority}\n"
        variables = [f'{oom_score.VARIABLE}="{program.oom_score_adj}"'] if program.oom_score_adj else []
        if build and program.is_own:
            variables.append(_build_variable(build))
        if variables:
            text += f"environment = {','.join(variables)}\n"
    return text


def is_of_other_build(machine: Machine, build: str) -> bool:
    """Return whether a machine has a configuration that was not written for a build."""
    return machine.supervisor_config.exists() and _build_variable(build) not in machine.supervisor_config.read_text()


def _build_variable(build: str) -> str:
    return f'{BUILD_VARIABLE}="{build}"'


class SupervisorAway(ClusterError):
    """A machine's supervisor does not answer; the machine is not running."""

    def __init__(self, machine: Machine) -> None:
        super().__init__(f"machine {machine.name} is not running")
        self.machine = machine


def states(machine: Machine) -> list[ProgramState]:
    """Return the states of a machine's services.

    Raises:
        SupervisorAway: the machine is not running.
    """
    found: Any = _call(machine, "supervisor.getAllProcessInfo")
    return [
        ProgramState(
            info["name"],
            info["statename"],
            info["pid"],
            float(info["start"]),
            is_failing=bool(info["stop"]) and info["statename"] in ("STARTING", "BACKOFF", "FATAL"),
        )
        for info in found
    ]


def is_running(machine: Machine) -> bool:
    """Return whether a machine runs: its supervisor answers."""
    try:
        states(machine)
    except SupervisorAway:
        return False
    return True


@dataclass(frozen=True)
class Update:
    """Names of services whose configuration differs from what runs."""

    machine: Machine
    added: tuple[str, ...]
    changed: tuple[str, ...]
    removed: tuple[str, ...]

    @property
    def services(self) -> list[str]:
        """All of them."""
        return sorted((*self.added, *self.changed, *self.removed))


def stopped_services(machine: Machine) -> list[str]:
    """Return the services that a machine's supervisor does not start by itself.

    Raises:
        SupervisorAway: the machine is not running.
    """
    return [state.name for state in states(machine) if state.state in ("STOPPED", "EXITED", "FATAL")]


def read_changes(machine: Machine, reconfigured: Collection[str] = ()) -> Update | None:
    """Reload a running supervisor's configuration file; return None if nothing changed.

    Args:
        machine: the machine.
        reconfigured: services whose own configuration files have changed.

    Raises:
        SupervisorAway: the machine is not running.
    """
    [[added, changed, removed]] = _call(machine, "supervisor.reloadConfig")
    changed = {*changed, *reconfigured}.difference(added, removed)
    return Update(machine, tuple(added), tuple(changed), tuple(removed)) if added or changed or removed else None


def restart(update: Update) -> None:
    """Restart services with a changed configuration.

    Raises:
        SupervisorAway: the machine is not running.
    """
    for name in in_stop_order((*update.changed, *update.removed)):
        _call(update.machine, "supervisor.stopProcessGroup", name)
        _call(update.machine, "supervisor.removeProcessGroup", name)
    for name in (*update.added, *update.changed):
        _call(update.machine, "supervisor.addProcessGroup", name)


class Supervisor(ServiceManager):
    """Runs the services of this computer below a supervisor, which a reboot ends."""

    name = "supervisor"

    def __init__(self, machine: Machine) -> None:
        """Run the services of a machine."""
        self._machine = machine

    @override
    def apply(self, programs: Sequence[Program], *, log_level: str) -> list[str]:
        machine = self._machine
        machine.logs.mkdir(parents=True, exist_ok=True)
        machine.supervisor_config.write_text(configuration(machine, programs, log_level=log_level))
        if not is_running(machine):
            self._start()
            return [program.name for program in programs]
        update = read_changes(machine)
        if update is not None:
            restart(update)
        for state in states(machine):
            # After many failures the next attempt is minutes away, although the cause may be gone.
            if state.state == "BACKOFF":
                with suppress(xmlrpc.client.Fault):
                    _call(machine, "supervisor.stopProcess", state.name)
        stopped = stopped_services(machine)
        for name in stopped:
            _call(machine, "supervisor.startProcess", name, False)
        return sorted({*(update.services if update else ()), *stopped})

    def _start(self) -> None:
        machine = self._machine
        machine.supervisor_socket.unlink(missing_ok=True)
        command = [sys.executable, "-m", "host.services.supervisord", "--configuration", str(machine.supervisor_config)]
        log = machine.logs / "machine.log"
        # All services would inherit the proxies of the shell, and keep them after a change of the file.
        variables = http_proxy.without(os.environ) if http_proxy.FILE.exists() else None
        with log.open("wb") as output:
            process = subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                cwd="/",
                env=variables,
                start_new_session=True,
            )
        if not _eventually(lambda: is_running(machine) or process.poll() is not None, START_S) or process.poll():
            raise CommandFailed(command, log.read_text(errors="replace")[-500:])

    @override
    def restart(self, service: str) -> None:
        _call(self._machine, "supervisor.stopProcess", service)
        _call(self._machine, "supervisor.startProcess", service, False)

    @override
    def states(self) -> list[ProgramState]:
        try:
            return states(self._machine)
        except SupervisorAway:
            return []

    @override
    def last_words(self, service: str) -> str:
        log = self._machine.logs / f"{service}.log"
        lines = log.read_text(errors="replace").strip().splitlines() if log.exists() else []
        return lines[-1] if lines else ""

    @override
    def logs_command(self, service: str) -> str:
        return f"tail -f {self._machine.logs / service}.log"

    @override
    def remove(self) -> None:
        try:
            pid = _call(self._machine, "supervisor.getPID")
            _call(self._machine, "supervisor.shutdown")
        except SupervisorAway:
            return
        except xmlrpc.client.Fault as error:
            # It is shutting down already.
            raise CommandFailed(["supervisord"], f"cannot be stopped: {error.faultString}; try again") from error
        if not _eventually(lambda: _has_ended(pid), STOP_S):
            raise CommandFailed(["supervisord"], f"did not stop within {STOP_S:g} s")


def _has_ended(pid: int) -> bool:
    # A supervisor that this very process has started stays a zombie until it is reaped.
    with suppress(ChildProcessError):
        os.waitpid(pid, os.WNOHANG)
    return not Path(f"/proc/{pid}").exists()


def _eventually(holds: Callable[[], bool], timeout_s: float) -> bool:
    deadline = Deadline(timeout_s)
    while not holds():
        if deadline.has_passed():
            return False
        time.sleep(0.05)
    return True


def _call(machine: Machine, method: str, *arguments: Any) -> Any:
    from supervisor.xmlrpc import SupervisorTransport

    if not Path(machine.supervisor_socket).exists():
        raise SupervisorAway(machine)
    transport = SupervisorTransport(None, None, f"unix://{machine.supervisor_socket}")
    proxy = xmlrpc.client.ServerProxy("http://127.0.0.1", transport=transport)
    try:
        target: Any = proxy
        for part in method.split("."):
            target = getattr(target, part)
        return target(*arguments)
    except OSError as error:
        raise SupervisorAway(machine) from error
    finally:
        transport.close()
