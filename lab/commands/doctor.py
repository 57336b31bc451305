"""`steer doctor`."""

from __future__ import annotations

import asyncio
import os
import signal
from collections.abc import Coroutine, Iterator
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import click
from steer.interrupts import INTERRUPTED

from host.commands.errors import explained

if TYPE_CHECKING:
    from steersman.config import Context

    from host.doctor.cluster_checks import Report
    from host.doctor.finding import Finding
    from host.doctor.machine_checks import Needs
    from host.plan.cluster_settings import ClusterSettings
    from host.settings import MachineSettings
    from lab.layout import Lab


@click.command(
    epilog="""\b
Examples:
  sudo steer doctor                      this machine, and the cluster of the current context
  steer doctor --node n2 --node n17      try the data path on these nodes
  sudo steer doctor --machine-only       create nothing in the cluster
"""
)
@click.option(
    "--node", "nodes", multiple=True, metavar="NAME", help="A node to try.  [default: up to ten, control planes first]"
)
@click.option("--machine-only", is_flag=True, help="Check this machine and its services, but not the cluster.")
@click.pass_context
def doctor(ctx: click.Context, nodes: tuple[str, ...], machine_only: bool) -> None:
    """Check this machine and the cluster, and name the cause and remedy of each failure.

    Without a cluster, check that this machine can run one. With one, also try ports, connections between pods,
    Services, DNS, a NetworkPolicy, claims and clocks, with pods in a namespace that is deleted afterwards.

    Each check prints a line that begins with ✓, ! (a warning) or ✗. The exit code is 1 if there is a ✗.
    """
    from steersman.server import logs

    from host import settings
    from host.doctor.cluster_checks import NODES_MAX

    if len(set(nodes)) > NODES_MAX:
        raise click.UsageError(f"--node names more than {NODES_MAX} nodes; try them in several runs", ctx)
    found: list[Finding] = []

    def report(finding: Finding) -> None:
        found.append(finding)
        click.echo(finding.line)

    with explained():
        logs.configure("steer", level="error")
        context = _current_context(ctx)
        machine = settings.read() if os.geteuid() == 0 else None
        for finding in _local_findings(machine, context):
            report(finding)
        if context is None and machine is not None and machine.is_control_plane:
            context = machine.client("admin")
        if not machine_only:
            asyncio.run(_until_signal(_check_cluster(context, machine, nodes, report)))
    if any(finding.failures for finding in found):
        raise SystemExit(1)


def _current_context(ctx: click.Context) -> Context | None:
    """Return the current context; None if there is no configuration, and none was asked for."""
    from steer import session
    from steersman import config

    flags = session.global_options_of(ctx)
    if flags.config is None and flags.context is None and not config.default_path().exists():
        return None
    return session.load_context(ctx, None)


def _local_findings(machine: MachineSettings | None, context: Context | None) -> Iterator[Finding]:
    """Check this machine for its part in the cluster; a mere client has none."""
    from host import settings
    from host.doctor.finding import Finding
    from host.plan.cluster_settings import ClusterSettings
    from lab import preflight

    if os.geteuid() != 0:
        if context is None or os.path.exists(settings.FILE):  # noqa: PTH110 (no error without permission)
            yield Finding("machine", warnings=["not checked without root permissions; run sudo steer doctor"])
    elif machine is not None:
        yield from _machine_findings(machine)
    elif context is None:
        yield from _requirement_findings(preflight.needs(ClusterSettings(offline=True)))
    elif (lab := _lab_of(context)) is not None:
        yield from _lab_findings(*lab)


def _requirement_findings(needs: Needs) -> Iterator[Finding]:
    from host.doctor import machine_checks

    for finding in machine_checks.findings(needs):
        yield replace(finding, failures=[f"this machine lacks {each}" for each in finding.failures])


def _machine_findings(machine: MachineSettings) -> Iterator[Finding]:
    from host import startup
    from host.commands import preflight
    from host.doctor import installation
    from host.settings import HOME, PKI

    yield from _requirement_findings(preflight.needs(machine.cluster, is_control_plane=machine.is_control_plane))
    yield installation.check_address(machine)
    command = "steer start" if machine.is_complete else "repeating steer init or steer join"
    yield installation.check_services({machine.name: startup.service_manager(machine)}, command)
    yield installation.check_certificates([PKI], datetime.now(UTC))
    if machine.is_control_plane:
        yield installation.check_sync(HOME, is_patient=machine.cluster.patient)


def _lab_of(context: Context) -> tuple[Lab, ClusterSettings] | None:
    """Return the lab on this machine that a context belongs to."""
    from lab import layout, state_file

    known = state_file.read(layout.Lab(context.name)) if layout.NAME.fullmatch(context.name) else None
    return known if known is not None and known[0].sockets("apiserver") == context.server else None


def _lab_findings(lab: Lab, settings: ClusterSettings) -> Iterator[Finding]:
    from host.doctor import installation
    from host.services.supervisor import Supervisor
    from lab import preflight

    yield from _requirement_findings(preflight.needs(settings))
    services = {machine.name: Supervisor(machine) for machine in lab.machines}
    yield installation.check_services(services, f"steer up --name {lab.name}")
    yield installation.check_certificates([lab.pki, *(node.pki for node in lab.nodes)], datetime.now(UTC))
    yield installation.check_sync(lab.home, is_patient=settings.patient)


async def _check_cluster(
    context: Context | None, machine: MachineSettings | None, nodes: tuple[str, ...], report: Report
) -> None:
    from steersman.client import connect

    from host.doctor import cluster_checks

    if context is not None:
        async with connect(context) as api:
            api.wait_for_server = False
            await cluster_checks.check_cluster(api, context, nodes, report)
    elif machine is not None:
        own = machine.client("nodeagent")
        async with connect(own) as api:
            api.wait_for_server = False
            await cluster_checks.check_own_node(api, own, machine.name, report)


async def _until_signal(work: Coroutine[None, None, None]) -> None:
    """Run a coroutine. A signal cancels it, and the program exits after its cleanup; a second one ends that too."""
    task = asyncio.ensure_future(work)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        asyncio.get_running_loop().add_signal_handler(number, task.cancel)
    try:
        await task
    except asyncio.CancelledError:
        raise SystemExit(INTERRUPTED) from None
