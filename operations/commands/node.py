"""`steer node`."""

from __future__ import annotations

import os
import sys

import click

from host.commands.errors import explained
from host.progress import Progress
from lab.commands.lab import warning_of_lost_pods
from operations.choice import Effect, Kind
from operations.commands.options import name_option
from operations.resolution import resolve

_LABS = (Kind.NAMESPACES, Kind.VIRTUAL, Kind.SSH, Kind.SIMULATED)


@click.group()
def node() -> None:
    """Stop, start and enter single machines of a cluster. For more, such as power cuts, see steer lab."""


_machine_argument = click.argument("machine", metavar="MACHINE")


@node.command(epilog="\b\nExamples:\n  steer node stop n2\n  steer node stop control --name second")
@_machine_argument
@name_option(is_destructive=True)
@click.pass_context
def stop(ctx: click.Context, machine: str, name: str | None) -> None:
    """Stop a machine with all its processes. Its files stay; pods that will not come back are named."""
    with explained():
        driver = resolve(ctx, name, Effect.DESTROYS, _LABS).driver()
        with warning_of_lost_pods(ctx, driver, [machine]), Progress().step(f"stopping {machine}"):
            driver.stop([machine])


@node.command(epilog="\b\nExamples:\n  steer node start n2")
@_machine_argument
@name_option()
@click.pass_context
def start(ctx: click.Context, machine: str, name: str | None) -> None:
    """Start a machine that was stopped."""
    with explained():
        for remark in resolve(ctx, name, Effect.CHANGES, _LABS).driver().start([machine]):
            click.echo(remark, err=remark.startswith("warning"))


@node.command(
    epilog="""\b
Examples:
  steer node shell n2
  steer node shell n2 -- ip route
""",
    context_settings={"ignore_unknown_options": True},
)
@_machine_argument
@click.argument("command", nargs=-1, type=click.UNPROCESSED)
@name_option()
@click.pass_context
def shell(ctx: click.Context, machine: str, command: tuple[str, ...], name: str | None) -> None:
    """Run a shell, or COMMAND, in a machine, with its processes, network and files."""
    with explained():
        words = (
            resolve(ctx, name, Effect.CHANGES, _LABS)
            .driver()
            .command(machine, command, has_terminal=sys.stdin.isatty())
        )
        os.execvp(words[0], words)
