"""`steer doctor`."""

from __future__ import annotations

import asyncio
import os
import signal
from collections.abc import Coroutine, Iterator

import click
from steer import session
from steer.interrupts import INTERRUPTED
from steersman import config
from steersman.config import Context
from steersman.server import logs

from host import settings
from host.commands.errors import explained
from host.doctor.cluster_checks import NODES_MAX
from host.doctor.finding import Finding
from host.plan.cluster_settings import ClusterSettings
from lab import preflight
from operations import checks
from operations.choice import Effect
from operations.commands.options import name_option
from operations.resolution import resolve, resolve_if_here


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
@name_option()
@click.pass_context
def doctor(ctx: click.Context, nodes: tuple[str, ...], machine_only: bool, name: str | None) -> None:
    """Check this machine and the cluster, and name the cause and remedy of each failure.

    Without a cluster, check that this machine can run one. With one, also try ports, connections between pods,
    Services, DNS, a NetworkPolicy, claims and clocks, with pods in a namespace that is deleted afterwards.

    Each check prints a line that begins with ✓, ! (a warning) or ✗. The exit code is 1 if there is a ✗.
    """
    if len(set(nodes)) > NODES_MAX:
        raise click.UsageError(f"--node names more than {NODES_MAX} nodes; try them in several runs", ctx)
    found: list[Finding] = []

    def report(finding: Finding) -> None:
        found.append(finding)
        click.echo(finding.line)

    with explained():
        logs.configure("steer", level="error")
        context = _current_context(ctx) if name is None else None
        cluster = resolve_if_here(ctx) if name is None else resolve(ctx, name, Effect.READS)
        for finding in _check_without_cluster(context) if cluster is None else cluster.check_machines():
            report(finding)
        if not machine_only and context is not None:
            asyncio.run(_until_signal(checks.check_context(context, nodes, report)))
        elif not machine_only and cluster is not None:
            asyncio.run(_until_signal(cluster.check_through_api(nodes, report)))
    if any(finding.failures for finding in found):
        raise SystemExit(1)


def _current_context(ctx: click.Context) -> Context | None:
    """Return the current context; None if there is no configuration, and none was asked for."""
    flags = session.global_options_of(ctx)
    if flags.config is None and flags.context is None and not config.default_path().exists():
        return None
    return session.load_context(ctx, None)


def _check_without_cluster(context: Context | None) -> Iterator[Finding]:
    """Check that this machine can run a cluster, unless it is a client of one."""
    if os.geteuid() != 0:
        if context is None or os.path.exists(settings.FILE):  # noqa: PTH110 (no error without permission)
            yield Finding("machine", warnings=["not checked without root permissions; run sudo steer doctor"])
    elif context is None:
        yield from checks.check_requirements(preflight.needs(ClusterSettings(offline=True)))


async def _until_signal(work: Coroutine[None, None, None]) -> None:
    """Run a coroutine. A signal cancels it, and the program exits after its cleanup; a second one ends that too."""
    task = asyncio.ensure_future(work)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        asyncio.get_running_loop().add_signal_handler(number, task.cancel)
    try:
        await task
    except asyncio.CancelledError:
        raise SystemExit(INTERRUPTED) from None
