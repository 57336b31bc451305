"""A lab whose machines are namespaces of this machine."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from steer.errors import CommandError
from typing_extensions import override

from component_base.certificates.renewal import CertificateFile
from host.addons.catalog import ADDONS, Addon
from host.commands import addons as addon_commands
from host.commands import certificates as certificate_commands
from host.doctor import installation
from host.doctor.cluster_checks import Report
from host.doctor.finding import Finding
from host.plan.cluster_settings import ClusterSettings
from host.progress import Progress
from host.services import supervisor
from lab import addons, backup, certificates, preflight, services, state_file
from lab.drivers.driver import Driver
from lab.drivers.netns import NetnsDriver
from lab.layout import Lab
from lab.up import bring_up
from operations import checks
from operations.cluster import Cluster


@dataclass(frozen=True)
class NamespaceLab(Cluster):
    """A cluster of `steer up`. The client's configuration in `config` follows it."""

    lab: Lab
    settings: ClusterSettings
    config: Path

    @property
    @override
    def name(self) -> str:
        return self.lab.name

    @override
    def driver(self) -> Driver:
        return NetnsDriver(self.lab, self.settings, self.config, Progress())

    @override
    def save_backup(self, file: Path) -> int:
        with state_file.locked(self.lab):
            return backup.save(self.lab, self.settings, file)

    @override
    def show_addons(self) -> None:
        addon_commands.show({name: self._state(ADDONS[name]) for name in self.settings.addons if name in ADDONS})

    def _state(self, addon: Addon) -> str:
        """Return the state of an addon's worst service."""
        for control in self.lab.controls:
            plane = services.control_plane(self.lab, control, self.settings)
            names = {each.name for each in addon.control_programs(plane, addons.settings_of(self.lab, self.settings))}
            try:
                states = supervisor.states(control)
            except supervisor.SupervisorAway:
                return f"{control.name} is down"
            if failing := [state.name for state in states if state.name in names and state.is_failing]:
                return f"failing, see steer lab logs {self.name} {control.name} {failing[0]}"
        return "enabled"

    @override
    def change_addons(self, *, enable: Sequence[str] = (), disable: Sequence[str] = ()) -> None:
        addons.check_packages(enable)
        with state_file.locked(self.lab), asyncio.Runner() as runner:
            # Another command may have changed the lab before the lock was taken.
            known = state_file.read(self.lab)
            if known is None:
                raise CommandError(f"the cluster {self.name!r} was deleted")
            lab, settings = known
            wanted = replace(settings, addons=tuple(sorted({*settings.addons, *enable}.difference(disable))))
            running = [machine for machine in lab.machines if supervisor.is_running(machine)]
            if not running and (addons.has_objects(lab, settings) or addons.has_objects(lab, wanted)):
                raise CommandError(f"the cluster has to run for this: steer up --name {lab.name}")
            progress = Progress()
            bring_up(lab, wanted, self.config, progress, runner, only=running)
            addons.update_objects(lab, settings, wanted, progress, runner)
            addons.wait_until_listening(lab, enable)

    @override
    def show_certificates(self) -> None:
        certificate_commands.show(self._certificates())

    @override
    def renew_certificates(self, names: Sequence[str]) -> None:
        certificate_commands.renew(self._certificates(), names)

    def _certificates(self) -> dict[str, CertificateFile]:
        return certificate_commands.read(self.lab.home, self._pki_directories)

    @property
    def _pki_directories(self) -> list[Path]:
        return [self.lab.pki, *(node.pki for node in self.lab.nodes)]

    @override
    def check_machines(self) -> Iterator[Finding]:
        yield from checks.check_requirements(preflight.needs(self.settings))
        managers = {machine.name: supervisor.Supervisor(machine) for machine in self.lab.machines}
        yield installation.check_services(managers, f"steer up --name {self.name}")
        yield installation.check_certificates(self._pki_directories, datetime.now(UTC))
        yield installation.check_sync(self.lab.home, is_patient=self.settings.patient)

    @override
    async def check_through_api(self, nodes: Sequence[str], report: Report) -> None:
        await checks.check_context(certificates.admin_context(self.lab), nodes, report)
