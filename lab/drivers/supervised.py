"""Status, logs and flags of the labs of `steer up`, whose services run below supervisors on this machine."""

from __future__ import annotations

import time
from collections.abc import Container

from host.machine import Machine
from host.plan.cluster_settings import UP, ClusterSettings, flags_of
from host.services import supervisor
from lab.drivers.driver import DriverError

HEADINGS = ["MACHINE", "ADDRESS", "SERVICE", "STATE", "FOR", "LOG"]


def service_rows(machine: Machine, healthy: Container[str] = ("RUNNING",)) -> tuple[list[list[str]], bool]:
    """Return a row for each service of a machine, and whether all of them are in a healthy state."""
    from steer.columns import cells

    try:
        states = supervisor.states(machine)
    except supervisor.SupervisorAway:
        return [[machine.name, str(machine.address), "-", "DOWN", "-", str(machine.logs)]], False
    rows = []
    for state in states:
        since = cells.duration(max(0, int(time.time() - state.since))) if state.since else "-"
        log = str(machine.logs / f"{state.name}.log")
        rows.append([machine.name, str(machine.address), state.name, state.state, since, log])
    return rows, all(state.state in healthy and not state.is_failing for state in states)


def log_command(machine: Machine, service: str, *, lines: int, follow: bool) -> list[str]:
    """Return the command line that shows the last lines of a service's log, or of all if it is empty."""
    logs = {path.stem: path for path in sorted(machine.logs.glob("*.log"))}
    if service and service not in logs:
        raise DriverError(f"{machine.name} has no service {service!r}; logs: {', '.join(logs)}")
    chosen = [logs[service]] if service else list(logs.values())
    return ["tail", f"--lines={lines}", *(["--follow=name"] if follow else []), *map(str, chosen)]


def flags(settings: ClusterSettings) -> dict[str, object]:
    """Return the flags of `steer up` for settings that are not the default. The registry is left out."""
    found = {}
    for name, flag in flags_of(UP).items():
        value = getattr(settings, name)
        if value != getattr(ClusterSettings, name) and name not in ("registry_port", "registries"):
            word = next((word for word, each in flag.choices.items() if each == value), value)
            found[flag.name] = ",".join(word) if isinstance(word, tuple) else word
    return found
