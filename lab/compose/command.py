"""`python -m lab.compose.command`: `steer` in a cluster of containers, where only kube-api is offered as an addon."""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path

import click
from steer import main as steer
from steer.errors import CommandError, report_errors
from steer.output import printers
from steersman import config
from steersman.client import connect
from steersman.rules.services.kube_api import NAMESPACE, SERVICE

from component_base.certificates.renewal import CertificateFile
from host.addons import kube_api
from host.addons.catalog import ADDONS
from host.commands import certificates as certificate_commands
from host.deadline import Deadline
from lab import gateway

START_S = 30.0
POLL_S = 0.2

_name = click.argument("name", type=click.Choice([kube_api.NAME]))


def _marker() -> Path:
    """Return the file in the shared volume that makes compose/kube-api.sh run the addon."""
    return config.default_path().with_name(f"{kube_api.NAME}.enabled")


async def _publish(*, is_enabled: bool) -> None:
    async with connect(config.load(None)) as api:
        await kube_api.publish(api, is_enabled=is_enabled)


async def _wait_until_listening() -> None:
    """Wait until the addon listens beside each running apiserver. Raises CommandError."""
    deadline = Deadline(START_S)
    async with connect(config.load(None)) as api:
        while True:
            found = await api.endpointslices.get(SERVICE, namespace=NAMESPACE)
            addresses = [f"{each.addresses[0]}:{kube_api.PORT}" for each in found.endpoints]
            silent = [each for each in addresses if not await asyncio.to_thread(gateway.answers, each)]
            if not silent:
                return
            if deadline.has_passed():
                raise CommandError(f"kube-api does not listen at {', '.join(silent)}; see the logs of the apiservers")
            await asyncio.sleep(POLL_S)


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
    with asyncio.Runner() as runner:
        runner.run(_publish(is_enabled=True))
        runner.run(_wait_until_listening())
    click.echo(f"addon {name} enabled")


@addons.command()
@_name
def disable(name: str) -> None:
    """Stop an addon."""
    asyncio.run(_publish(is_enabled=False))
    _marker().unlink(missing_ok=True)
    click.echo(f"addon {name} disabled")


@click.group()
def certificates() -> None:
    """Show and renew the certificates of all containers."""


def _certificate_files() -> dict[str, CertificateFile]:
    top = config.default_path().parent
    return certificate_commands.read(top, [top, *sorted(each for each in top.iterdir() if each.is_dir())])


@certificates.command("list")
def list_certificates() -> None:
    """List all certificates with their subjects, expiry and renewal times."""
    certificate_commands.show(_certificate_files())


@certificates.command()
@click.argument("chosen", metavar="[FILE]...", nargs=-1)
def renew(chosen: tuple[str, ...]) -> None:
    """Renew certificates now. Services reload them without a restart."""
    certificate_commands.renew(_certificate_files(), chosen)


def main() -> None:
    """Run the command line."""
    group = next((each for each in (addons, certificates) if sys.argv[1:2] == [each.name]), None)
    if group is None:
        steer.main()
        return
    with report_errors():
        group.main(sys.argv[2:], prog_name=f"steer {group.name}")


if __name__ == "__main__":
    main()
