"""Start of this computer's services, for a control plane and for a node."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime

from steersman import errors
from steersman.client import Api, connect
from steersman.core.v1 import Node
from steersman.server.pki import AuthorityError

from component_base import registries
from component_base.certificates import renewal
from component_base.registries import Registries
from host import certificates, settings
from host.data_directory import location
from host.deadline import Deadline, wait_for
from host.errors import ClusterError
from host.membership import shared_keys
from host.plan import identities
from host.plan.identities import IdentityFile
from host.progress import Progress
from host.runtime import containerd, drop_ins
from host.services import http_proxy, manager, readiness, unapplied
from host.services.manager import ServiceManager
from host.services.pods import PodServices
from host.services.workloads import ROLE_LABEL
from host.settings import HOME, MANIFESTS, PKI, REGISTRIES, SHUTDOWN, SOCKETS, MachineSettings
from host.subprocesses import CommandFailed, run

# Time in which the machine makes no progress (`host.deadline`).
START_DEADLINE_S = 90.0


class StartFailed(ClusterError):
    """A service did not start; the message names it, with its last words."""


def service_manager(chosen: MachineSettings) -> ServiceManager:
    """Return what runs the services of this computer."""
    outside = manager.of_computer(chosen.machine, SHUTDOWN, location.GUARD)
    mode = chosen.cluster.run_mode
    if mode == "services" or not chosen.is_control_plane:
        return outside
    writable = (HOME, SOCKETS, PKI)
    return PodServices(chosen.machine, outside, MANIFESTS, writable, is_self_hosted=mode == "self-hosted")


def identities_of(chosen: MachineSettings) -> list[IdentityFile]:
    """Return the identities of the services of a machine."""
    node = identities.of_node(chosen.name, [chosen.address])
    return [*_control_identities(chosen), *node] if chosen.is_control_plane else node


def _control_identities(chosen: MachineSettings) -> list[IdentityFile]:
    return identities.of_control_plane(chosen.cluster, [chosen.name, chosen.address], chosen.generations)


def issue_certificates(chosen: MachineSettings, now: datetime) -> None:
    """Create what is missing of a control plane's certificates. The shared keys are created, unless they exist."""
    PKI.mkdir(mode=0o700, parents=True, exist_ok=True)
    wanted = [*_control_identities(chosen), *identities.of_node(chosen.name, [chosen.address])]
    certificates.issue(PKI, wanted, certificates.shared_keys(PKI, chosen.cluster.name, now), now)


def refresh_certificates(chosen: MachineSettings, now: datetime) -> None:
    """Renew the due certificates of a control plane, and issue missing ones. Raises StartFailed without its keys."""
    # New keys would lock out all other machines, and make the Secrets unreadable.
    remedy = "copy the file from another control plane, or run steer recover --from-backup FILE"
    for name in shared_keys.FILES:
        if not (PKI / name).exists():
            raise StartFailed(f"{PKI / name} is missing; {remedy}")
    renewal.renew_due(PKI, now)
    try:
        issue_certificates(chosen, now)
    except AuthorityError as error:
        raise StartFailed(f"{error}; {remedy}") from error


def start(chosen: MachineSettings, progress: Progress, runner: asyncio.Runner) -> list[str]:
    """Start all services of this machine, and wait until its apiserver answers. Idempotent.

    Returns:
        The services that were started or restarted.

    Raises:
        StartFailed: the machine did not become ready in time.
        CommandFailed: a program failed.
        RegistriesError: the configuration of registries is invalid.
    """
    changed = start_services(chosen, progress)
    if chosen.is_control_plane:
        with progress.step("waiting for the apiserver"):
            runner.run(wait_for_apiserver(chosen, service_manager(chosen)))
    return changed


def start_services(chosen: MachineSettings, progress: Progress) -> list[str]:
    """Do the part of `start` that needs no other machine."""
    location.attach()
    if chosen.is_control_plane:
        refresh_certificates(chosen, datetime.now(UTC))
    machine = chosen.machine
    _write_files(chosen)
    runtime_files = (containerd.configuration_file(machine), containerd.environment_file(machine))
    services = service_manager(chosen)
    with progress.step(f"starting the services with {services.name}"):
        changed = services.apply([*chosen.control_programs, *chosen.node_programs], log_level=chosen.cluster.log_level)
        if unapplied.is_marked(*runtime_files) and "containerd" not in changed:
            services.restart("containerd")
            changed.append("containerd")
        unapplied.clear(*runtime_files)
    with progress.step("importing images"):
        readiness.import_images(machine, Deadline(START_DEADLINE_S), crash_check(services))
        # After a power failure, units, certificates and images would be empty files, and the machine stay off.
        run("sync", "--file-system", HOME, PKI)
    return changed


