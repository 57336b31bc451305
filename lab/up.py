"""Start of a lab: create missing parts, start stopped ones, and keep the rest."""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from pathlib import Path

from steersman import config as client_config
from steersman import errors
from steersman._base import atomic_file
from steersman.client import Api, connect
from steersman.clock import from_timestamp
from steersman.controller.informer import Informer
from steersman.core.v1.node_pb2 import Node

from host.deadline import Deadline, wait_for
from host.errors import ClusterError
from host.machine import Machine
from host.progress import Progress
from host.runtime import containerd
from host.services import readiness, supervisor
from host.services.program import Program
from host.subprocesses import CommandFailed
from lab import certificates, first_release, gateway, network, registry, services, state_file, uplink
from lab.layout import Lab
from lab.machines import power, process_tree
from lab.state_file import LabSettings

# Time in which the computer makes no progress (`host.deadline`).
START_DEADLINE_S = 30.0
END_GRACE_S = 5.0
POLL_S = 0.02


class LabFailed(ClusterError):
    """The lab did not start; the message names the missing condition and the log."""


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
    settings: LabSettings,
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
    since = datetime.now(UTC).replace(microsecond=0)
    chosen = list(lab.machines if only is None else only)
    first_release.migrate(lab)
    is_upgrade = any(map(services.is_of_other_build, lab.machines))
    with progress.step(f"network of {lab.count} nodes, certificates"):
        cut_off, reconfigured = _lay_out(lab, settings)
    for machine in lab.machines:
        if machine.name in cut_off:
            process_tree.end(machine, grace_s=END_GRACE_S)
    running = [machine for machine in lab.machines if supervisor.is_running(machine)]
    for machine in running:
        reconfigured[machine.name] += supervisor.stopped_services(machine)
    updates = [
        update for machine in running if (update := supervisor.read_changes(machine, reconfigured[machine.name]))
    ]
    started = [machine for machine in chosen if machine not in running]
    running_controls = sum(machine in running or machine in started for machine in lab.controls)
    changes = Changes(
        [machine.name for machine in started],
        [f"{update.machine.name}/{service}" for update in updates for service in update.services],
        max(0, lab.control_planes // 2 + 1 - running_controls),
        is_upgrade,
    )
    upgraded = [update.machine for update in updates if is_upgrade]
    proxies = uplink.proxies(os.environ)
    with process_tree.Launcher() as launcher:
        if started:
            launcher.load()
        _set_uplink(lab, settings, proxies)
        if changes:
            names = [f"{machine.name} in the new version" for machine in upgraded] or changes.restarted
            with progress.step(f"starting {', '.join((*changes.started, *names))}"):
                for machine in started:
                    process_tree.end(machine, grace_s=0)
                    if machine != lab.control:
                        # A power cut disconnects a machine.
                        network.set_cable(lab, machine, is_plugged=True)
                    launcher.start(machine, proxies.environment)
                for update in updates:
                    supervisor.restart(update)
                    if is_upgrade and update.machine in lab.controls and not changes.missing_controls:
                        # The other control planes serve meanwhile.
                        runner.run(_all_ready(lab, [update.machine], since))
                awaited = [*started, *upgraded]
                _in_parallel(_equip, [node for node in lab.nodes if node in awaited])
                if not changes.missing_controls:
                    runner.run(_all_ready(lab, awaited, since))
    if changes or not _is_configured(lab, config):
        certificates.write_admin(lab, config)
    return changes


def _lay_out(lab: Lab, settings: LabSettings) -> tuple[set[str], dict[str, list[str]]]:
    """Write the files of a lab and create its network.

    Returns:
        The names of the machines without a link, and by machine the services whose configuration files have changed.
    """
    reconfigured: dict[str, list[str]] = {machine.name: [] for machine in lab.machines}
    atomic_file.make_directory(lab.home, 0o700)
    state_file.write(lab, settings)
    cut_off = network.ensure(lab)
    if settings.dual_stack:
        network.ensure_ipv6(lab)
    certificates.ensure(lab, datetime.now(UTC))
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
        if containerd.configure(node, lower_oom_score=lower_oom_score, registries=given):
            reconfigured[node.name].append("containerd")
        services.configure(node, services.node_programs(lab, node, settings), settings)
    for control in lab.controls:
        services.configure(control, services.control_programs(lab, control, settings), settings)
    if settings.registry_port and registry.write_files(lab, settings):
        reconfigured[lab.control.name].append(registry.CACHE)
    return cut_off, reconfigured


def _set_uplink(lab: Lab, settings: LabSettings, proxies: uplink.Proxies) -> None:
    """Enable or disable the lab's uplink, and beside it the registry for pushes and the gateway."""
    machine = lab.uplink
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
                f"{settings.listen} is not an address of this computer, or in use; steer up --listen chooses another, "
                "and --listen off none"
            )
        if programs:
            process_tree.start(machine, {})
        if settings.listen:
            _wait(lambda: gateway.answers(settings.listen), "the gateway of the lab", machine)
        if not settings.offline:
            _wait(lambda: network.has_default_route(lab.control), "the uplink of the lab", machine)
    if settings.offline:
        uplink.close_way(lab)
    else:
        uplink.open_way(lab, proxies)


