"""Service managers, which keep the services of a machine running: systemd, or supervisor where there is none."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Protocol

from host.machine import Machine
from host.services.program import Program, ProgramState


class ServiceManager(Protocol):
    """Starts the services of a machine, and restarts them when they end."""

    name: str

    def apply(self, programs: Sequence[Program], *, log_level: str) -> list[str]:
        """Start these services, restart the ones whose command line has changed, and stop all others.

        Returns:
            The names of the services that were started, restarted or stopped.

        Raises:
            CommandFailed: a program failed.
        """
        ...

    def restart(self, service: str) -> None:
        """Restart one service. Raises CommandFailed."""
        ...

    def states(self) -> list[ProgramState]:
        """Return the states of the services; empty if none is known."""
        ...

    def last_words(self, service: str) -> str:
        """Return the last line that a service has logged."""
        ...

    def logs_command(self, service: str) -> str:
        """Return the command that shows the log of a service."""
        ...

    def remove(self) -> None:
        """Stop all services and forget them. Idempotent."""
        ...


def of_computer(machine: Machine, shutdown_file: Path, guard: Sequence[str] = ()) -> ServiceManager:
    """Return the service manager of this computer. One that starts services at boot runs `guard` before each."""
    # sd_booted() checks the same folder.
    if Path("/run/systemd/system").is_dir():
        from host.services.systemd import Systemd

        return Systemd(shutdown_file, guard=guard)
    from host.services.supervisor import Supervisor

    return Supervisor(machine)
