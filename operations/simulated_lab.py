"""A cluster with simulated nodes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from typing_extensions import override

from component_base.certificates.renewal import CertificateFile
from host.addons.catalog import ADDONS, BUILT_IN, AddonError
from host.commands import addons as addon_commands
from host.commands import certificates as certificate_commands
from host.doctor import installation
from host.doctor.cluster_checks import Report
from host.doctor.finding import Finding
from host.progress import Progress
from host.services import supervisor
from lab.drivers.driver import Driver
from lab.drivers.simulated import SimulatedDriver
from lab.simulated import backup, services, state, up
from lab.simulated.state import CONTROL, Simulation
from operations import checks
from operations.cluster import Cluster


@dataclass(frozen=True)
class SimulatedLab(Cluster):
    """A cluster of `steer up --simulated`. The client's configuration in `config` follows it."""

    simulation: Simulation
    config: Path

    @property
    @override
    def name(self) -> str:
        return self.simulation.lab.name

    @override
    def driver(self) -> Driver:
        return SimulatedDriver(self.simulation, self.config, Progress())

    @override
    def save_backup(self, file: Path) -> int:
        return backup.save(self.simulation, file)

    @override
    def show_addons(self) -> None:
        states = dict.fromkeys((*ADDONS, *BUILT_IN), "needs real nodes")
        states[services.ADDON] = "enabled" if self.simulation.settings.addons else "disabled"
        addon_commands.show(states | {name: f"use {command}" for name, command in services.INSTEAD.items()})

    @override
    def change_addons(self, *, enable: Sequence[str] = (), disable: Sequence[str] = ()) -> None:
        services.check_addons(enable)
        with up.locked(self.simulation.lab):
            known = state.read(self.simulation.lab)
            if known is None or not supervisor.is_running(known.control):
                raise AddonError(f"the cluster has to run for this: {self.simulation.start_command}")
            addons = tuple({*known.settings.addons, *enable}.difference(disable))
            up.bring_up(replace(known, settings=replace(known.settings, addons=addons)), self.config, Progress())

    @override
    def show_certificates(self) -> None:
        certificate_commands.show(self._certificates())

    @override
    def renew_certificates(self, names: Sequence[str]) -> None:
        certificate_commands.renew(self._certificates(), names)

    def _certificates(self) -> dict[str, CertificateFile]:
        return certificate_commands.read(self.simulation.lab.home, [self.simulation.lab.pki])

    @override
    def check_machines(self) -> Iterator[Finding]:
        known = self.simulation
        yield installation.check_services({CONTROL: supervisor.Supervisor(known.control)}, known.start_command)
        yield installation.check_certificates([known.lab.pki], datetime.now(UTC))
        yield installation.check_sync(known.lab.home, is_patient=known.settings.patient)

    @override
    async def check_through_api(self, nodes: Sequence[str], report: Report) -> None:
        await checks.check_context(services.admin_context(self.simulation), nodes, report)
