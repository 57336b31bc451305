"""`steer api-versions`."""

from __future__ import annotations

import click
from steersman import kinds

from steer.flags.params import Command
from steer.output import printers


@click.command(cls=Command, epilog="\b\nExamples:\n  steer api-versions")
def command() -> None:
    """Print the supported API groups and versions, as used in the apiVersion of manifests."""
    printers.write("\n".join(sorted({kind.api_version for kind in kinds.every()})))
