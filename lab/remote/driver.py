"""Base of the drivers whose machines are reached by ssh."""

from __future__ import annotations

from collections.abc import Sequence

from typing_extensions import override

from host.services.systemd import PREFIX
from host.settings import HOME
from lab.drivers.driver import Driver, DriverError, Status, check_machine
from lab.remote.cluster import RemoteCluster, RemoteFailed
from lab.remote.inventory import RemoteMachine

_LOGS = f"""\
if [ -d /run/systemd/system ]; then
    exec journalctl --no-pager --lines="$1" $2 --unit="{PREFIX}${{3:-*}}"
fi
cd {HOME}/logs
if [ -n "$3" ]; then set -- "$1" "$2" "$3.log"; else set -- "$1" "$2" *.log; fi
lines=$1 follow=$2
shift 2
exec tail --lines="$lines" $follow "$@"
"""


class RemoteDriver(Driver):
    """Machines with a cluster that `steer init` and `steer join` have made."""

    def __init__(self, cluster: RemoteCluster) -> None:
        self._cluster = cluster

    @property
    @override
    def name(self) -> str:
        return self._cluster.inventory.name

    @property
    @override
    def machines(self) -> list[str]:
        return [machine.name for machine in self._cluster.inventory.machines]

    @property
    @override
    def nodes(self) -> list[str]:
        return [machine.name for machine in self._cluster.inventory.nodes]

    def _machine(self, name: str) -> RemoteMachine:
        check_machine(self.machines, name)
        return next(machine for machine in self._cluster.inventory.machines if machine.name == name)

    @override
    def node_name(self, machine: str) -> str:
        settings = self._cluster.settings(self._machine(machine))
        if settings is None:
            raise DriverError(f"{machine} is in no cluster; steer lab up adds it")
        return settings.name

    @override
    def status(self) -> Status:
        return self._services(self.machines)

    def _services(self, machines: Sequence[str]) -> Status:
        """Ask some machines for their services."""

        def ask(machine: RemoteMachine) -> tuple[str, bool]:
            try:
                return self._cluster.steer(machine, "status", self._cluster.name_flag), True
            except RemoteFailed as error:
                return f"{error}\n", False

        found = self._cluster.on_each([self._machine(name) for name in machines], ask)
        return Status("\n".join(text for text, _ in found), all(is_healthy for _, is_healthy in found))

    @override
    def command(self, machine: str, words: Sequence[str], *, has_terminal: bool = False) -> list[str]:
        return self._cluster.command(self._machine(machine), words, has_terminal=has_terminal)

    @property
    def remote(self) -> RemoteCluster:
        """Runs commands on the machines."""
        return self._cluster

    @override
    def log_command(self, machine: str, service: str, *, lines: int, follow: bool) -> list[str]:
        words = ("sh", "-c", _LOGS, "logs", str(lines), "--follow" if follow else "", service)
        return self._cluster.command(self._machine(machine), words)
