"""The driver `ssh`: machines that exist already, from a file that lists them."""

from __future__ import annotations

import time
from collections.abc import Sequence
from pathlib import Path

from steersman import config as client_config
from typing_extensions import override

from host.progress import Progress
from host.subprocesses import run
from lab.drivers import document
from lab.drivers.driver import DriverError
from lab.remote import cluster as clusters
from lab.remote import firewall, inventory, known_labs
from lab.remote.cluster import RemoteCluster, RemoteFailed
from lab.remote.driver import RemoteDriver
from lab.remote.inventory import Inventory, RemoteMachine

SWITCHED_WITHIN_S = 180.0
_POLL_S = 1.0


class SshDriver(RemoteDriver):
    """Machines that ssh reaches. Their power has a switch if the file has commands for it."""

    def __init__(self, described: Inventory, file: Path, config: Path, progress: Progress) -> None:
        """Change a cluster; its file and the person's configuration follow it."""
        self._file = file
        super().__init__(RemoteCluster(described))
        self._config = config
        self._progress = progress

    def up(self) -> list[str]:
        """Make the cluster, or add its new machines; return the hosts that were added."""
        outcome = self._bring_up()
        outcome.check_complete()
        return outcome.added

    def _bring_up(self) -> clusters.Outcome:
        outcome = clusters.bring_up(self._cluster, self._progress)
        client_config.save(self._config, outcome.context)
        known_labs.remember(self._config, self.name, self._file)
        return outcome

    @override
    def describe(self) -> str:
        return self._file.read_text()

    @override
    def stop(self, machines: Sequence[str]) -> None:
        self._switch("stop", machines, is_on=False)

    @override
    def cut(self, machines: Sequence[str]) -> None:
        self._switch("cut", machines, is_on=False)

    @override
    def start(self, machines: Sequence[str]) -> list[str]:
        self._switch("start", machines, is_on=True)
        return []

    def _switch(self, action: str, machines: Sequence[str], *, is_on: bool) -> None:
        """Switch machines on or off with the commands of the file, and wait for it."""
        chosen = [self._machine(name) for name in machines]
        command = self._cluster.inventory.power.get(action)
        if not command:
            raise DriverError(
                f"{self._file} does not say how to {action} a machine; add a command, such as:\n"
                f"  power: {{{action}: 'virsh {action} \"$MACHINE\"'}}"
            )

        def switch(machine: RemoteMachine) -> None:
            given = {"MACHINE": machine.name, "HOST": machine.host}
            run("env", *(f"{key}={value}" for key, value in given.items()), "sh", "-c", command)
            deadline = time.monotonic() + SWITCHED_WITHIN_S
            while self._answers(machine) != is_on:
                if time.monotonic() > deadline:
                    state = "does not answer" if is_on else "still answers"
                    raise RemoteFailed(f"{machine.name}: {state} {SWITCHED_WITHIN_S:g} s after: {command}")
                time.sleep(_POLL_S)

        self._cluster.on_each(chosen, switch)

    def _answers(self, machine: RemoteMachine) -> bool:
        try:
            self._cluster.run(machine, "true")
        except RemoteFailed:
            return False
        return True

    @override
    def partition(self, groups: Sequence[Sequence[str]]) -> None:
        machines = self._cluster.inventory.machines
        found = self._cluster.on_each(machines, self._cluster.settings)
        addresses = {each.name: known.address for each, known in zip(machines, found, strict=True) if known is not None}

        def separate(machine: RemoteMachine) -> None:
            own = next(group for group in groups if machine.name in group)
            peers = [address for name, address in addresses.items() if name not in own]
            self._cluster.run(machine, "sh", stdin=firewall.separation(peers))

        self._cluster.on_each(machines, separate)

    @override
    def heal(self) -> None:
        self._cluster.on_each(
            self._cluster.inventory.machines, lambda machine: self._cluster.run(machine, "sh", stdin=firewall.healing())
        )

    @override
    def add_node(self, host: str) -> str:
        if not host:
            raise DriverError(f"name the host of the new node, such as: steer lab add-node {self._file} 10.0.0.4")
        content = document.load(self._file)
        larger = inventory.parse({**content, "machines": [*content["machines"], {"host": host}]}, self._file)
        # Refuses machines that cannot be used before the file is changed.
        RemoteCluster(larger).settings(larger.machines[-1])
        document.add_item(self._file, "machines", {"host": host})
        self._cluster = RemoteCluster(larger)
        outcome = self._bring_up()
        if larger.machines[-1] in outcome.unreachable:
            outcome.check_complete()
        for message in outcome.unreachable.values():
            self._progress.warn(message)
        return larger.machines[-1].name

    @override
    def check_removable(self, machine: str) -> None:
        if self._machine(machine).has_control_plane:
            raise DriverError(f"{machine} has a control plane; docs/install.md says how to remove one")

    @override
    def remove_node(self, machine: str) -> None:
        self.check_removable(machine)
        chosen = self._machine(machine)
        self._cluster.steer(chosen, "reset", "--yes")
        document.remove_item(self._file, "machines", self.machines.index(machine))

    @override
    def snapshots(self) -> list[str]:
        raise self._no_snapshots()

    @override
    def save_snapshot(self, name: str) -> None:
        raise self._no_snapshots()

    @override
    def restore_snapshot(self, name: str) -> None:
        raise self._no_snapshots()

    @override
    def delete_snapshot(self, name: str) -> None:
        raise self._no_snapshots()

    def _no_snapshots(self) -> DriverError:
        return DriverError(
            "the disks of machines that ssh reaches cannot be copied; save the cluster with:\n"
            f"  steer backup --name {self.name} {self.name}.backup"
        )

    @override
    def down(self) -> None:
        clusters.take_down(self._cluster, self._progress)
        known_labs.forget(self._config, self.name)
        client_config.remove(self._config, self.name)
