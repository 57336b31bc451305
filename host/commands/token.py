"""`steer token`."""

from __future__ import annotations

import re
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from steer.errors import CommandError

from host.commands.errors import explained

if TYPE_CHECKING:
    from host.settings import MachineSettings

_IPV4 = re.compile(r"[0-9.]+")


@click.group()
def token() -> None:
    """Create, list and delete tokens for steer join."""


def _own_settings() -> MachineSettings:
    from host import settings
    from host.recovery import observation

    known = settings.read()
    if known is None or not known.is_control_plane:
        raise CommandError("this machine is not a control plane; run the command on one, as root")
    observation.check_served(known)
    return known


@token.command(
    epilog="""\b
Examples:
  steer token create                     for a node; valid for 24 hours
  steer token create --control-plane     for another control plane; valid for 2 hours
  steer token create --ttl 30            minutes
"""
)
@click.option(
    "--control-plane", is_flag=True, help="Create a token for a control plane, which invalidates the previous one."
)
@click.option("--ttl", type=click.IntRange(1, 7 * 24 * 60), metavar="MINUTES", help="Lifetime in minutes.")
def create(control_plane: bool, ttl: int | None) -> None:
    """Create a token, and print the command that uses it."""
    import asyncio

    with explained():
        known = _own_settings()
        lifetime = timedelta(minutes=ttl) if ttl else None
        click.echo(asyncio.run(_join_command(known, lifetime, is_for_control_plane=control_plane)))


async def _join_command(known: MachineSettings, ttl: timedelta | None, *, is_for_control_plane: bool) -> str:
    from cryptography import x509
    from steersman.client import connect

    from host.membership import shared_registries, tokens
    from host.services.readiness import why_not_ready
    from host.services.workloads import ROLE_LABEL
    from host.settings import PKI

    lifetime = ttl or (tokens.CONTROL_PLANE_TTL if is_for_control_plane else tokens.NODE_TTL)
    authority = x509.load_pem_x509_certificate((PKI / "ca.crt").read_bytes())
    async with connect(known.client("admin")) as api:
        if not is_for_control_plane and not await shared_registries.protect_credentials(api):
            click.echo(
                "warning: until all nodes run this version, tokens can read the credentials of registries", err=True
            )
        made = await tokens.create(
            api, authority, datetime.now(UTC), lifetime, keys=PKI if is_for_control_plane else None
        )
        controls = await api.nodes.list(label_selector=ROLE_LABEL)
    # The command has to work after the loss of this machine too.
    found = [each for node in controls if not why_not_ready(node) for each in node.status.addresses]
    others = sorted({each.address for each in found if each.type == "InternalIP" and _IPV4.fullmatch(each.address)})
    return f"{Path(sys.argv[0]).name} join {','.join(dict.fromkeys([known.address, *others]))} {made}"


async def print_join_commands(known: MachineSettings) -> None:
    """Print the commands with which further machines join."""
    control = await _join_command(known, None, is_for_control_plane=True)
    node = await _join_command(known, None, is_for_control_plane=False)
    click.echo("Add control planes within 2 hours (three tolerate the failure of one), on each machine:\n")
    click.echo(f"  {control}\n")
    click.echo("Add nodes within 24 hours:\n")
    click.echo(f"  {node}\n")
    click.echo("steer token create makes new tokens.")


@token.command("list", epilog="\b\nExamples:\n  steer token list")
@click.pass_context
def list_tokens(ctx: click.Context) -> None:
    """List the tokens that are valid, without their secrets."""
    from steer import session
    from steer.output import printers

    from host.membership import tokens

    async def work(api: Any) -> list[list[str]]:
        return [
            [
                secret.data.get("token-id", b"").decode(errors="replace"),
                "control plane" if secret.data.get("auth-extra-groups") == tokens.CONTROL_PLANE.encode() else "node",
                secret.data.get("expiration", b"never").decode(errors="replace"),
            ]
            for secret in await tokens.known(api)
        ]

    with explained():
        rows = session.run(ctx, None, work)
        click.echo(printers.format_table(["ID", "FOR", "EXPIRES"], rows))


@token.command(epilog="\b\nExamples:\n  steer token delete abcdef")
@click.argument("identifier", metavar="ID")
@click.pass_context
def delete(ctx: click.Context, identifier: str) -> None:
    """Delete a token, so that no machine can join with it."""
    from steer import session

    from host.membership import tokens

    async def work(api: Any) -> None:
        await tokens.delete(api, identifier.partition(".")[0])

    with explained():
        session.run(ctx, None, work)
        click.echo(f"token {identifier.partition('.')[0]} deleted")
