"""The part of `steer addons` for a cluster of several machines."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

import click

if TYPE_CHECKING:
    from host.progress import Progress
    from host.settings import MachineSettings


def show(states: Mapping[str, str]) -> None:
    """Print the table of all addons, given the states of the enabled ones."""
    from steer.output import printers

    from host.addons.catalog import ADDONS, BUILT_IN

    rows = [[addon.name, states.get(addon.name, "disabled"), addon.summary] for addon in ADDONS.values()]
    rows += [[each, states.get(each, "always"), summary] for each, summary in BUILT_IN.items()]
    click.echo(printers.format_table(["NAME", "STATE", "DESCRIPTION"], rows))


def read_states(known: MachineSettings) -> dict[str, str]:
    """Return the states of the enabled addons by name.

    Raises:
        ApiError: the cluster does not answer.
    """
    from steersman.client import connect

    from host.addons import cluster

    async def read() -> dict[str, str]:
        async with connect(known.client("admin")) as api:
            return {
                name: "; ".join(await cluster.failures(api, name)) or "enabled" for name in await cluster.enabled(api)
            }

    return asyncio.run(read())


def change(known: MachineSettings, enable: Sequence[str] = (), disable: Sequence[str] = ()) -> None:
    """Enable and disable addons on all control planes.

    Raises:
        AddonError: the objects of an addon were not accepted.
        RequirementsMissing: packages are missing, or ports are in use. Nothing has been changed.
        ApiError: the cluster does not answer.
    """

    from host import lock
    from host.progress import Progress

    with lock.exclusive("steer addons"), asyncio.Runner() as runner:
        apply(known, Progress(), runner, enable, disable)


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
