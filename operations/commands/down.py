"""`steer down`."""

from __future__ import annotations

import click

from host.commands.admin import config_path
from host.commands.errors import explained
from lab.down import delete, has_anything, refuse_cluster_of_sudo_user
from lab.layout import DEFAULT_NAME
from operations.choice import Effect, Kind, NoSuchCluster
from operations.commands.options import name_option
from operations.resolution import identify


@click.command(epilog="\b\nExamples:\n  steer down\n  steer down --name second")
@name_option(is_destructive=True)
@click.pass_context
def down(ctx: click.Context, name: str | None) -> None:
    """Stop a cluster and delete it with its network, objects and files.

    Also removes the remains of a crashed cluster. To stop a machine and keep its data, use steer node stop.
    """
    with explained():
        try:
            name = identify(ctx, name, Effect.DESTROYS, [Kind.NAMESPACES, Kind.VIRTUAL, Kind.SIMULATED]).name
        except NoSuchCluster:
            # A crash may have left namespaces without a state file.
            name = DEFAULT_NAME if name is None else name
        if has_anything(name):
            delete(name, config_path(ctx))
        else:
            refuse_cluster_of_sudo_user(name)
            click.echo(f"The cluster {name!r} does not exist.")
