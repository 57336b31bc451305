"""The driver `netns`: machines are namespaces of this computer, and start within seconds."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from steersman._base import file_tree
from typing_extensions import override

from host.machine import Machine
from host.membership.store_alarms import read_alarms
from host.plan.cluster_settings import ClusterSettings
from host.progress import Progress
from host.subprocesses import CommandFailed
from lab import network, state_file
from lab.down import take_down
from lab.drivers import description, supervised
from lab.drivers.driver import Status, check_machine
from lab.drivers.local import LocalDriver, at_once
from lab.layout import Lab
from lab.machines import power, process_tree, volumes
from lab.machines.readiness import failing_services
from lab.up import bring_up

STOP_GRACE_S = 5.0


class NetnsDriver(LocalDriver):
    """The machines of a lab that `steer up` started."""

    def __init__(self, lab: Lab, settings: ClusterSettings, config: Path, progress: Progress) -> None:
        """Change a lab; the person's configuration file follows it."""
        self._lab = lab
        self._settings = settings
        self._config = config
        self._progress = progress

    @property
    @override
    def name(self) -> str:
        return self._lab.name

    @property
    @override
    def machines(self) -> list[str]:
        return [machine.name for machine in self._lab.machines]

    @property
    @override
    def nodes(self) -> list[str]:
        return [machine.name for machine in self._lab.nodes]

    def _machine(self, name: str) -> Machine:
        check_machine(self.machines, name)
        return next(machine for machine in self._lab.machines if machine.name == name)

    @override
    def describe(self) -> str:
        return description.dump(
            self.name, description.NETNS, self._lab.control_planes, self._lab.count, supervised.flags(self._settings)
        )

    @override
    def status(self) -> Status:
        from steer.output import printers

        rows: list[list[str]] = []
        healthy = True
        has_uplink = not self._settings.offline or self._settings.registry_port or self._settings.listen
        for machine in (*self._lab.machines, *((self._lab.uplink,) if has_uplink else ())):
            services, all_run = supervised.service_rows(machine)
            rows += services
            healthy = healthy and all_run
        alarms = self._store_alarms()
        return Status("\n\n".join([printers.format_table(supervised.HEADINGS, rows), *alarms]), healthy and not alarms)

    def _store_alarms(self) -> list[str]:
        inside = ("nsenter", f"--net={network.NAMESPACES / self._lab.control.namespace}")
        return read_alarms((str(control.address) for control in self._lab.controls), self._lab.pki, inside)

    @override
    def command(self, machine: str, words: Sequence[str], *, has_terminal: bool = False) -> list[str]:
        return process_tree.shell(self._machine(machine), words or ("bash",))

    @override
    def log_command(self, machine: str, service: str, *, lines: int, follow: bool) -> list[str]:
        return supervised.log_command(self._machine(machine), service, lines=lines, follow=follow)

    @override
    def stop(self, machines: Sequence[str]) -> None:
        self._switch_off(machines, STOP_GRACE_S)

    @override
    def cut(self, machines: Sequence[str]) -> None:
        for machine in map(self._machine, machines):
            # The first control plane's machine has no cable: its network connects the others.
            if machine != self._lab.control:
                network.set_cable(self._lab, machine, is_plugged=False)
        self._switch_off(machines, 0)

    def _switch_off(self, machines: Sequence[str], grace_s: float) -> None:
        chosen = [self._machine(name) for name in machines]
        with state_file.locked(self._lab):
            if set(machines) == set(self.machines):
                # With the uplink.
                process_tree.end_lab(self._lab, grace_s=grace_s)
            else:
                at_once(lambda machine: process_tree.end(machine, grace_s=grace_s), chosen)

    @override
    def start(self, machines: Sequence[str]) -> list[str]:
        chosen = [self._machine(name) for name in machines]
        with state_file.locked(self._lab), asyncio.Runner() as runner:
            changes = bring_up(self._lab, self._settings, self._config, self._progress, runner, only=chosen)
        remarks = [] if changes else [f"{', '.join(machines)}: already running"]
        remarks += [f"warning: a service fails: {service}" for service in failing_services(self._lab)]
        if changes.missing_controls:
            remarks.append(
                f"The cluster does not answer yet: start {changes.missing_controls} more of its control planes."
            )
        return remarks

    @override
    def partition(self, groups: Sequence[Sequence[str]]) -> None:
        control = self._lab.control.name
        # Its namespace has the bridge, so it is connected without a cable.
        ordered = sorted(groups, key=lambda group: control not in group)
        network.separate(
            self._lab.control.namespace, [[name for name in group if name != control] for group in ordered]
        )

    @override
    def heal(self) -> None:
        self.partition([self.machines])

    @override
    def add_node(self, host: str) -> str:
        larger = self._larger(host)
        node = larger.nodes[-1]
        with state_file.locked(larger), asyncio.Runner() as runner:
            bring_up(larger, self._settings, self._config, self._progress, runner, only=[node])
        self._lab = larger
        return node.name

    @override
    def remove_node(self, machine: str) -> None:
        self.check_removable(machine)
        node = self._machine(machine)
        with state_file.locked(self._lab):
            process_tree.end(node, grace_s=STOP_GRACE_S)
            self._lab = replace(self._lab, count=self._lab.count - 1)
            state_file.write(self._lab, self._settings)
            network.remove(node.namespace)
            with suppress(CommandFailed):
                volumes.release(node.home, only_devices=True)
            process_tree.remove_cgroups(f"{self._lab.cgroup}/{node.name}")
            file_tree.remove(node.home)

    @override
    def _running(self) -> list[str]:
        return [each.name for each in (*self._lab.machines, self._lab.uplink) if power.is_on(each.power_lock)]

    @override
    def down(self) -> None:
        with state_file.locked(self._lab):
            take_down(self._lab, self._config)
