"""`steer certificates`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from host.commands.errors import explained
from lab.commands.cluster import existing
from lab.commands.lab import continue_on_control_plane
from lab.commands.target import Form, is_local, target_option

if TYPE_CHECKING:
    from component_base.certificates.renewal import CertificateFile


@click.group()
def certificates() -> None:
    """Show and renew the certificates of a local cluster's machines, or of this machine in a larger one.

    Certificates are renewed automatically after two thirds of their lifetime, without restarts.
    """


@certificates.command("list", epilog="\b\nExamples:\n  steer certificates list")
@target_option(Form.VIRTUAL, Form.INSTALLED)
@click.pass_context
def list_certificates(ctx: click.Context, name: str) -> None:
    """List all certificates with their subjects, expiry and renewal times."""
    from host.commands.certificates import show

    with explained():
        continue_on_control_plane(ctx, name, "certificates", "list")
        show(_files(name))


@certificates.command(
    epilog="""\b
Examples:
  steer certificates renew                  renew all certificates
  steer certificates renew pki/admin.pem    renew a file from steer certificates list
"""
)
@click.argument("chosen", metavar="[FILE]...", nargs=-1)
@target_option(Form.VIRTUAL, Form.INSTALLED)
@click.pass_context
def renew(ctx: click.Context, chosen: tuple[str, ...], name: str) -> None:
    """Renew certificates now. Services reload them without a restart.

    CAs are renewed only if named. They keep their keys, so the certificates that they issued stay valid.
    """
    from host.commands.certificates import renew as renew_files

    with explained():
        continue_on_control_plane(ctx, name, "certificates", "renew", "--", *chosen)
        renew_files(_files(name), chosen)


def _files(name: str) -> dict[str, CertificateFile]:
    from host import settings
    from host.commands.certificates import read

    if not is_local(name) and settings.read() is not None:
        return read(settings.FOLDER, [settings.PKI])
    lab, _ = existing(name)
    return read(lab.home, [lab.pki, *(node.pki for node in lab.nodes)])
