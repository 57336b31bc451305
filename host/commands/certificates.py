"""The work of `steer certificates`, on the directories of any cluster."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path

import click
from steer.errors import CommandError
from steer.output import printers

from component_base.certificates import renewal
from component_base.certificates.renewal import CertificateFile


def read(home: Path, directories: Sequence[Path]) -> dict[str, CertificateFile]:
    """Return the certificates in some directories, by their paths from `home`. The first directory has the CAs."""
    # Without the permission, the directory would look empty.
    try:
        next(directories[0].iterdir(), None)
    except OSError as error:
        raise CommandError(f"cannot read {directories[0]}: {error.strerror}; try sudo") from error
    authorities = renewal.read_authorities(directories[0])
    return {str(file.path.relative_to(home)): file for each in directories for file in renewal.read(each, authorities)}


def show(files: Mapping[str, CertificateFile]) -> None:
    """Print a table of certificates."""
    now = datetime.now(UTC)
    rows = [
        [
            name,
            file.user,
            f"{file.expiry_time:%Y-%m-%d}",
            f"{(file.expiry_time - now).days}d",
            f"{file.renewal_time:%Y-%m-%d}",
        ]
        for name, file in files.items()
    ]
    click.echo(printers.format_table(["FILE", "NAME", "EXPIRES", "LEFT", "RENEWAL"], rows))


def renew(files: Mapping[str, CertificateFile], names: Sequence[str]) -> None:
    """Renew the named certificates, or else all but the CAs.

    Raises:
        CommandError: a name is unknown, or a CA's key is not here. Nothing has been changed.
    """
    for name in names:
        if name not in files:
            raise CommandError(f"unknown certificate {name!r}; see: steer certificates list")
    chosen = {name: file for name, file in files.items() if name in names or not (names or file.is_authority)}
    for name, file in chosen.items():
        if file.authority is None:
            raise CommandError(
                f"the key of the CA of {name} is not on this machine; the services of a node renew their certificates "
                "through the API, and one whose certificates have expired runs steer join again"
            )
    for name, file in chosen.items():
        renewal.renew(file, datetime.now(UTC))
        click.echo(f"{name} renewed")
