"""`steer up`."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from steer.errors import CommandError

from host.commands.admin import config_path
from host.commands.errors import explained
from host.commands.setting_options import given, setting_options
from host.plan.cluster_settings import UP, ClusterSettings
from lab.layout import DEFAULT_NAME, NODES_MAX
from lab.simulated import state

if TYPE_CHECKING:
    from host.progress import Progress
    from lab.layout import Lab

NODES = 3


name_option = click.option(
    "--name", default=DEFAULT_NAME, show_default=True, metavar="NAME", help="Name of the cluster."
)


@click.command(
    epilog="""\b
Examples:
  steer up                      start three nodes, or restart the cluster after a reboot
  steer up --nodes 5            add two nodes to the running cluster
  steer up --control-planes 3   survive the loss of any machine
  steer up --simulated          without root: a real control plane, and nodes without containers
  steer up --demo               also run an example web service
  steer up --listen 192.0.2.10  let other computers use it
  steer up --name second        start a second cluster
  steer up --fresh              delete the cluster and create a new one
"""
)
@name_option
@click.option(
    "--nodes",
    type=click.IntRange(1, state.NODES_MAX),
    metavar="N",
    help=f"Number of nodes; more than {NODES_MAX} only if simulated.  [default: 3, or as before]",
)
@click.option(
    "--control-planes",
    type=int,
    metavar="N",
    help="Machines with a control plane: 1, 3 or 5. Three tolerate the failure of one.  [default: 1]",
)
@click.option("--simulated", is_flag=True, help="Simulate the nodes: no container runs, and no root is needed.")
@click.option("--demo", is_flag=True, help="Apply examples/web.yaml and show its responses.")
@setting_options(UP)
@click.option("--fresh", is_flag=True, help="Delete an existing cluster with all of its data first.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@click.pass_context
def up(
    ctx: click.Context,
    /,
    name: str,
    nodes: int | None,
    control_planes: int | None,
    simulated: bool,
    demo: bool,
    fresh: bool,
    yes: bool,
    **values: object,
) -> None:
    """Start a cluster on this machine. Each node has its own network namespace.

    Creates missing parts, starts stopped ones, and upgrades services of another version while pods run on. Existing
    objects, data and certificates stay. The network of this machine is not changed.
    """
    from steersman.server import logs

    from lab.commands import simulated as simulated_command

    with explained():
        # Hide the SDK's retries while the apiserver starts.
        logs.configure("steer", level="error")
        config = config_path(ctx)
        if simulated:
            simulated_command.check_flags(given(values), control_planes)
            if fresh and state.locate(name).home.exists():
                _delete(name, config, yes)
            simulated_command.start(name, nodes, given(values), config, with_demo=demo)
            return
        if nodes is not None and nodes > NODES_MAX:
            raise click.BadParameter(
                f"{nodes} is not in the range 1<=x<={NODES_MAX}, without --simulated.", ctx, param_hint="'--nodes'"
            )
        if not fresh and state.exists(state.locate(name)):
            raise CommandError(
                f"the cluster {name!r} is simulated; steer up --simulated starts it, and steer up --fresh deletes it "
                "and creates one with real nodes"
            )
        _start(name, nodes, control_planes, given(values), config, demo=demo, fresh=fresh, yes=yes)


def _delete(name: str, config: Path, is_confirmed: bool) -> None:
    """Delete the cluster with a name if there is one, after a question."""
    from lab.down import delete, has_anything

    if has_anything(name):
        if not is_confirmed:
            click.confirm(f"Delete the cluster {name!r} with all of its objects, data and certificates?", abort=True)
        delete(name, config)


def _start(
    name: str,
    nodes: int | None,
    control_planes: int | None,
    values: dict[str, object],
    config: Path,
    *,
    demo: bool,
    fresh: bool,
    yes: bool,
) -> None:
    """Start a lab of namespaces, or change it by the flags, and tell the user."""
    import steersman

    from host.commands.admin import explain_sudo
    from host.progress import Progress
    from lab import preflight, registry, state_file
    from lab.addons import update_objects, wait_until_listening
    from lab.drivers import virtual
    from lab.layout import Lab
    from lab.up import bring_up

    progress = Progress()
    if other := virtual.recorded(name):
        raise CommandError(f"the lab {name!r} has the driver {other.driver}; steer lab up {name} starts it")
    known = None if fresh else state_file.read(Lab(name))
    changed = _checked(values)
    lab, settings = _wanted(name, nodes, control_planes, known, changed)
    preflight.check(settings)
    if fresh:
        _delete(name, config, yes)
    settings = registry.with_port(settings)
    with asyncio.Runner() as runner:
        with state_file.locked(lab):
            if known is not None and known[1].etcd != settings.etcd:
                _move_store(known[0], known[1], settings, progress)
            changes = bring_up(lab, settings, config, progress, runner)
            before = ClusterSettings() if known is None else known[1]
            if before.addons != settings.addons or changes.is_upgrade:
                update_objects(lab, before, settings, progress, runner)
            if known is not None and not settings.cloud:
                runner.run(_remove_cloud(lab))
            wait_until_listening(lab, [each for each in settings.addons if each not in before.addons])
        took = time.monotonic() - progress.started
        if known is None:
            click.echo(f"The cluster {name!r} of {lab.count} nodes is up after {took:.1f} s.", err=True)
        elif changes.is_upgrade:
            click.echo(f"The cluster {name!r} runs version {steersman.__version__} after {took:.1f} s.", err=True)
        elif changes:
            click.echo(f"The cluster {name!r} is up again after {took:.1f} s, with its objects and data.", err=True)
        elif before != settings:
            click.echo(f"The cluster {name!r} runs with the changed settings.")
        else:
            click.echo(f"The cluster {name!r} is already running; nothing was changed.")
        _warn_of_failures(lab)
        explain_sudo()
        if changed.get("listen"):
            click.echo(
                f"The cluster listens at {settings.listen}. steer users add writes files for other people; "
                f"{lab.remote_config} has the administrator's credentials."
            )
        if demo:
            _demo(lab, progress, runner)
    if changes or demo:
        _next_steps(name, demo, settings.registry_port)


async def _remove_cloud(lab: Lab) -> None:
    from steersman.client import connect

    from lab import certificates
    from lab.cloud.removal import remove_cloud

    async with connect(certificates.admin_context(lab)) as api:
        api.wait_for_server = True
        await remove_cloud(api)


def _move_store(lab: Lab, settings: ClusterSettings, wanted: ClusterSettings, progress: Progress) -> None:
    from host.services import supervisor
    from lab import first_release, store_move

    first_release.check_stopped(lab)
    if not all(map(supervisor.is_running, lab.controls)):
        raise CommandError(f"the cluster {lab.name!r} has to run for a change of its store; start it with: steer up")
    store_move.move(lab, settings, wanted, progress)


def _checked(values: dict[str, Any]) -> dict[str, Any]:
    """Return the values of flags after the checks that look at this computer, with the text of `--registries`."""
    from component_base import registries
    from host.addons import catalog
    from lab import gateway
    from lab.addons import check_packages

    catalog.check_names(values.get("addons", ()))
    check_packages(values.get("addons", ()))
    if "listen" in values:
        values["listen"] = gateway.parse(values["listen"])
    if "registries" in values:
        file = click.Path(exists=True, dir_okay=False).convert(values["registries"], None, None)
        registries.read(Path(str(file)))
        values["registries"] = Path(str(file)).read_text()
    return values


def _warn_of_failures(lab: Lab) -> None:
    """Name the services without which the cluster is up, but not whole."""
    from lab.machines.readiness import failing_services

    for service in failing_services(lab):
        click.echo(f"warning: a service fails: {service}", err=True)


def _wanted(
    name: str,
    nodes: int | None,
    control_planes: int | None,
    known: tuple[Lab, ClusterSettings] | None,
    values: Mapping[str, object],
) -> tuple[Lab, ClusterSettings]:
    """Return the lab and its settings: the recorded ones, changed by the flags."""
    from lab.layout import Lab

    if known is None:
        return Lab(name, nodes or NODES, control_planes=control_planes or 1), ClusterSettings().changed(values)
    lab, settings = known
    wanted = settings.changed(values)
    fixed = ""
    if wanted.dual_stack != settings.dual_stack:
        fixed = "has IPv4 alone"
    elif control_planes not in (None, lab.control_planes):
        fixed = f"has {lab.control_planes} control plane{'s' * (lab.control_planes > 1)}"
    if fixed:
        raise CommandError(
            f"the cluster {name!r} {fixed}, which cannot be changed; "
            "steer up --fresh deletes the cluster and creates a new one"
        )
    if nodes is not None and nodes < lab.count:
        raise CommandError(
            f"the cluster {name!r} has {lab.count} nodes, and steer up does not delete any; "
            f"steer node stop n{lab.count} stops one"
        )
    return replace(lab, count=nodes or lab.count), wanted


def _demo(lab: Lab, progress: Progress, runner: asyncio.Runner) -> None:
    from lab.certificates import admin_context
    from lab.commands import demo

    with progress.step("applying examples/web.yaml, waiting for its pods"):
        example = runner.run(demo.apply(admin_context(lab)))
    demo.show(example)
    click.echo(f"\nRequests from node n1 to the Service at {example.service}:")
    answered = demo.answers(lab, example)
    for answer in answered:
        click.echo(f"  {answer}")
    if not answered:
        raise CommandError("the Service does not respond; see: steer get endpointslices, steer status")
    click.echo(f"{len(set(answered))} different pods responded.")


def _next_steps(name: str, demo: bool, registry_port: int | None) -> None:
    from lab.commands.demo import example_step, show_next_steps

    chosen = "" if name == DEFAULT_NAME else f" --name {name}"
    steps = [
        ("get pods -A -o wide", "list pods with their nodes"),
        example_step(is_applied=demo),
        ("describe node n1", "show details of a node"),
        *(
            [(f"image push app:1{chosen}", f"for pods: image: localhost:{registry_port}/app:1")]
            if registry_port
            else []
        ),
        (f"down{chosen}", "delete the cluster and its data"),
    ]
    show_next_steps(steps)
