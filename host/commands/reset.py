"""`steer reset`."""

from __future__ import annotations

import asyncio

import click
from steer.errors import CommandError

from host.commands.errors import explained


@click.command(epilog="\b\nExamples:\n  steer reset\n  steer reset --keep-volumes")
@click.option("--keep-volumes", is_flag=True, help="Keep the local volumes for the next steer init or steer join.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@click.pass_context
def reset(ctx: click.Context, yes: bool, keep_volumes: bool) -> None:
    """Remove this machine from its cluster, and delete all data that the cluster has on it.

    This undoes steer init and steer join. The data of a cluster is lost with its last control plane.
    It lists the volumes first. To repair a machine, use steer recover.
    """
    from steersman import config
    from steersman.server import logs

    from host import lock
    from host import reset as resetting
    from host.commands.admin import config_path
    from host.data_directory import location
    from host.progress import Progress

    with explained(), lock.exclusive("steer reset"):
        logs.configure("steer", level="error")
        known = resetting.read_settings()
        if known is None and not resetting.has_remains():
            click.echo("This machine is not part of a cluster.")
            return
        location.mount_if_present()
        what = f"the cluster {known.cluster.name!r}" if known is not None else "its cluster"
        if keep_volumes:
            resetting.check_volumes_can_stay()
        _list_volumes("kept" if keep_volumes else "DELETED (--keep-volumes keeps them)")
        if not yes:
            data = "all other data" if keep_volumes else "all data"
            click.confirm(f"Remove this machine from {what}, and delete {data} that the cluster has on it?", abort=True)
        progress = Progress()
        warnings: list[str] = []
        others: tuple[str, ...] = ()
        if known is not None and resetting.has_control_plane_keys():
            with progress.step("leaving the store"):
                others = resetting.other_control_planes(known)
                warnings += resetting.leave_store(known, others)
        with progress.step("stopping services and containers"):
            resetting.stop(known)
        if known is not None:
            with progress.step("leaving the cluster"), asyncio.Runner() as runner:
                warnings += runner.run(resetting.delete_node(known, others))
        with progress.step("deleting data"):
            try:
                kept = resetting.delete_data(keep_volumes=keep_volumes)
            except OSError as error:
                raise CommandError(f"cannot delete the data of this machine: {error}") from error
        for warning in warnings:
            click.echo(f"warning: {warning}", err=True)
        if known is not None:
            config.remove(config_path(ctx), known.cluster.name)
        if kept:
            raise CommandError(
                f"this machine has left its cluster, but data of the cluster stays in {', '.join(kept)}: "
                "steer reset deletes nothing behind a link or a mount in its directories; delete the data there"
            )


def _list_volumes(fate: str) -> None:
    from host.recovery import volumes
    from host.subprocesses import CommandFailed

    try:
        lines = volumes.describe()
    except CommandFailed as error:
        lines = [f"all in {volumes.FOLDER}, which cannot be listed: {error.output.strip()}"]
    if lines:
        click.echo("\n  ".join([f"These volumes will be {fate}:", *lines]))
