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
        raise CommandError("this computer is not a machine of a cluster; see steer init and steer join")
    if not known.is_complete:
        raise CommandError("this computer has not joined its cluster completely; repeat steer init or steer join")
    if problem := address_change.describe(known):
        raise CommandError(problem)
    return known


@click.command(epilog="\b\nExamples:\n  ./install.sh && steer restart      upgrade, in a newer checkout")
def restart() -> None:
    """Restart the services of this computer in the version that is installed now.

    Pods run on. With three control planes no request fails if one computer is upgraded after the other, control planes
    first. Minor versions may differ by one.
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
        click.echo(f"This computer runs version {steersman.__version__}.")


@click.command(epilog="\b\nExamples:\n  steer start")
def start() -> None:
    """Start the services of this computer that do not run.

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
        click.echo(f"started {', '.join(started)}" if started else "All services run already.")
