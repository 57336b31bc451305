"""`steer diff`."""

from __future__ import annotations

import os
import subprocess
import sys
from functools import partial
from pathlib import Path
from typing import Any

import click
from steersman._base import file_tree
from steersman.client import Api

from steer import session
from steer.apply.applier import Applier
from steer.apply.diff import unified
from steer.errors import USAGE, CommandError
from steer.flags.params import Command, manager_option
from steer.helm.chart_flags import chart_options, former_values_options
from steer.interrupts import ignore_interrupts
from steer.output.results import ErrorCollector
from steer.selection.resources import Target, read_manifests
from steer.terminal.command_words import split_command

EPILOG = """\b
Examples:
  steer diff -f web.yaml
  steer diff -f manifests/ -R && echo "nothing would change"
  steer diff web ./chart -f values.yaml      what steer upgrade web ./chart -f values.yaml would change
  STEER_DIFF="diff -u --color=always" steer diff -f web.yaml      with another diff program

\b
Exit codes: 0 no differences, 1 differences, 2 or higher an error.
"""
# Environment variable with the diff program and its flags. It gets two directories as arguments.
PROGRAM = "STEER_DIFF"
DIFFERS, WRONG = 1, 2


@click.command(cls=Command, epilog=EPILOG)
@click.argument("release", required=False)
@click.argument("chart", type=click.Path(), required=False)
@session.file_options
@chart_options("--values")
@former_values_options()
@session.namespace_option
@click.option("-l", "--selector", default="", metavar="SELECTOR", help="Compare only objects whose labels match.")
@click.option("--server-side/--no-server-side", help="Compare as apply --server-side would apply.")
@click.option("--force-conflicts", is_flag=True, help="Ignore conflicts with fields that other managers own.")
@manager_option
@click.pass_context
def command(
    ctx: click.Context,
    /,
    release: str | None,
    chart: str | None,
    filenames: tuple[str, ...],
    recursive: bool,
    namespace: str | None,
    selector: str,
    server_side: bool,
    force_conflicts: bool,
    manager: str,
    **flags: Any,
) -> None:
    """Show the changes that apply would make, including defaults set by the server.

    With RELEASE and CHART, show the changes of steer upgrade; -f then names files with values.
    """
    if release is not None:
        if chart is None:
            raise CommandError(f"which chart is release {release} compared with? steer diff {release} CHART", USAGE)
        flags["values_files"] = (*filenames, *flags["values_files"])
        states = session.run(ctx, namespace, partial(_upgrade, release, chart, force_conflicts, flags))
        raise SystemExit(_show(states))
    if not filenames:
        raise CommandError("nothing to compare: specify -f FILE, or RELEASE and CHART", USAGE)

    async def work(api: Api) -> tuple[list[tuple[str, str, str]], int]:
        from steersman.rules import selectors

        states, failures = [], ErrorCollector()
        query = selectors.parse(selector)
        applier = Applier(api, manager, "server", force_conflicts, declarative=not server_side)
        for target in read_manifests(api, filenames, recursive=recursive):
            if query.matches(target.manifest.metadata.labels):
                with failures.collect():
                    states.append((_name(target), *await applier.diff(target)))
        return states, failures.code

    states, failed = session.run(ctx, namespace, work)
    code = _show(states)
    raise SystemExit(max(WRONG, failed) if failed else code)


async def _upgrade(name: str, chart: str, force: bool, flags: dict[str, Any], api: Api) -> list[tuple[str, str, str]]:
    """Return the states of all objects before and after the upgrade of a release."""
    from steer.helm import chart_change, release_history
    from steer.helm.helm import Helm
    from steer.helm.release import check_name
    from steer.helm.release_diff import diff

    history = await release_history.read(api, check_name(name))
    release = await chart_change.next_revision(api, Helm(), name, chart, history, flags)
    return [(_name(target), before, after) for target, before, after in await diff(api, release, history, force=force)]


def _show(states: list[tuple[str, str, str]]) -> int:
    """Print the differences; return the exit code."""
    differing = [state for state in states if state[1] != state[2]]
    return _with_program(os.environ[PROGRAM], differing) if os.environ.get(PROGRAM) else _by_ourselves(differing)


def _name(target: Target) -> str:
    """Return the file name used for an object."""
    kind = target.kind
    parts = (kind.group, kind.version, kind.kind, target.namespace, target.name)
    return ".".join(part for part in parts if part).replace("/", "_").replace(":", "_")


def _by_ourselves(states: list[tuple[str, str, str]]) -> int:
    colour = sys.stdout.isatty() and "NO_COLOR" not in os.environ
    for name, before, after in states:
        for line in unified(name, before, after, colour=colour):
            click.echo(line, color=colour)
    return DIFFERS if states else 0


def _with_program(program: str, states: list[tuple[str, str, str]]) -> int:
    """Run the diff program on two directories; return its exit code."""
    with (
        file_tree.temporary_directory(prefix="LIVE-") as live,
        file_tree.temporary_directory(prefix="MERGED-") as wanted,
    ):
        for name, before, after in states:
            if before:
                Path(live, name).write_text(before, encoding="utf-8")
            if after:
                Path(wanted, name).write_text(after, encoding="utf-8")
        sys.stdout.flush()
        try:
            with ignore_interrupts():
                return subprocess.run([*split_command(program), live, wanted], check=False).returncode
        except (OSError, ValueError) as error:
            raise CommandError(f"{PROGRAM}={program!r} cannot be run: {error}", WRONG) from error
