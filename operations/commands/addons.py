"""`steer addons`."""

from __future__ import annotations

import click

from host.addons import catalog
from host.commands.errors import explained
from operations.choice import Effect
from operations.commands.options import name_option
from operations.resolution import resolve


@click.group()
def addons() -> None:
    """List, enable and disable addons: ingress, metrics, the dashboard, kube-api and backup.

    They belong to a lab, or to the cluster of several machines of which this computer is a control plane.
    """


_names = click.argument("names", metavar="ADDON...", nargs=-1, required=True)


@addons.command("list", epilog="\b\nExamples:\n  steer addons list")
@name_option()
@click.pass_context
def list_(ctx: click.Context, name: str | None) -> None:
    """List the addons with their states."""
    with explained():
        resolve(ctx, name, Effect.READS).show_addons()


@addons.command(epilog="\b\nExamples:\n  steer addons enable ingress metrics")
@_names
@name_option()
@click.pass_context
def enable(ctx: click.Context, names: tuple[str, ...], name: str | None) -> None:
    """Start addons on all control planes, now and whenever the cluster starts.

    Control planes that join later run them too. Packages that are missing on this computer are named, and nothing is
    changed; machines that lack them are in steer addons list.
    """
    with explained():
        catalog.check_names(names)
        resolve(ctx, name, Effect.CHANGES).change_addons(enable=names)
    for each in names:
        click.echo(f"addon {each} enabled")


@addons.command(epilog="\b\nExamples:\n  steer addons disable metrics")
@_names
@name_option(is_destructive=True)
@click.pass_context
def disable(ctx: click.Context, names: tuple[str, ...], name: str | None) -> None:
    """Stop addons. Their data stays until the cluster is deleted."""
    with explained():
        catalog.check_names(names)
        resolve(ctx, name, Effect.DESTROYS).change_addons(disable=names)
    for each in names:
        click.echo(f"addon {each} disabled")