def wait_for_node(chosen: MachineSettings, progress: Progress, runner: asyncio.Runner, since_s: int = 0) -> None:
    """Wait until the node of this computer is ready, by a report that is not older than the Unix time `since_s`.

    Raises:
        StartFailed: it did not become ready in time.
    """
    with progress.step(f"waiting for the node {chosen.name}"):
        runner.run(_wait_for_node(chosen, service_manager(chosen), since_s))
        if chosen.is_control_plane:
            runner.run(_label_control_plane(chosen))
            if chosen.cluster.etcd:
                settings.MEMBER_MARKER.touch()


def _write_files(chosen: MachineSettings) -> None:
    """Write the configuration of all services."""
    machine = chosen.machine
    for folder in (machine.home, machine.logs, SOCKETS):
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    # Existing configurations stay: the services add apiservers that join later.
    new = [each for each in identities_of(chosen) if not (PKI / f"{each.name}.config").exists()]
    certificates.configure(PKI, new, chosen.cluster.name, chosen.servers, PKI / "ca.crt", chosen.server_name)
    settings.write(chosen)
    # An invalid file must be refused before either is applied.
    http_proxy.read()
    containerd.configure(
        machine,
        lower_oom_score=containerd.may_lower_oom_score(),
        registries=registries.read(REGISTRIES) if REGISTRIES.exists() else Registries(),
        state=containerd.STATE,
        overrides=drop_ins.read(),
    )
    http_proxy.write_environment(containerd.environment_file(machine), chosen.internal_hosts)


async def wait_for_apiserver(chosen: MachineSettings, services: ServiceManager) -> None:
    """Wait until the apiserver of this computer answers from the store. Raises StartFailed."""
    own = replace(chosen.client("admin"), server=f"unix:{SOCKETS / 'apiserver.sock'}")

    async def answered(api: Api) -> None:
        while True:
            with suppress(errors.Unavailable, errors.DeadlineExceeded):
                await api.namespaces.list()
                return

    deadline = Deadline(START_DEADLINE_S)
    try:
        async with connect(own) as api:
            await wait_for(answered(api), deadline, crash_check(services))
    except TimeoutError as error:
        what = f"the apiserver does not answer after {deadline.waited_s:.0f} s"
        raise StartFailed(_failure(what, services)) from error


async def _wait_for_node(chosen: MachineSettings, services: ServiceManager, since_s: int) -> None:
    reason = f"no apiserver answers at {chosen.servers}"

    def is_ready(node: Node | None) -> bool:
        nonlocal reason
        reason = readiness.why_not_ready(node, since_s)
        return not reason

    deadline = Deadline(START_DEADLINE_S)
    try:
        async with connect(chosen.client("nodeagent")) as api:
            await wait_for(api.nodes.wait(chosen.name, is_ready), deadline, crash_check(services))
    except TimeoutError as error:
        what = f"the node {chosen.name} is not ready after {deadline.waited_s:.0f} s: {reason}"
        raise StartFailed(_failure(what, services)) from error


def crash_check(services: ServiceManager) -> Callable[[], None]:
    """Return a function that raises StartFailed when a service keeps failing."""
    loops = readiness.CrashLoops(services.states)

    def check() -> None:
        if failing := loops.find():
            logs = "; ".join(map(services.logs_command, failing))
            raise StartFailed(_failure(f"{', '.join(failing)} failed repeatedly; see {logs}", services))

    return check


async def _label_control_plane(chosen: MachineSettings) -> None:
    """Give the node its role. Nodes may not do so themselves."""

    def label(node: Node) -> None:
        node.metadata.labels[ROLE_LABEL] = ""

    async with connect(chosen.client("admin")) as api:
        await api.nodes.modify(chosen.name, label)


def _failure(what: str, services: ServiceManager) -> str:
    """Return a message with the last log lines of all services."""
    lines = [what]
    for state in services.states():
        try:
            said = services.last_words(state.name)
        except CommandFailed as error:
            said = str(error)
        lines.append(f"  {state.name} ({state.state.lower()}): {said[:300]}")
    return "\n".join(lines)
