"""`steer kustomize`."""

from __future__ import annotations

import click

from steer.flags.params import Command
from steer.output import printers
from steer.selection.kustomization import build_kustomization

EPILOG = """\b
Examples:
  steer kustomize overlays/production/
  steer apply -k overlays/production/       build and apply
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("folder", default=".", metavar="[DIRECTORY]")
def command(folder: str) -> None:
    """Build a kustomization directory and print the manifests. Requires kustomize or kubectl."""
    printers.write(build_kustomization(folder).decode(errors="replace").rstrip("\n"))
