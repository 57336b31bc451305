"""Flags of commands that install charts, with Helm's names."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

import click

from steer.flags.params import DURATION

F = TypeVar("F", bound=Callable[..., Any])

# By parameter: the flag of `helm` that it becomes.
SOURCE_FLAGS = {"chart_version": "--version", "repository": "--repo", "plain_http": "--plain-http"}
VALUE_FLAGS = {
    "values_files": "--values",
    "set_json": "--set-json",
    "set_values": "--set",
    "set_strings": "--set-string",
    "set_files": "--set-file",
}


def _adding(*options: Callable[[Any], Any]) -> Callable[[F], F]:
    """Return the decorator that adds options in this order to `--help`."""

    def add(command: F) -> F:
        for option in reversed(options):
            command = option(command)
        return command

    return add


def chart_options(*names_of_values: str) -> Callable[[F], F]:
    """Add the flags that select a chart's version and set its values.

    Args:
        names_of_values: names of the flag for files with values.
    """
    return _adding(
        click.option(
            "--version", "chart_version", metavar="VERSION", help="Version of the chart, such as 1.2.3 or ^1."
        ),
        click.option("--repo", "repository", metavar="URL", help="URL of the repository that has the chart."),
        click.option("--plain-http", is_flag=True, help="Use HTTP for a registry, such as a local cluster's."),
        click.option(
            *names_of_values,
            "values_files",
            multiple=True,
            metavar="FILE",
            help="YAML file with values of the chart; can be repeated, and the last one wins.",
        ),
        click.option(
            "--set", "set_values", multiple=True, metavar="KEY=VALUE", help="Set a value, such as image.tag=2."
        ),
        click.option("--set-string", "set_strings", multiple=True, metavar="KEY=VALUE", help="Set a value as text."),
        click.option("--set-json", "set_json", multiple=True, metavar="KEY=JSON", help="Set a value from JSON."),
        click.option(
            "--set-file", "set_files", multiple=True, metavar="KEY=FILE", help="Set a value to the content of a file."
        ),
    )


def former_values_options() -> Callable[[F], F]:
    """Add the flags that say what happens to the values of a release."""
    return _adding(
        click.option("--reuse-values", is_flag=True, help="Merge the given values into the release's values."),
        click.option("--reset-values", is_flag=True, help="Discard the release's values, even if none are given."),
    )


def install_options() -> Callable[[F], F]:
    """Add the flags of commands that install a revision."""
    return _adding(
        click.option("--wait/--no-wait", default=False, help="Wait until the workloads are ready."),
        click.option(
            "--timeout",
            type=DURATION,
            default=300.0,
            metavar="DURATION",
            help="Time to wait for the workloads, and for each hook. (default: 5m)",
        ),
        click.option("--hooks/--no-hooks", default=True, help="Run the hooks of the chart.", show_default=True),
        click.option("--force-conflicts", is_flag=True, help="Take ownership of fields that other managers own."),
        click.option("--dry-run", is_flag=True, help="Run all checks on the server, and change nothing."),
        click.option("--take-ownership", is_flag=True, help="Make existing objects part of the release."),
    )


def flags_for_helm(options: dict[str, Any], names: dict[str, str]) -> tuple[str, ...]:
    """Return the flags of `helm` for the given parameters."""
    flags: list[str] = []
    for name, flag in names.items():
        given = options.get(name) or ()
        flags += [f"{flag}={value}" for value in (given if isinstance(given, tuple) else [given])]
    return tuple(flags)
