"""The `--cascade` flag of commands that delete objects."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

import click

F = TypeVar("F", bound=Callable[..., Any])

# kubectl accepts true and false too, its values before orphan existed.
POLICIES = {
    "background": "Background",
    "foreground": "Foreground",
    "orphan": "Orphan",
    "true": "Background",
    "false": "Orphan",
}


def cascade_option(command: F) -> F:
    """`--cascade[=background|foreground|orphan]`."""
    return click.option(
        "--cascade",
        type=click.Choice(list(POLICIES)),
        default="background",
        show_default=True,
        metavar="[background|foreground|orphan]",
        help="Deletion of dependents: after the object (background), before it (foreground), or not at all (orphan).",
    )(command)
