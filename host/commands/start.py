"""`steer start` and `steer restart`."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING

import click
from steer.errors import CommandError

from host.commands.errors import explained
from host.commands.setting_options import data_dir_option

if TYPE_CHECKING:
    from host.progress import Progress
    from host.settings import MachineSettings


# The other control planes may be starting at the same time.
QUORUM_PATIENCE_S = 20.0


def start_member(known: MachineSettings, progress: Progress) -> list[str]:
    """Start the services, and return the ones that were stopped. Raises RecoveryError soon if the store cannot work."""
    from host import startup
    from host.recovery import observation, quorum

    started = startup.start_services(known, progress)
    if known.is_control_plane:
        with progress.step("waiting for the store"):
            observation.check_membership(known, quorum.wait(known, QUORUM_PATIENCE_S * observation.patience(known)))
    return started


def complete_settings() -> MachineSettings:
    """Mount the data of this machine, and return its settings. Raises CommandError and DataDirectoryError."""
    from host.data_directory import location

    known = _read_settings()
    location.attach(may_be_empty=False)
    return known


def _move_data(directory: Path) -> None:
    """Move the data of this machine, and start its services."""
    from host import startup
    from host.commands import preflight
    from host.data_directory import location, move
    from host.progress import Progress
    from host.recovery import observation

    known = _read_settings()
    if not location.find_problem():
        observation.check_local(complete_settings())
    progress = Progress()
    preflight.check_configuration()
    move.move(known, directory, progress)
    with asyncio.Runner() as runner:
        startup.start(known, progress, runner)
    click.echo(f"The data of this machine is in {location.current()}.")


def _read_settings() -> MachineSettings:
    from host import settings

    known = settings.read()
    if known is None:
        raise CommandError("this machine is not part of a cluster; see steer init and steer join")
    if not known.is_complete:
        raise CommandError("this machine has not finished joining its cluster; repeat steer init or steer join")
    return known


@click.command(epilog="\b\nExamples:\n  ./install.sh && steer restart      upgrade, in a newer checkout")
@data_dir_option("Move the data of this machine into this directory first. Its pods stop meanwhile.")
def restart(data_dir: Path | None) -> None:
    """Restart the services of this machine, to run the installed version and apply changed settings.

    Pods keep running. With three control planes no request fails if one machine is upgraded after the other,
    control planes first. Minor versions may differ by one.
    """
    import steersman
    from steersman.server import logs

    from host import lock
    from host import restart as restarting
    from host.progress import Progress
    from host.recovery import observation

    with explained(), lock.exclusive("steer restart"):
        logs.configure("steer", level="error")
        if data_dir is not None:
            _move_data(data_dir)
        known = complete_settings()
        observation.check_local(known)
        observation.check_served(known)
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
    from host.recovery import observation

    with explained(), lock.exclusive("steer start"):
        logs.configure("steer", level="error")
        known = complete_settings()
        observation.check_local(known)
        progress = Progress()
        with asyncio.Runner() as runner:
            started = start_member(known, progress)
            if known.is_control_plane:
                with progress.step("waiting for the apiserver"):
                    runner.run(startup.wait_for_apiserver(known, startup.service_manager(known)))
            startup.wait_for_node(known, progress, runner)
        click.echo(f"started {', '.join(started)}" if started else "All services are already running.")