def _is_configured(lab: Lab, config: Path) -> bool:
    try:
        return client_config.load(config, lab.name) == certificates.admin_context(lab)
    except client_config.ConfigError:
        return False


def _equip(node: Machine) -> None:
    """Import the images of a node as soon as its containerd answers."""
    try:
        readiness.import_images(node, Deadline(START_DEADLINE_S), _failure_check([node]))
    except CommandFailed as error:
        raise LabFailed(f"node {node.name} failed to import images: {error}; see {node.logs}") from error


def _wait(ready: Callable[[], bool], what: str, machine: Machine) -> None:
    deadline, check = Deadline(START_DEADLINE_S), _failure_check([machine])
    while not ready():
        check()
        if deadline.has_passed():
            said = process_tree.boot_failure(machine)
            raise LabFailed(
                f"{what} did not start within {deadline.waited_s:.0f} s; see {machine.logs}"
                + (f": {said}" if said else "")
            )
        time.sleep(POLL_S)


def _failure_check(machines: Sequence[Machine]) -> Callable[[], None]:
    """Return a function that raises LabFailed when a started machine has died, or a service of it keeps failing."""
    loops = {machine: readiness.CrashLoops(supervisor.Supervisor(machine).states) for machine in machines}

    def check() -> None:
        for machine, found in loops.items():
            if not power.is_on(machine.power_lock):
                said = process_tree.boot_failure(machine) or "it has logged nothing"
                raise LabFailed(f"the machine {machine.name} ended while it started: {said}; see {machine.logs}")
            if failing := found.find():
                words = "".join(f"\n  {_last_words(machine, service)}" for service in failing)
                raise LabFailed(f"a service of {machine.name} failed again and again; see {machine.logs}{words}")

    return check


def _in_parallel(work: Callable[[Machine], None], nodes: list[Machine]) -> None:
    with ThreadPoolExecutor(max_workers=max(1, len(nodes))) as pool:
        for done in [pool.submit(work, node) for node in nodes]:
            done.result()


async def _all_ready(lab: Lab, started: Sequence[Machine], since: datetime) -> None:
    """Wait until the started apiservers serve, and the started nodes have reported Ready since a given time."""
    missing = {machine.name for machine in started}
    reasons: dict[str, str] = {}

    async def ready(api: Api) -> None:
        for control in lab.controls:
            if control in started:
                await _apiserver_ready(lab, control)
                missing.discard(control.name)
        await every_node_ready(api, missing, since, reasons)

    deadline = Deadline(START_DEADLINE_S)
    try:
        async with connect(certificates.admin_context(lab)) as api:
            await wait_for(ready(api), deadline, _failure_check(started))
    except TimeoutError as error:
        named = [f"{name} ({reasons[name]})" if reasons.get(name) else name for name in sorted(missing)]
        where = ", ".join(named) or "the control plane"
        raise LabFailed(f"not ready within {deadline.waited_s:.0f} s: {where}\n{_all_last_words(lab)}") from error


async def _apiserver_ready(lab: Lab, control: Machine) -> None:
    """Wait until the apiserver of a machine answers from its store."""
    context = replace(certificates.admin_context(lab), server=f"unix:{lab.socket(control, 'apiserver')}")
    async with connect(context) as api:
        api.wait_for_server = True
        while True:
            with suppress(errors.Unavailable, errors.DeadlineExceeded):
                await api.namespaces.list()
                return


def failing_services(lab: Lab) -> list[str]:
    """Return the services that end again and again, "n1/netproxy", each with its last log line."""
    found = []
    for machine in (*lab.machines, lab.uplink):
        try:
            states = supervisor.states(machine)
        except supervisor.SupervisorAway:
            continue
        found += [_last_words(machine, state.name) for state in states if state.is_failing]
    return found


def _last_words(machine: Machine, service: str) -> str:
    """Return the last log line of a service, after its name."""
    text = (machine.logs / f"{service}.log").read_text(errors="replace").strip()
    return f"{machine.name}/{service}: {text.splitlines()[-1][:300] if text else '(nothing)'}"


def _all_last_words(lab: Lab) -> str:
    """Return the last log line of every service."""
    return "\n".join(
        f"  {_last_words(machine, log.stem)}"
        for machine in lab.machines
        for log in sorted(machine.logs.glob("*.log"))
        if log.stem not in ("machine", "supervisord")
    )


async def every_node_ready(api: Api, missing: set[str], since: datetime, reasons: dict[str, str] | None = None) -> None:
    """Wait until nodes have reported Ready since a given time, and take their names from the missing ones.

    `reasons` gets, by node, the message of its condition while it is not ready.
    """
    changed = asyncio.Event()
    nodes: Informer[Node] = Informer(api.nodes)

    def note(_old: Node | None, new: Node | None) -> None:
        if new is not None and reasons is not None:
            reasons[new.metadata.name] = readiness.why_not_ready(new)
        # Ignore conditions that were reported before the machine was started.
        if new is not None and any(
            condition.type == "Ready"
            and condition.status == "True"
            and from_timestamp(condition.last_heartbeat_time) >= since
            for condition in new.status.conditions
        ):
            missing.discard(new.metadata.name)
        changed.set()

    nodes.on_change(note)
    following = asyncio.create_task(nodes.run())
    try:
        await nodes.synced()
        while missing:
            changed.clear()
            await changed.wait()
    finally:
        following.cancel()
