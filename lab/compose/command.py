"""`python -m lab.compose.command`: `steer` in a cluster of containers, where only kube-api is offered as an addon."""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path

import click
from steer import main as steer
from steer.errors import report_errors
from steer.output import printers
from steersman import config
from steersman.client import connect

from host.addons import kube_api
from host.addons.catalog import ADDONS

_name = click.argument("name", type=click.Choice([kube_api.NAME]))


def _marker() -> Path:
    """Return the file in the shared volume that makes compose/kube-api.sh run the addon."""
    return config.default_path().with_name(f"{kube_api.NAME}.enabled")


async def _publish(*, is_enabled: bool) -> None:
    async with connect(config.load(None)) as api:
        await kube_api.publish(api, is_enabled=is_enabled)


@click.group()
def addons() -> None:
    """List, enable and disable the addon kube-api."""


@addons.command("list")
def list_() -> None:
    """List the addons with their states."""
    row = [kube_api.NAME, "enabled" if _marker().exists() else "disabled", ADDONS[kube_api.NAME].summary]
    click.echo(printers.format_table(["NAME", "STATE", "DESCRIPTION"], [row]))


@addons.command()
@_name
def enable(name: str) -> None:
    """Start an addon beside each apiserver, now and whenever the cluster starts."""
    _marker().touch()
    asyncio.run(_publish(is_enabled=True))
    click.echo(f"addon {name} enabled")


@addons.command()
@_name
def disable(name: str) -> None:
    """Stop an addon."""
    asyncio.run(_publish(is_enabled=False))
    _marker().unlink(missing_ok=True)
    click.echo(f"addon {name} disabled")


def main() -> None:
    """Run the command line."""
    if sys.argv[1:2] != ["addons"]:
        steer.main()
        return
    with report_errors():
        addons.main(sys.argv[2:], prog_name="steer addons")


if __name__ == "__main__":
    main()
