"""Arguments and flags of the commands that build a directory."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

import click
from typing_extensions import override

from steer.flags.params import DURATION, Command

F = TypeVar("F", bound=Callable[..., None])


class BuildCommand(Command):
    """A command that gets the words after `--` as `words`, even if its directory is left out."""

    @override
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        end = args.index("--") if "--" in args else len(args)
        rest = super().parse_args(ctx, args[:end])
        ctx.params["words"] = tuple(args[end + 1 :])
        return rest


def build_options(command: F) -> F:
    """The directory, the builder of its Dockerfile, `--watch` and `--timeout`."""
    for option in (
        click.option(
            "--timeout",
            type=DURATION,
            default=120.0,
            metavar="DURATION",
            help="Time to wait for the pods; 0 means no limit. (default: 2m)",
        ),
        click.option("-w", "--watch", is_flag=True, help="Deploy after every change, and print the logs of the pods."),
        click.option(
            "--builder-flag",
            "builder_flags",
            multiple=True,
            metavar="FLAG",
            help="Flag for the builder, such as --build-arg=A=1 or --target=dev; can be repeated.",
        ),
        click.option(
            "--builder",
            type=click.Choice(["buildah", "podman", "docker"]),
            help="Program that builds the Dockerfile (default: the first that works).",
        ),
        click.argument("directory", default=".", type=click.Path(exists=True, file_okay=False, path_type=Path)),
    ):
        command = option(command)
    return command
