"""`steer doctor`."""

from __future__ import annotations

import click


@click.command(epilog="\b\nExamples:\n  steer doctor")
def doctor() -> None:
    """Check that this machine can run a cluster."""
    from host.commands.errors import explained
    from lab import preflight
    from lab.state_file import LabSettings

    with explained():
        preflight.check(LabSettings())
    click.echo("This machine can run a cluster.")
