"""`steer timeline`."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING

import click

from steer import session
from steer.describe import timeline
from steer.describe.timeline import TimelineEntry
from steer.flags.params import Command
from steer.output import color, printers

if TYPE_CHECKING:
    from steersman.client import Api

EPILOG = """\b
Examples:
  steer timeline pod/web-6n-x2x
  steer timeline deploy/web --owned        include its replica sets and pods
  steer timeline pod/gone                  works for deleted objects
"""
_COLOURS = {timeline.CREATED: "green", timeline.DELETED: "red", timeline.WARNING: "yellow"}


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", nargs=-1, required=True, metavar="KIND/NAME")
@session.namespace_option
@click.option("--owned", is_flag=True, help="Include the objects that the object owns.")
@click.option("-o", "--output", "fmt", type=click.Choice(["json", "yaml"]), help="Output format.")
@click.pass_context
def command(ctx: click.Context, what: tuple[str, ...], namespace: str | None, owned: bool, fmt: str | None) -> None:
    """Show the history of an object: its changes, who made them, and its events.

    Changes by users come from the history of `steer undo`, and all recent ones from the apiserver's watch cache. Other
    entries are derived from the timestamps in the object itself.
    """

    async def work(api: Api) -> None:
        from steer.describe.timeline_reader import read_timeline

        item = session.parse_one_name(what)
        found = await read_timeline(api, item.kind, item.name or "", api.namespace, owned=owned)
        for each in found.unseen:
            click.echo(f"skipped {each}", err=True)
        _show(found.entries, fmt)

    session.run(ctx, namespace, work)


def _show(entries: Sequence[TimelineEntry], fmt: str | None) -> None:
    if fmt is not None:
        data = [
            {"time": e.when.isoformat().replace("+00:00", "Z"), "who": e.who, "what": e.what, "sort": e.sort}
            | ({"about": e.about} if e.about else {})
            for e in entries
        ]
        printers.write(printers.format_data(data, fmt))
        return
    several = any(entry.about for entry in entries)
    headings = ["TIME (UTC)", *(["ABOUT"] if several else []), "WHO", "WHAT"]
    rows = [
        [_time(entry.when), *([entry.about or "-"] if several else []), entry.who or "-", entry.what]
        for entry in entries
    ]
    lines = printers.format_rows(headings, rows)
    if color.enabled(sys.stdout):
        painted = [_COLOURS.get(entry.sort, "") for entry in entries]
        lines[1:] = [color.colored(line, name) if name else line for line, name in zip(lines[1:], painted, strict=True)]
    printers.write("\n".join(lines))


def _time(when: datetime) -> str:
    return when.strftime("%Y-%m-%d %H:%M:%S")
