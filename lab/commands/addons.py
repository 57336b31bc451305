"""`steer addons`."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

import click
from steer.errors import CommandError

from host.commands.admin import config_path
from host.commands.errors import explained
from lab.commands.cluster import existing
from lab.commands.lab import continue_on_control_plane
from lab.commands.target import Form, is_local, target_option

if TYPE_CHECKING:
    from host.addons.catalog import Addon
    from host.plan.cluster_settings import ClusterSettings
    from host.progress import Progress
    from lab.layout import Lab


@click.group()
def addons() -> None:
    """List, enable and disable addons: ingress, metrics, the dashboard, kube-api and backup.

    They are those of a local cluster, or of the cluster of several machines of which this computer is a control plane.
    """


_names = click.argument("names", metavar="ADDON...", nargs=-1, required=True)


@addons.command("list", epilog="\b\nExamples:\n  steer addons list")
@target_option(Form.VIRTUAL, Form.INSTALLED)
@click.pass_context
def list_(ctx: click.Context, name: str) -> None:
    """List the addons with their states."""
    from steer.output import printers

    from host.addons.catalog import ADDONS, BUILT_IN
    from host.commands.addons import read_states

    with explained():
        continue_on_control_plane(ctx, name, "addons", "list")
        states = None if is_local(name) else read_states()
        if states is None:
            lab, settings = existing(name)
            states = {each: _state(lab, ADDONS[each], settings) for each in settings.addons if each in ADDONS}
        rows = [[addon.name, states.get(addon.name, "disabled"), addon.summary] for addon in ADDONS.values()]
        rows += [[each, "always", summary] for each, summary in BUILT_IN.items()]
        click.echo(printers.format_table(["NAME", "STATE", "DESCRIPTION"], rows))


def _state(lab: Lab, addon: Addon, settings: ClusterSettings) -> str:
    """Return the state of an addon: that of its worst service."""
    from host.services import supervisor
    from lab.addons import settings_of
    from lab.services import control_plane

    found = []
    for control in lab.controls:
        programs = addon.control_programs(control_plane(lab, control, settings), settings_of(lab, settings))
        services = {program.name for program in programs}
        try:
            states = [state for state in supervisor.states(control) if state.name in services]
        except supervisor.SupervisorAway:
            found.append(f"{control.name} is down")
            continue
        found += [f"failing, see steer lab logs {lab.name} {control.name} {s.name}" for s in states if s.is_failing]
    return found[0] if found else "enabled"


@addons.command(epilog="\b\nExamples:\n  steer addons enable ingress metrics")
@_names
@target_option(Form.VIRTUAL, Form.INSTALLED)
@click.pass_context
def enable(ctx: click.Context, names: tuple[str, ...], name: str) -> None:
    """Start addons on all control planes, now and whenever the cluster starts.

    Control planes that join later run them too. Packages that are missing on this computer are named, and nothing is
    changed; machines that lack them are in steer addons list.
    """
    from host.addons import catalog

    with explained():
        catalog.check_names(names)
        continue_on_control_plane(ctx, name, "addons", "enable", *names)
        _apply(ctx, name, enabled=names)


@addons.command(epilog="\b\nExamples:\n  steer addons disable metrics")
@_names
@target_option(Form.VIRTUAL, Form.INSTALLED, is_destructive=True)
@click.pass_context
def disable(ctx: click.Context, names: tuple[str, ...], name: str) -> None:
    """Stop addons. Their data stays until the cluster is deleted."""
    from host.addons import catalog

    with explained():
        catalog.check_names(names)
        continue_on_control_plane(ctx, name, "addons", "disable", *names)
        _apply(ctx, name, disabled=names)


def check_packages(names: Sequence[str]) -> None:
    """Raise RequirementsMissing if this computer lacks packages of addons."""
    from host.addons import catalog
    from host.requirements import RequirementsMissing

    if missing := catalog.missing_packages(names):
        raise RequirementsMissing(missing)


def write_objects(
    lab: Lab, before: ClusterSettings, now: ClusterSettings, progress: Progress, runner: asyncio.Runner
) -> None:
    """Write the objects of the enabled addons to a running cluster, and delete those of the others."""
    from lab import addons

    if addons.has_objects(lab, before) or addons.has_objects(lab, now):
        with progress.step("objects of the addons"):
            runner.run(addons.write_objects(lab, before, now))


def _apply(ctx: click.Context, name: str, *, enabled: Sequence[str] = (), disabled: Sequence[str] = ()) -> None:
    """Record which addons are enabled, and let the running machines follow."""
    from host.commands.addons import change

    if is_local(name) or not change(enabled, disabled):
        _apply_locally(ctx, name, enabled, disabled)
    verb, names = ("enabled", enabled) if enabled else ("disabled", disabled)
    for each in names:
        click.echo(f"addon {each} {verb}")


def _apply_locally(ctx: click.Context, name: str, enabled: Sequence[str], disabled: Sequence[str]) -> None:
    from steersman.server import logs

    from host.progress import Progress
    from host.services import supervisor
    from lab import addons, state_file
    from lab.up import bring_up

    logs.configure("steer", level="error")
    lab, _ = existing(name)
    check_packages(enabled)
    with state_file.locked(lab), asyncio.Runner() as runner:
        lab, settings = existing(name)
        wanted = replace(settings, addons=tuple(sorted({*settings.addons, *enabled}.difference(disabled))))
        running = [machine for machine in lab.machines if supervisor.is_running(machine)]
        has_objects = addons.has_objects(lab, settings) or addons.has_objects(lab, wanted)
        if has_objects and not running:
            raise CommandError(f"the cluster has to run for this: steer up --name {lab.name}")
        progress = Progress()
        bring_up(lab, wanted, config_path(ctx), progress, runner, only=running)
        write_objects(lab, settings, wanted, progress, runner)
