"""Base of the drivers whose machines have a kernel, a disk and a power switch, and `steer init` and `join` inside.

/var/lib/steersman/lab/NAME/lab.yaml        the file of the lab
/var/lib/steersman/lab/NAME/ssh             configuration with which ssh reaches its machines
/var/lib/steersman/lab/NAME/machines/n1/    disk and console of a machine
"""

from __future__ import annotations

import asyncio
import os
import time
from abc import abstractmethod
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import ClassVar

from steersman import config as client_config
from steersman._base import atomic_file, file_tree, formats
from steersman.client import connect
from steersman.server.pki import write_private
from typing_extensions import override

from host import requirements
from host.machine import Machine
from host.progress import Progress
from host.requirements import RequirementsMissing
from lab import state_file
from lab.down import take_down
from lab.drivers import description, document
from lab.drivers.description import Description
from lab.drivers.driver import DriverError
from lab.drivers.local import LocalDriver, at_once
from lab.layout import BALANCER_NETWORK, BALANCER_NETWORK_IPV6, FABRIC_NETWORK_IPV6, Lab, address_ipv6
from lab.machines import cgroups
from lab.machines.readiness import LabFailed, every_node_ready
from lab.preflight import TUN
from lab.remote import cluster as clusters
from lab.remote.cluster import RemoteCluster, RemoteFailed
from lab.remote.driver import RemoteDriver
from lab.remote.inventory import Inventory, RemoteMachine
from lab.virtual import fabric, process

FILE = "lab.yaml"
NODES = 2
ANSWERS_WITHIN_S, READY_WITHIN_S, OFF_WITHIN_S = 300.0, 300.0, 180.0
_POLL_S = 0.2


def file_of(name: str) -> Path:
    """Return the file of a lab of virtual machines, which exists as long as the lab."""
    return Lab(name).home / FILE


def recorded(name: str) -> Description | None:
    """Return the lab of virtual machines with a name; None if there is none.

    Raises:
        DocumentError: its file is damaged.
        UnsupportedFormat: a newer release has written it.
    """
    file = file_of(name)
    if not os.access(file, os.F_OK):
        return None
    formats.check_directory(file.parent, formats.VIRTUAL_LAB)
    return description.parse(document.load(file), file)


