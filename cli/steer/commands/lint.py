"""`steer lint`."""

from __future__ import annotations

import sys

import click

from steer import session
from steer.errors import FAILED, USAGE, CommandError
from steer.flags.params import Command
from steer.output import color, printers

EPILOG = """\b
Examples:
  steer lint -f web.yaml
  steer lint -f manifests/ -R --strict
  helm template . | steer lint -f -
  steer lint -f web.yaml --pod-security restricted
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("names", nargs=-1, metavar="[FILE]...")
@session.file_options
@session.namespace_option
@click.option("--strict", is_flag=True, help="Treat warnings as errors.")
@click.option(
    "--pod-security",
    type=click.Choice(["baseline", "restricted"]),
    help="Also check pods against this Pod Security Standard.",
)
@click.option("-o", "--output", "fmt", type=click.Choice(["json", "yaml"]), help="Output format.")
def command(
    names: tuple[str, ...],
    filenames: tuple[str, ...],
    recursive: bool,
    namespace: str | None,
    strict: bool,
    pod_security: str | None,
    fmt: str | None,
) -> None:
    """Validate manifests offline with the apiserver's rules, and print file and line of each problem."""
    from steersman.manifests import files

    from steer.lint import lint

    sources = (*filenames, *names)
    if not sources:
        raise CommandError("nothing to validate: specify -f FILE", USAGE)
    remarks: list[lint.LintMessage] = []
    found = files.read_all(sources, recursive=recursive)
    remarks += [lint.LintMessage(lint.ERROR, place, what) for place, what in found.problems]
    remarks += [lint.LintMessage(lint.WARNING, place, what) for place, what in found.warnings]
    remarks += lint.lint(found.manifests, namespace or "default", pod_security or "")
    remarks.sort(key=lambda each: (each.place.source, each.place.line) if each.place is not None else ("", 0))
    errors = [each for each in remarks if strict or each.level == lint.ERROR]
    if fmt is not None:
        data = [
            {
                "level": each.level,
                "file": each.place.source if each.place else "",
                "line": each.place.line if each.place else 0,
                "text": each.text,
            }
            for each in remarks
        ]
        printers.write(printers.format_data(data, fmt))
    else:
        in_colour = color.enabled(sys.stdout)
        for each in remarks:
            text = printers.escape_controls(str(each))
            printers.write(color.colored(text, "red" if each in errors else "yellow") if in_colour else text)
    if not errors:
        if fmt is None:
            count = f"{len(found.manifests)} object{'s' if len(found.manifests) != 1 else ''}"
            click.echo(f"{count}: no problems found" if not remarks else f"{count}: valid, with warnings", err=True)
        return
    raise SystemExit(FAILED)
