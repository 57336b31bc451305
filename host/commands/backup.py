"""The part of `steer backup` for a cluster of several machines."""

from __future__ import annotations

from pathlib import Path

import click
from steer.errors import CommandError


def save_cluster(file: Path) -> bool:
    """Save the cluster of this machine to a file; return False if it is not part of a cluster.

    Raises:
        CommandError: this machine is a node.
        BackupError: the backup could not be read back.
        CommandFailed: the store does not answer.
        OSError: the file cannot be written, or exists.
    """
    from host import backup, settings
    from host.progress import Progress

    known = settings.read()
    if known is None:
        return False
    if not known.is_control_plane:
        raise CommandError("this machine is not a control plane; run steer backup on one")
    with Progress().step(f"saving the cluster {known.cluster.name!r}, and verifying the backup"):
        size = backup.save(known, file)
    click.echo(f"{file}: {size} bytes")
    return True
