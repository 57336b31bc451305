"""`steer backup` and `steer restore`."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import click
from steer.errors import CommandError

from host.commands.admin import config_path
from host.commands.errors import explained
from host.commands.init import RESTORED
from operations.choice import Effect
from operations.commands.options import name_option
from operations.resolution import resolve


@contextmanager
def _explained() -> Iterator[None]:
    with explained():
        try:
            yield
        except OSError as error:
            raise CommandError(str(error)) from error


@click.command(epilog="\b\nExamples:\n  steer backup monday.backup\n  steer backup --name second second.backup")
@click.argument("file", type=click.Path(path_type=Path))
@name_option()
@click.pass_context
def backup(ctx: click.Context, file: Path, name: str | None) -> None:
    """Save a cluster to FILE: its objects, certificates and settings.

    It saves a lab, or the cluster of several machines of which this computer is a control plane. The
    cluster keeps running. FILE contains its keys, so keep it safe. Volumes and images are not saved.
    """
    from host.progress import Progress

    with _explained():
        cluster = resolve(ctx, name, Effect.READS)
        with Progress().step(f"saving the cluster {cluster.name!r}, and reading the backup"):
            size = cluster.save_backup(file)
        click.echo(f"{file}: {size} bytes")
        click.echo("It has all objects, the keys and the settings, and no data of volumes, images or logs.", err=True)


@click.command(
    epilog="""\b
Examples:
  steer restore monday.backup
  steer restore --name trial monday.backup    try it beside the running cluster
"""
)
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--name", metavar="NAME", help="Name of the new cluster.  [default: as before]")
@click.pass_context
def restore(ctx: click.Context, file: Path, name: str | None) -> None:
    """Start a local cluster from the backup in FILE.

    Its objects are as they were; pods start again. A cluster of the same name must not exist.
    A cluster of steer init is restored with steer recover --from-backup.
    """
    from steersman.server import logs

    from host.progress import Progress
    from lab import backup as backups
    from lab import preflight, state_file
    from lab.layout import Lab
    from lab.simulated import backup as simulated
    from lab.up import bring_up

    with _explained():
        logs.configure("steer", level="error")
        progress = Progress()
        if simulation := simulated.describe(file, name):
            simulated.restore(file, simulation, config_path(ctx), progress)
            click.echo(f"The simulated cluster {simulation.lab.name!r} is up, with the saved objects.", err=True)
            return
        recorded, settings = backups.describe(file)
        preflight.check(settings)
        new = Lab(name or recorded.name)
        with state_file.locked(new), asyncio.Runner() as runner:
            if state_file.has_remains(new):
                raise CommandError(
                    f"the cluster {new.name!r} exists; choose another --name, or delete it with steer down"
                )
            with progress.step("reading the backup"):
                lab, settings = backups.unpack(file, new)
            bring_up(lab, settings, config_path(ctx), progress, runner)
        took = time.monotonic() - progress.started
        click.echo(f"The cluster {lab.name!r} of {lab.count} nodes is up after {took:.1f} s.", err=True)
        click.echo(RESTORED, err=True)
