"""The commands of `steer`."""

from __future__ import annotations

import importlib
from collections.abc import Iterator

import click
from steer.main import COMMANDS

NAMES = [
    *("annotate", "apply", "autoscale", "cordon", "cp", "create", "debug", "delete", "diff", "drain", "edit", "expose"),
    *("label", "patch", "replace", "rollout", "run", "scale", "taint", "top", "uncordon"),
]


def every() -> Iterator[tuple[str, click.Command]]:
    def below(path: str, command: click.Command) -> Iterator[tuple[str, click.Command]]:
        yield path, command
        if isinstance(command, click.Group):
            for name, inner in command.commands.items():
                yield from below(f"{path} {name}", inner)

    for name in NAMES:
        yield from below(name, importlib.import_module(f"steer.commands.{COMMANDS[name][0]}").command)
