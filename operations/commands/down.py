"""`steer down`."""

from __future__ import annotations

import os

import click
from steer.errors import CommandError

from host.commands.admin import config_path
from host.commands.errors import explained
from host.progress import Progress
from lab import state_file
from lab.down import take_down
from lab.layout import DEFAULT_NAME, Lab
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
        if os.geteuid() != 0:
            raise CommandError("steer down must run as root; try sudo")
        try:
            name = identify(ctx, name, Effect.DESTROYS, [Kind.NAMESPACES, Kind.VIRTUAL]).name
        except NoSuchCluster:
            # A crash may have left namespaces without a state file.
            name = DEFAULT_NAME if name is None else name
        lab = Lab(name)
        if not state_file.has_remains(lab):
            click.echo(f"The cluster {name!r} does not exist.")
            return
        with state_file.locked(lab), Progress().step(f"deleting the cluster {name!r}"):
            take_down(lab, config_path(ctx))
