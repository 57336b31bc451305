"""Command classes that accept kubectl's flag syntax, and flags shared by commands that write."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

import click
from click.core import ParameterSource

from steer import session
from steer.errors import CommandError
from steer.flags.kubectl_flags import shared_option, to_click_flags
from steer.flags.output_flags import result_option as result_option

# The default field manager.
MANAGER = "steer"
F = TypeVar("F", bound=Callable[..., Any])


class Command(click.Command):
    """A command that accepts flags as kubectl writes them.

    `--wait=false` and `--wait=true` mean `--no-wait` and `--wait`, for every boolean flag; `-o=yaml` means `-o yaml`;
    `--dry-run` alone means `--dry-run=server` and never consumes the next argument.
    """

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Translate kubectl's syntax before parsing."""
        return super().parse_args(ctx, to_click_flags(self.params, args))


class Group(click.Group):
    """A group whose commands accept flags as kubectl writes them."""

    command_class = Command

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Translate kubectl's syntax before parsing."""
        return super().parse_args(ctx, to_click_flags(self.params, args))


class Duration(click.ParamType[float]):
    """A duration such as 90s, 5m or 1h30m, converted to seconds; a bare number is seconds."""

    name = "DURATION"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        """Return the duration in seconds."""
        if isinstance(value, (int, float)):
            return float(value)
        try:
            return float(session.parse_duration(str(value)))
        except CommandError as error:
            self.fail(str(error), param, ctx)


DURATION = Duration()


def explicit_value(ctx: click.Context, name: str) -> Any:
    """Return a flag that may also precede the subcommand's name, as in `create -n shop configmap site`."""
    above: click.Context | None = ctx
    while above is not None:
        if name in above.params and above.get_parameter_source(name) is ParameterSource.COMMANDLINE:
            return above.params[name]
        above = above.parent
    return ctx.params[name]


def dry_run_option(command: F) -> F:
    """`--dry-run[=none|client|server]`."""
    return click.option(
        "--dry-run",
        type=click.Choice(["none", "client", "server"]),
        default="none",
        is_flag=False,
        flag_value="server",
        help="Print the result without storing it: client does not contact the server, server runs all checks.",
    )(command)


def manager_option(command: F) -> F:
    """`--field-manager`: the same for all commands, so that no apply conflicts with `scale` or `edit`."""
    return click.option(
        "--field-manager",
        "manager",
        default=MANAGER,
        show_default=True,
        metavar="NAME",
        help="Name of the manager used to track field ownership.",
    )(command)


def everything_option(command: F) -> F:
    """`--all`."""
    return click.option("--all", "everything", is_flag=True, help="Select all objects of the kind.")(command)


def pod_timeout_option(command: F) -> F:
    """`--pod-running-timeout` of commands that take the pod of a workload."""
    return shared_option(
        "--pod-running-timeout", type=DURATION, metavar="DURATION", help="Time to wait if the object has no pod yet."
    )(command)


def quiet_option(command: F) -> F:
    """`-q/--quiet` of commands that select a pod and a container."""
    return shared_option("-q", "--quiet", is_flag=True, help="Do not say which pod and container were chosen.")(command)
