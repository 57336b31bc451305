"""The cluster of which this machine is a part."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from steer.errors import CommandError
from steersman.client import connect
from typing_extensions import override

from component_base.certificates.renewal import CertificateFile
from host import backup, startup
from host.commands import addons as addon_commands
from host.commands import certificates as certificate_commands
from host.commands import preflight, status
from host.data_directory import location
from host.doctor import cluster_checks, installation
from host.doctor.cluster_checks import Report
from host.doctor.finding import Finding
from host.recovery import observation
from host.settings import FOLDER, PKI, MachineSettings
from lab.drivers.driver import Driver
from operations import checks
from operations.cluster import Cluster


@dataclass(frozen=True)
class InstalledCluster(Cluster):
    """A cluster of `steer init`. Services, certificates and checks of machines cover only this machine."""

    machine: MachineSettings

    @property
    @override
    def name(self) -> str:
        return self.machine.cluster.name

    @override
    def driver(self) -> Driver:
        raise CommandError(f"the cluster {self.name!r} is not a lab; switch and enter its machines yourself")

    def _control_plane(self, command: str) -> MachineSettings:
        if not self.machine.is_control_plane:
            raise CommandError(f"this machine is not a control plane; run steer {command} on one")
        return self.machine

    def _served_control_plane(self) -> MachineSettings:
        machine = self._control_plane("addons")
        observation.check_served(machine)
        return machine

    @override
    def show_status(self) -> bool:
        return status.show_services(self.machine)

    @override
    def save_backup(self, file: Path) -> int:
        return backup.save(self._control_plane("backup"), file)

    @override
    def show_addons(self) -> None:
        addon_commands.show(addon_commands.read_states(self._served_control_plane()))

    @override
    def change_addons(self, *, enable: Sequence[str] = (), disable: Sequence[str] = ()) -> None:
        addon_commands.change(self._served_control_plane(), enable, disable)

    @override
    def show_certificates(self) -> None:
        certificate_commands.show(self._certificates())

    @override
    def renew_certificates(self, names: Sequence[str]) -> None:
        certificate_commands.renew(self._certificates(), names)

    def _certificates(self) -> dict[str, CertificateFile]:
        return certificate_commands.read(FOLDER, [PKI])

    @override
    def check_machines(self) -> Iterator[Finding]:
        machine = self.machine
        yield from checks.check_requirements(
            preflight.needs(machine.cluster, is_control_plane=machine.is_control_plane, data=location.current())
        )
        yield installation.check_membership(machine)
        command = "steer start" if machine.is_complete else "repeating steer init or steer join"
        yield installation.check_services({machine.name: startup.service_manager(machine)}, command)
        yield installation.check_certificates([PKI], datetime.now(UTC))
        if machine.is_control_plane:
            yield installation.check_sync(location.current(), is_patient=machine.cluster.patient)

    @override
    async def check_through_api(self, nodes: Sequence[str], report: Report) -> None:
        if self.machine.is_control_plane:
            await checks.check_context(self.machine.client("admin"), nodes, report)
            return
        own = self.machine.client("nodeagent")
        async with connect(own) as api:
            api.wait_for_server = False
            await cluster_checks.check_own_node(api, own, self.machine.name, report)
