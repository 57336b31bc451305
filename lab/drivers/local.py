"""Base of the drivers whose machines are on this computer, with all files in the lab's folder."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from typing_extensions import override

from host.machine import Machine
from lab import network, state_file
from lab.drivers.driver import Driver, DriverError, check_machine
from lab.layout import Lab, LayoutError
from lab.machines import process_tree, volumes
from lab.snapshots import Snapshots


class LocalDriver(Driver):
    """Machines that this computer makes: any number of nodes, n1, n2, ..., and snapshots of all."""

    _lab: Lab

    @abstractmethod
    def _running(self) -> list[str]:
        """Return the names of what runs."""

    def _check_no_host(self, host: str) -> None:
        if host:
            raise DriverError(f"leave out {host!r}: the lab makes its machines, and gives them names")

    def _larger(self, host: str) -> Lab:
        """Return the lab with a further node."""
        self._check_no_host(host)
        try:
            return replace(self._lab, count=self._lab.count + 1)
        except LayoutError as error:
            raise DriverError(str(error)) from error

    @override
    def check_removable(self, machine: str) -> None:
        check_machine(self.machines, machine)
        if len(self.nodes) == 1:
            raise DriverError(f"{self.nodes[0]} is the last node; steer lab down {self.name} deletes the lab")
        if machine != self.nodes[-1]:
            raise DriverError(f"only the last node can be removed, which is {self.nodes[-1]}")

    @property
    def _snapshots(self) -> Snapshots:
        return Snapshots(self._lab.home)

    @override
    def snapshots(self) -> list[str]:
        return self._snapshots.names()

    @override
    def save_snapshot(self, name: str) -> None:
        with state_file.locked(self._lab):
            self._check_stopped()
            volumes.release(self._lab.home)
            self._snapshots.save(name)

    @override
    def restore_snapshot(self, name: str) -> None:
        with state_file.locked(self._lab):
            self._check_stopped()
            volumes.release(self._lab.home)
            self._snapshots.restore(name)
            # The number of machines may be another one.
            namespaces = network.namespaces(self._lab.namespace_prefix)
            process_tree.end_all(namespaces, grace_s=0)
            for namespace in namespaces:
                network.remove(namespace)

    @override
    def delete_snapshot(self, name: str) -> None:
        self._snapshots.delete(name)

    def _check_stopped(self) -> None:
        if running := self._running():
            raise DriverError(f"{', '.join(running)}: still running; steer lab stop {self.name} stops the lab")


def at_once(work: Callable[[Machine], None], machines: Sequence[Machine]) -> None:
    """Do the same for several machines at once. Raises the first failure after all have ended."""
    with ThreadPoolExecutor(max(1, len(machines))) as pool:
        list(pool.map(work, machines))
