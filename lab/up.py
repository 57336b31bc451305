"""Start of a lab: create missing parts, start stopped ones, and keep the rest."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from pathlib import Path

from steersman import config as client_config
from steersman._base import atomic_file

from host.machine import Machine
from host.plan.cluster_settings import ClusterSettings
from host.progress import Progress
from host.runtime import containerd
from host.services import supervisor, unapplied
from host.services.program import Program
from lab import certificates, first_release, gateway, network, registry, services, state_file, uplink
from lab.layout import Lab
from lab.machines import process_tree, readiness
from lab.machines.readiness import LabFailed

END_GRACE_S = 5.0


@dataclass(frozen=True)
class Changes:
    """Machines and services that were started.

    Attributes:
        started: names of the machines that did not run.
        restarted: services that ran with other settings, "control/apiserver".
        missing_controls: number of control planes without which the store has no majority; 0: the cluster answers.
        is_upgrade: whether another build has started the lab last.
    """

    started: Sequence[str] = ()
    restarted: Sequence[str] = field(default=())
    missing_controls: int = 0
    is_upgrade: bool = False

    def __bool__(self) -> bool:
        return bool(self.started or self.restarted)


def bring_up(
    lab: Lab,
    settings: ClusterSettings,
    config: Path,
    progress: Progress,
    runner: asyncio.Runner,
    only: Sequence[Machine] | None = None,
) -> Changes:
    """Start a lab with its existing certificates and data. Idempotent, also after a failure at any point.

    Services that run another build are restarted in this one, one control plane after the other and then the nodes.
    Their pods run on.

    Args:
        lab: the lab.
        settings: how it is to run.
        config: the person's configuration file, to which the lab is added.
        progress: shows each step.
        runner: runs what waits for the apiserver. One for the whole command: gRPC keeps to its first event loop.
        only: the machines to start; all by default.

    Raises:
        LabTooOld: the lab runs a release from which it cannot be upgraded. Nothing has been changed.
        LabFailed: a part did not come up in time.
        CommandFailed: a program that was needed failed.
    """
    start = _Start(lab, settings, runner)
    first_release.migrate(lab)
    with progress.step(f"network of {lab.count} nodes, certificates"):
        start.record_settings()
        start.connect_machines()
        start.issue_certificates()
        start.write_configurations()
    changes = start.find_changes(lab.machines if only is None else only)
    with process_tree.Launcher() as launcher:
        if changes.started:
            launcher.load()
        start.set_uplink()
        if changes:
            with progress.step(f"starting {start.describe(changes)}"):
                start.switch_on(launcher)
                start.restart_changed_services(changes)
                start.import_images()
                start.wait_until_ready(changes)
    if changes or not _is_configured(lab, config, settings.listen):
        certificates.write_admin(lab, config, settings.listen)
    return changes


class _Start:
    """The steps of one start of a lab, in their order."""

    def __init__(self, lab: Lab, settings: ClusterSettings, runner: asyncio.Runner) -> None:
        self._lab = lab
        self._settings = settings
        self._runner = runner
        self._since = datetime.now(UTC).replace(microsecond=0)
        self._is_upgrade = any(map(services.is_of_other_build, lab.machines))
        self._proxies = uplink.proxies(os.environ)
        self._unlinked: set[str] = set()
        self._started: list[Machine] = []
        self._updates: list[supervisor.Update] = []

    @property
    def _upgraded(self) -> list[Machine]:
        return [update.machine for update in self._updates if self._is_upgrade]

    def record_settings(self) -> None:
        atomic_file.make_directory(self._lab.home, 0o700)
        state_file.write(self._lab, self._settings)

    def connect_machines(self) -> None:
        self._unlinked = network.ensure(self._lab)
        if self._settings.dual_stack:
            network.ensure_ipv6(self._lab)

    def issue_certificates(self) -> None:
        certificates.ensure(self._lab, datetime.now(UTC))

    def write_configurations(self) -> None:
        lab, settings = self._lab, self._settings
        lower_oom_score = containerd.may_lower_oom_score()
        hosts = "".join(f"{machine.address} {machine.name}\n" for machine in lab.machines)
        resolver = "" if settings.offline else f"nameserver {uplink.RESOLVER}\n"
        for machine in (*lab.machines, lab.uplink):
            machine.logs.mkdir(parents=True, exist_ok=True)
            # Written in place: machines that run have these very files bound.
            (machine.home / "hosts").write_text(f"127.0.0.1 localhost\n::1 localhost\n{hosts}")
            (machine.home / "resolv.conf").write_text(resolver)
        for node in lab.nodes:
            given = registry.of_node(lab, node, settings)
            containerd.configure(node, lower_oom_score=lower_oom_score, registries=given)
            services.configure(node, services.node_programs(lab, node, settings), settings)
        for control in lab.controls:
            services.configure(control, services.control_programs(lab, control, settings), settings)
        if settings.registry_port:
            registry.write_files(lab, settings)

    def _files_of(self, machine: Machine) -> dict[str, Path]:
        """Return the configuration files that the services of a machine read only at their start, by service."""
        if machine in self._lab.nodes:
            return {"containerd": containerd.configuration_file(machine)}
        if machine == self._lab.control and self._settings.registry_port:
            return {registry.CACHE: registry.cache_file(self._lab)}
        return {}

    def find_changes(self, wanted: Sequence[Machine]) -> Changes:
        """Find the machines to start and the services to restart. A machine that had lost its link is ended."""
        lab = self._lab
        for machine in lab.machines:
            if machine.name in self._unlinked:
                process_tree.end(machine, grace_s=END_GRACE_S)
        running = [machine for machine in lab.machines if supervisor.is_running(machine)]
        for machine in running:
            changed = [service for service, file in self._files_of(machine).items() if unapplied.is_marked(file)]
            changed += supervisor.stopped_services(machine)
            if update := supervisor.read_changes(machine, changed):
                self._updates.append(update)
        self._started = [machine for machine in wanted if machine not in running]
        running_controls = sum(machine in running or machine in self._started for machine in lab.controls)
        return Changes(
            [machine.name for machine in self._started],
            [f"{update.machine.name}/{service}" for update in self._updates for service in update.services],
            max(0, lab.control_planes // 2 + 1 - running_controls),
            self._is_upgrade,
        )

    def describe(self, changes: Changes) -> str:
        names = [f"{machine.name} in the new version" for machine in self._upgraded] or changes.restarted
        return ", ".join((*changes.started, *names))

    def set_uplink(self) -> None:
        """Enable or disable the lab's uplink, and beside it the registry for pushes and the gateway."""
        lab, settings, proxies, machine = self._lab, self._settings, self._proxies, self._lab.uplink
        programs = [*registry.push_programs(lab, settings), *gateway.programs(lab, settings)]
        gateway.write_configuration(lab, settings)
        if not settings.offline:
            programs.append(Program(uplink.PROGRAM, uplink.command(lab, proxies)))
        before = machine.supervisor_config.read_text() if machine.supervisor_config.exists() else ""
        services.configure(machine, programs, settings)
        is_current = before == machine.supervisor_config.read_text() and supervisor.is_running(machine)
        if not is_current or not (settings.offline or network.has_default_route(lab.control)):
            process_tree.end(machine, grace_s=END_GRACE_S)
            if settings.registry_port and not registry.is_free(settings.registry_port):
                raise LabFailed(
                    f"port {settings.registry_port} of localhost is in use, so the cluster's registry cannot start; "
                    "steer up --registry-port chooses another"
                )
            if settings.listen and not gateway.is_free(settings.listen):
                raise LabFailed(
                    f"{settings.listen} is not an address of this computer, or in use; steer up --listen chooses "
                    "another, and --listen off none"
                )
            if programs:
                process_tree.start(machine, {})
            if settings.listen:
                readiness.wait(lambda: gateway.answers(settings.listen), "the gateway of the lab", machine)
            if not settings.offline:
                readiness.wait(lambda: network.has_default_route(lab.control), "the uplink of the lab", machine)
        if settings.offline:
            uplink.close_way(lab)
        else:
            uplink.open_way(lab, proxies)

    def switch_on(self, launcher: process_tree.Launcher) -> None:
        for machine in self._started:
            process_tree.end(machine, grace_s=0)
            unapplied.clear(*self._files_of(machine).values())
            if machine != self._lab.control:
                # A power cut disconnects a machine.
                network.set_cable(self._lab, machine, is_plugged=True)
            launcher.start(machine, self._proxies.environment)

    def restart_changed_services(self, changes: Changes) -> None:
        for update in self._updates:
            supervisor.restart(update)
            unapplied.clear(*self._files_of(update.machine).values())
            if self._is_upgrade and update.machine in self._lab.controls and not changes.missing_controls:
                # The other control planes serve meanwhile.
                self._runner.run(readiness.all_ready(self._lab, [update.machine], self._since))

    def import_images(self) -> None:
        nodes = [node for node in self._lab.nodes if node in (*self._started, *self._upgraded)]
        with ThreadPoolExecutor(max(1, len(nodes))) as pool:
            list(pool.map(readiness.import_images, nodes))

    def wait_until_ready(self, changes: Changes) -> None:
        if not changes.missing_controls:
            self._runner.run(readiness.all_ready(self._lab, [*self._started, *self._upgraded], self._since))


def _is_configured(lab: Lab, config: Path, listen: str) -> bool:
    try:
        return client_config.load(config, lab.name) == replace(certificates.admin_context(lab), gateway=listen)
    except client_config.ConfigError:
        return False
