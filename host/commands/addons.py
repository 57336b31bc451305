"""The part of `steer addons` for a cluster of several machines."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import TYPE_CHECKING

import click
from steer.errors import CommandError

if TYPE_CHECKING:
    from host.progress import Progress
    from host.settings import MachineSettings


def _control_plane() -> MachineSettings | None:
    """Return the settings of this machine; None if it is not part of a cluster."""
    from host import settings

    known = settings.read()
    if known is not None and not known.is_control_plane:
        raise CommandError("this machine is not a control plane; run steer addons on one")
    return known


def read_states() -> dict[str, str] | None:
    """Return the states of the enabled addons by name; None if this machine is not part of a cluster.

    Raises:
        CommandError: this machine is a node.
        ApiError: the cluster does not answer.
    """
    from steersman.client import connect

    from host.addons import cluster

    known = _control_plane()
    if known is None:
        return None

    async def read() -> dict[str, str]:
        async with connect(known.client("admin")) as api:
            return {
                name: "; ".join(await cluster.failures(api, name)) or "enabled" for name in await cluster.enabled(api)
            }

    return asyncio.run(read())


def change(enable: Sequence[str] = (), disable: Sequence[str] = ()) -> bool:
    """Enable and disable addons on all control planes; return False if this machine is not part of a cluster.

    Raises:
        CommandError: this machine is a node.
        AddonError: the objects of an addon were not accepted.
        RequirementsMissing: packages are missing, or ports are in use. Nothing has been changed.
        ApiError: the cluster does not answer.
    """
    from steersman.server import logs

    from host import lock
    from host.progress import Progress

    known = _control_plane()
    if known is None:
        return False
    logs.configure("steer", level="error")
    with lock.exclusive("steer addons"), asyncio.Runner() as runner:
        apply(known, Progress(), runner, enable, disable)
    return True


def apply(
    chosen: MachineSettings,
    progress: Progress,
    runner: asyncio.Runner,
    enable: Sequence[str] = (),
    disable: Sequence[str] = (),
) -> None:
    """Enable and disable addons, and say what happened. Raises as `change` does."""
    from host.addons import cluster

    with progress.step(f"{'enabling' if enable else 'disabling'} {', '.join((*enable, *disable))}"):
        failures = runner.run(cluster.change(chosen, enable, disable))
    warn(failures)


def warn(failures: Sequence[str]) -> None:
    """Print why enabled addons do not run on some machines."""
    for failure in failures:
        click.echo(f"warning: {failure}", err=True)
