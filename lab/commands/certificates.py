"""`steer certificates`: show and renew the certificates of a local cluster."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING

import click
from steer.errors import CommandError

from host.commands.errors import explained
from lab.commands.cluster import existing
from lab.commands.target import target_option

if TYPE_CHECKING:
    from lab.layout import Lab


@click.group()
def certificates() -> None:
    """Show and renew the certificates of a cluster's machines.

    Certificates are renewed automatically after two thirds of their lifetime, without restarts.
    """


@certificates.command("list", epilog="\b\nExamples:\n  steer certificates list")
@target_option()
def list_certificates(name: str) -> None:
    """List all certificates with their subjects, expiry and renewal times."""
    from steer.output import printers

    from lab.certificates import files

    with explained():
        lab, _ = existing(name)
        rows = [
            [
                _short(lab, str(file.path)),
                file.user,
                f"{file.expiry_time:%Y-%m-%d}",
                f"{(file.expiry_time - datetime.now(UTC)).days}d",
                f"{file.renewal_time:%Y-%m-%d}",
            ]
            for file in files(lab)
        ]
    click.echo(printers.format_table(["FILE", "NAME", "EXPIRES", "LEFT", "RENEWAL"], rows))


@certificates.command(
    epilog="""\b
Examples:
  steer certificates renew                  renew all certificates
  steer certificates renew pki/admin.pem    renew a file from steer certificates list
"""
)
@click.argument("chosen", metavar="[FILE]...", nargs=-1)
@target_option()
def renew(chosen: tuple[str, ...], name: str) -> None:
    """Renew certificates now. Services reload them without a restart.

    CAs are renewed only if named. They keep their keys, so the certificates that they issued stay valid.
    """
    from component_base.certificates import renewal
    from lab.certificates import files

    with explained():
        lab, _ = existing(name)
        known = {_short(lab, str(file.path)): file for file in files(lab)}
        unknown = [each for each in chosen if each not in known]
        if unknown:
            raise CommandError(f"unknown certificate {unknown[0]!r}; see: steer certificates list")
        for short, file in known.items():
            if short in chosen or (not chosen and not file.is_authority):
                renewal.renew(file, datetime.now(UTC))
                click.echo(f"{short} renewed")


def _short(lab: Lab, path: str) -> str:
    return path.removeprefix(f"{lab.home}/")
