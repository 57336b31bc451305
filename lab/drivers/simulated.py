"""The driver `simulated`: the control plane is a group of the user's processes, and one of them plays all nodes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from steer.output import printers
from steer.why.facts import join_names
from steersman.rules.nodes.simulated import NO_CONTAINERS
from typing_extensions import override

from host.membership.store_alarms import read_alarms
from host.plan.common_flags import APISERVER_PORT, STORE_PORT
from host.progress import Progress
from host.services import supervisor
from lab.drivers import description, supervised
from lab.drivers.driver import DriverError, Status, check_machine
from lab.drivers.local import LocalDriver
from lab.simulated import ports, processes, services, state, up
from lab.simulated.state import CONTROL, Simulation

NAMES_MAX = 20


class SimulatedDriver(LocalDriver):
    """The machines of `steer up --simulated`. While `control` is off, the cluster has no processes."""

    def __init__(self, simulation: Simulation, config: Path, progress: Progress) -> None:
        """Change a cluster; the user's configuration file follows it."""
        self._lab = simulation.lab
        self._config = config
        self._progress = progress

    def _read(self) -> Simulation:
        known = state.read(self._lab)
        if known is None:
            raise DriverError(f"the cluster {self.name!r} was deleted")
        return known

    @contextmanager
    def _locked(self, machines: Sequence[str] = ()) -> Iterator[Simulation]:
        """Lock the cluster, check that it has some machines, and yield its current state."""
        with up.locked(self._lab):
            known = self.machines
            for unknown in set(machines).difference(known):
                check_machine(known, unknown)
            yield self._read()

    @property
    @override
    def name(self) -> str:
        return self._lab.name

    @property
    @override
    def machines(self) -> list[str]:
        return [CONTROL, *self.nodes]

    @property
    @override
    def nodes(self) -> list[str]:
        return self._read().nodes

    @override
    def describe(self) -> str:
        known = self._read()
        return description.dump(self.name, description.SIMULATED, 1, known.count, supervised.flags(known.settings))

    @override
    def status(self) -> Status:
        known = self._read()
        # The supervisor says STARTING for a second, and `steer up` may have returned before.
        rows, is_healthy = supervised.service_rows(known.control, ("STARTING", "RUNNING"))
        problems = [
            f"{text}: {join_names(sorted(names), NAMES_MAX)}; steer lab {verb} {self.name} brings them back"
            for names, text, verb in ((known.stopped, "Stopped", "start"), (known.isolated, "Cut off", "heal"))
            if names
        ]
        if supervisor.is_running(known.control):
            problems += read_alarms([ports.address(known, STORE_PORT)], self._lab.pki)
        else:
            problems = [f"The cluster is stopped; {known.start_command} starts it."]
        summary = f"{NO_CONTAINERS.capitalize()}. Its apiserver is at {ports.address(known, APISERVER_PORT)}."
        table = printers.format_table(supervised.HEADINGS, rows)
        return Status("\n".join([table, "", summary, *problems]), is_healthy and not problems)

    @override
    def command(self, machine: str, words: Sequence[str], *, has_terminal: bool = False) -> list[str]:
        check_machine(self.machines, machine)
        raise DriverError(f"{machine} has no shell: {NO_CONTAINERS}; its files are in {self._lab.home}")

    @override
    def log_command(self, machine: str, service: str, *, lines: int, follow: bool) -> list[str]:
        check_machine(self.machines, machine)
        chosen = service if machine == CONTROL else services.NODES
        return supervised.log_command(self._read().control, chosen, lines=lines, follow=follow)

    @override
    def stop(self, machines: Sequence[str]) -> None:
        self._switch_off(machines, processes.STOP_GRACE_S)

    @override
    def cut(self, machines: Sequence[str]) -> None:
        self._switch_off(machines, 0)

    def _switch_off(self, machines: Sequence[str], grace_s: float) -> None:
        with self._locked(machines) as known:
            if CONTROL in machines:
                processes.end(self._lab, grace_s=grace_s)
            state.write(replace(known, stopped=known.stopped.union(machines) - {CONTROL}))

    @override
    def start(self, machines: Sequence[str]) -> list[str]:
        with self._locked(machines) as known:
            wanted = replace(known, stopped=known.stopped.difference(machines))
            was_running = supervisor.is_running(known.control)
            if CONTROL not in machines and not was_running:
                state.write(wanted)
                return [f"The cluster does not answer yet: steer lab start {self.name} {CONTROL}"]
            up.bring_up(wanted, self._config, self._progress)
        return [f"{join_names(machines, NAMES_MAX)}: already running"] if was_running and wanted == known else []

    @override
    def partition(self, groups: Sequence[Sequence[str]]) -> None:
        isolated = frozenset(name for group in groups if CONTROL not in group for name in group)
        with self._locked() as known:
            state.write(replace(known, isolated=isolated))

    @override
    def heal(self) -> None:
        self.partition([])

    @override
    def add_node(self, host: str) -> str:
        self._check_no_host(host)
        with self._locked() as known:
            return up.bring_up(replace(known, count=known.count + 1), self._config, self._progress).nodes[-1]

    @override
    def remove_node(self, machine: str) -> None:
        with self._locked() as known:
            self.check_removable(machine)
            others = replace(known, stopped=known.stopped - {machine}, isolated=known.isolated - {machine})
            state.write(replace(others, count=known.count - 1))

    @override
    def _running(self) -> list[str]:
        return [CONTROL] if processes.find(self._lab) else []

    @override
    def save_snapshot(self, name: str) -> None:
        with self._locked():
            self._check_stopped()
            self._snapshots.save(name)

    @override
    def restore_snapshot(self, name: str) -> None:
        with self._locked():
            self._check_stopped()
            self._snapshots.restore(name)

    @override
    def down(self) -> None:
        with up.locked(self._lab):
            up.take_down(self._lab, self._config)
