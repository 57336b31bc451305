"""`steer start` and `steer restart`."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import click
from steer.errors import CommandError

from host.commands.errors import explained

if TYPE_CHECKING:
    from host.settings import MachineSettings


def _own_settings() -> MachineSettings:
    from host import address_change, settings

    known = settings.read()
    if known is None:
        raise CommandError("this machine is not part of a cluster; see steer init and steer join")
    if not known.is_complete:
        raise CommandError("this machine has not finished joining its cluster; repeat steer init or steer join")
    if problem := address_change.describe(known):
        raise CommandError(problem)
    return known


@click.command(epilog="\b\nExamples:\n  ./install.sh && steer restart      upgrade, in a newer checkout")
def restart() -> None:
    """Restart the services of this machine, to run the installed version and apply changed settings.

    Pods keep running. With three control planes no request fails if one machine is upgraded after the other,
    control planes first. Minor versions may differ by one.
    """
    import steersman
    from steersman.server import logs

    from host import lock
    from host import restart as restarting
    from host.progress import Progress

    with explained(), lock.exclusive("steer restart"):
        logs.configure("steer", level="error")
        known = _own_settings()
        with asyncio.Runner() as runner:
            runner.run(restarting.check_version(known))
            restarting.restart(known, Progress(), runner)
        click.echo(f"This machine runs version {steersman.__version__}.")


@click.command(epilog="\b\nExamples:\n  steer start")
def start() -> None:
    """Start the stopped services of this machine.

    Without systemd this is needed after a reboot.
    """
    from steersman.server import logs

    from host import lock, startup
    from host.progress import Progress

    with explained(), lock.exclusive("steer start"):
        logs.configure("steer", level="error")
        known = _own_settings()
        progress = Progress()
        with asyncio.Runner() as runner:
            started = startup.start(known, progress, runner)
            startup.wait_for_node(known, progress, runner)
        click.echo(f"started {', '.join(started)}" if started else "All services are already running.")