class VirtualDriver(LocalDriver, RemoteDriver):
    """Virtual machines on this computer."""

    _steer: ClassVar[str]
    """The program `steer` on the machines."""

    def __init__(self, described: Description, config: Path, progress: Progress) -> None:
        """Use a lab that exists or will be made; the person's configuration file follows it."""
        self._described = described
        self._lab = Lab(described.name, described.nodes or NODES, control_planes=described.control_planes or 1)
        self._config = config
        self._progress = progress
        super().__init__(self._remote_cluster())

    @property
    @abstractmethod
    def _namespace(self) -> str:
        """The network namespace of all machines."""

    @abstractmethod
    def _missing_requirements(self) -> list[str]:
        """Return the programs that this computer lacks."""

    @abstractmethod
    def _switch_on(self, machine: Machine) -> None:
        """Start the process of a machine that is off, with a new disk if it has none; return at once."""

    @abstractmethod
    def _pause(self, machine: Machine) -> None:
        """Freeze a machine that is on. Idempotent."""

    @abstractmethod
    def _resume(self, machine: Machine) -> None:
        """Let a machine that is on run. Idempotent."""

    @property
    def _slowness(self) -> int:
        """The factor on all time limits."""
        return 1

    @property
    def driver(self) -> str:
        """The name of the driver."""
        return self._described.driver

    @property
    def _hosts(self) -> str:
        """The lines of /etc/hosts for all machines."""
        return "".join(f"{each.address} {each.name}\n" for each in self._lab.machines)

    def _address_ipv6(self, machine: Machine) -> str:
        """Return the IPv6 address of a machine with its prefix length; empty without dual stack."""
        is_dual_stack = "--dual-stack" in self._described.flags
        return f"{address_ipv6(machine)}/{FABRIC_NETWORK_IPV6.prefixlen}" if is_dual_stack else ""

    def _remote_cluster(self) -> RemoteCluster:
        return RemoteCluster(self._inventory(), has_own_files=True, slowness=self._slowness)

    def _inventory(self) -> Inventory:
        ipv6 = f",{BALANCER_NETWORK_IPV6}" if self._address_ipv6(self._lab.control) else ""
        flags = {
            "load-balancers": f"--load-balancers={BALANCER_NETWORK}{ipv6}",
            **({"patient": "--patient"} if self._slowness > 1 else {}),
            **{flag[2:].partition("=")[0]: flag for flag in self._described.flags},
        }
        return Inventory(
            name=self._lab.name,
            machines=[
                RemoteMachine(
                    host=machine.name,
                    has_control_plane=machine in self._lab.controls,
                    flags=(f"--name={machine.name}", f"--address={machine.address}"),
                    name=machine.name,
                )
                for machine in self._lab.machines
            ],
            init_flags=list(flags.values()),
            steer=self._steer,
            ssh_config=self._lab.home / "ssh",
        )

    def _machines(self, names: Sequence[str] | None = None) -> list[Machine]:
        """Return machines, all of which are in the namespace of the lab."""
        for name in names or ():
            self._machine(name)
        return [
            replace(machine, namespace=self._namespace)
            for machine in self._lab.machines
            if names is None or machine.name in names
        ]

    @override
    def describe(self) -> str:
        given = {key: value or True for key, _, value in (flag[2:].partition("=") for flag in self._described.flags)}
        return description.dump(self.name, self._described.driver, self._lab.control_planes, self._lab.count, given)

    def merge(self, wanted: Description) -> Description:
        """Return the lab with the changes that are possible. Raises DriverError for others."""
        controls, nodes = self._lab.control_planes, self._lab.count
        if wanted.driver != self.driver:
            raise DriverError(f"the lab {self.name!r} has the driver {self.driver}; choose another name for this one")
        if wanted.control_planes not in (None, controls):
            raise DriverError(
                f"the lab {self.name!r} has {controls} control plane{'s' * (controls > 1)}, which cannot be changed"
            )
        if wanted.flags and wanted.flags != self._described.flags:
            raise DriverError(
                f"the flags of the lab {self.name!r} cannot be changed: {' '.join(self._described.flags)}"
            )
        if wanted.nodes is not None and wanted.nodes < nodes:
            raise DriverError(f"the lab {self.name!r} has {nodes} nodes; steer lab remove-node removes one")
        return replace(self._described, control_planes=controls, nodes=wanted.nodes or nodes)

    def up(self) -> list[str]:
        """Make the lab, or start what is missing; return the machines that were started or added."""
        requirements.check_root("for network namespaces and virtual machines")
        missing = self._missing_requirements()
        if not os.access(TUN, os.R_OK | os.W_OK):
            missing.append(f"access to {TUN}, for the network of virtual machines")
        if missing:
            raise RequirementsMissing(missing)
        with state_file.locked(self._lab):
            self._record()
            began = datetime.now(UTC)
            started = self._boot(self._machines())
            if not self.has_cluster:
                return started
            outcome = clusters.bring_up(self._cluster, self._progress)
            outcome.check_complete()
            added = outcome.added
            services = {service: self._lab.sockets(service) for service in fabric.PORTS}
            context = replace(outcome.context, server=services["apiserver"], scheduler=services["scheduler"])
            client_config.save(self._config, context)
            self._wait_until_ready([name for name in started if name not in added], began)
        return sorted({*started, *added})

    def _record(self) -> None:
        """Write the file of the lab."""
        atomic_file.make_directory(self._lab.home, 0o700)
        formats.mark_directory(self._lab.home, formats.VIRTUAL_LAB)
        write_private(file_of(self.name), self.describe().encode())

    def _boot(self, chosen: Sequence[Machine]) -> list[str]:
        """Start machines that are off, and wait until they answer; return their names. Paused ones run on."""
        everything = self._machines()
        # The machines inherit it, and so outlive the login of this command.
        cgroups.enter(self._lab.cgroup)
        fabric.ensure(self._lab, everything)
        fabric.write_ssh_config(self._lab, everything)
        at_once(self._resume, [machine for machine in chosen if process.is_on(machine)])
        off = [machine for machine in chosen if not process.is_on(machine)]
        if not off:
            return []
        names = [machine.name for machine in off]
        with self._progress.step(f"starting {', '.join(names)}"):
            for machine in off:
                fabric.forget_connection(self._lab, machine)
                self._switch_on(machine)
            self._cluster.on_each([self._machine(name) for name in names], self._wait_for_answer)
        return names

    def _wait_for_answer(self, machine: RemoteMachine) -> None:
        within_s = ANSWERS_WITHIN_S * self._slowness
        deadline = time.monotonic() + within_s
        [virtual] = self._machines([machine.name])
        console = process.console_of(virtual)
        while True:
            try:
                self._cluster.run(machine, "true")
                return
            except RemoteFailed as error:
                said = console.read_text(errors="replace").strip()
                if fatal := self._fatal_line(said):
                    process.cut(virtual)
                if not process.is_on(virtual):
                    last = fatal or said.rpartition("\n")[2]
                    raise RemoteFailed(f"{machine.name} stopped during its start: {last}; see {console}") from error
                if time.monotonic() > deadline:
                    raise RemoteFailed(
                        f"{machine.name} does not answer after {within_s:g} s; see {console}: {error}"
                    ) from error
            time.sleep(_POLL_S * self._slowness)

    def _fatal_line(self, console: str) -> str:
        """Return the line of a console after which a machine stays on and never answers; empty if there is none."""
        return next((line.strip() for line in console.splitlines() if "Kernel panic" in line), "")

    def _wait_until_ready(self, names: Sequence[str], began: datetime) -> None:
        """Wait until the nodes of machines have reported since these were switched on."""
        since = began.replace(microsecond=0)
        missing, within_s = set(names), READY_WITHIN_S * self._slowness

        async def wait() -> None:
            async with connect(client_config.load(self._config, self.name)) as api, asyncio.timeout(within_s):
                api.wait_for_server = True
                ready = asyncio.create_task(every_node_ready(api, missing, since))
                while not (await asyncio.wait([ready], timeout=1))[0]:
                    for machine in self._machines(sorted(missing)):
                        if not process.is_on(machine):
                            raise LabFailed(f"{machine.name} has stopped; see {process.console_of(machine)}")
                ready.result()

        if not missing:
            return
        with self._progress.step(f"waiting for {', '.join(names)}"):
            try:
                asyncio.run(wait())
            except TimeoutError as error:
                raise LabFailed(
                    f"not ready after {within_s:g} s: {', '.join(sorted(missing))}; see: steer lab status {self.name}"
                ) from error

    @override
    def start(self, machines: Sequence[str]) -> list[str]:
        with state_file.locked(self._lab):
            began = datetime.now(UTC)
            started = self._boot(self._machines(machines))
            if not started:
                return [f"{', '.join(machines)}: already running"]
            if not self.has_cluster:
                return []
            running = sum(map(process.is_on, self._machines(self.machines[: self._lab.control_planes])))
            missing = self._lab.control_planes // 2 + 1 - running
            if missing > 0:
                return [f"The cluster does not answer yet: start {missing} more of its control planes."]
            self._wait_until_ready(started, began)
        return []

    @override
    def stop(self, machines: Sequence[str]) -> None:
        def shut_down(machine: Machine) -> None:
            if process.is_on(machine):
                self._resume(machine)
                # The connection may end before the command does.
                self._cluster.run(self._machine(machine.name), "systemctl", "--no-block", "poweroff")
                process.wait_until_off(machine, OFF_WITHIN_S * self._slowness)
                fabric.forget_connection(self._lab, machine)

        with state_file.locked(self._lab):
            at_once(shut_down, self._machines(machines))

    @override
    def cut(self, machines: Sequence[str]) -> None:
        with state_file.locked(self._lab):
            at_once(process.cut, self._machines(machines))
            for machine in self._machines(machines):
                fabric.forget_connection(self._lab, machine)

    @override
    def pause(self, machines: Sequence[str]) -> None:
        with state_file.locked(self._lab):
            at_once(self._pause, self._switched_on(machines))

    @override
    def resume(self, machines: Sequence[str]) -> None:
        with state_file.locked(self._lab):
            at_once(self._resume, self._switched_on(machines))

    def _switched_on(self, names: Sequence[str]) -> list[Machine]:
        found = [machine for machine in self._machines(names) if process.is_on(machine)]
        if not found:
            raise DriverError(f"{', '.join(names)}: switched off; steer lab start {self.name} starts the lab")
        return found

    @override
    def partition(self, groups: Sequence[Sequence[str]]) -> None:
        fabric.separate(self._machines(), groups)

    @override
    def heal(self) -> None:
        fabric.separate(self._machines(), [self.machines])

    @override
    def add_node(self, host: str) -> str:
        self._resize(self._larger(host))
        self.up()
        return self.nodes[-1]

    @override
    def remove_node(self, machine: str) -> None:
        self.check_removable(machine)
        [removed] = self._machines([machine])
        with state_file.locked(self._lab):
            process.cut(removed)
            self._resize(replace(self._lab, count=self._lab.count - 1))
            self._record()
            file_tree.remove(removed.home)

    def _resize(self, lab: Lab) -> None:
        self._lab = lab
        self._cluster = self._remote_cluster()

    @override
    def _running(self) -> list[str]:
        return [machine.name for machine in self._machines() if process.is_on(machine)]

    @override
    def down(self) -> None:
        with state_file.locked(self._lab):
            # Nothing of them is needed any more.
            take_down(self._lab, self._config, grace_s=0)
