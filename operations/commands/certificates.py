"""`steer certificates`."""

from __future__ import annotations

import click

from host.commands.errors import explained
from operations.choice import Effect
from operations.commands.options import name_option
from operations.resolution import resolve


@click.group()
def certificates() -> None:
    """Show and renew the certificates of a lab, or of this machine in an installed cluster.

    Certificates are renewed automatically after two thirds of their lifetime, without restarts.
    """


@certificates.command("list", epilog="\b\nExamples:\n  steer certificates list")
@name_option()
@click.pass_context
def list_certificates(ctx: click.Context, name: str | None) -> None:
    """List all certificates with their subjects, expiry and renewal times."""
    with explained():
        resolve(ctx, name, Effect.READS).show_certificates()


@certificates.command(
    epilog="""\b
Examples:
  steer certificates renew                  renew all certificates
  steer certificates renew pki/admin.pem    renew a file from steer certificates list
"""
)
@click.argument("chosen", metavar="[FILE]...", nargs=-1)
@name_option()
@click.pass_context
def renew(ctx: click.Context, chosen: tuple[str, ...], name: str | None) -> None:
    """Renew certificates now. Services reload them without a restart.

    CAs are renewed only if named. They keep their keys, so the certificates that they issued stay valid.
    """
    with explained():
        resolve(ctx, name, Effect.CHANGES).renew_certificates(chosen)
