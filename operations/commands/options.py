"""The option that names a cluster."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar

import click

F = TypeVar("F", bound=Callable[..., object])


def name_option(*, is_destructive: bool = False) -> Callable[[F], F]:
    """Return the option `--name`, whose value `resolution.resolve` takes."""
    default = (
        "lab; required if the current context names another cluster" if is_destructive else "the current context's"
    )
    return click.option("--name", metavar="NAME", help=f"Name of the cluster.  [default: {default}]")
