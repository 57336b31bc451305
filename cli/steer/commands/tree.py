"""`steer tree`."""

from __future__ import annotations

import sys
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import click
from steersman import kinds

from steer import session
from steer.describe import owner_tree
from steer.flags.params import Command
from steer.output import color, printers

if TYPE_CHECKING:
    from steersman.client import Api


EPILOG = """\b
Examples:
  steer tree deploy/web         its replica sets and pods, with their health
  steer tree pod/web-6n-x2x     starts at the topmost owner
  steer tree service/web        its endpoint slices and selected pods
  steer tree deploy/web --all   search the objects of all kinds
"""
_COLOURS = {owner_tree.GOOD: "green", owner_tree.PROGRESSING: "yellow", owner_tree.BAD: "red"}


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", nargs=-1, required=True, metavar="KIND/NAME")
@session.namespace_option
@click.option("--all", "every", is_flag=True, help="Search the objects of all kinds, not only the common ones.")
@click.option("--down", is_flag=True, help="Show only owned objects, not owners.")
@click.pass_context
def command(ctx: click.Context, what: tuple[str, ...], namespace: str | None, every: bool, down: bool) -> None:
    """Show the owners of an object and the objects it owns, with their health."""

    async def work(api: Api) -> None:
        from steer.describe.tree_reader import read_tree

        item = session.parse_one_name(what)
        found = await read_tree(api, item.kind, item.name or "", api.namespace, every=every, down=down)
        _show(found.root, found.obj)
        for each in found.unseen:
            click.echo(f"skipped {each}", err=True)

    session.run(ctx, namespace, work)


def _show(branch: owner_tree.TreeNode, asked: Any) -> None:
    rows = owner_tree.rows(branch, datetime.now(UTC))
    widths = [max(printers.display_width(name) for name, _, _ in rows), max(len(health.text) for _, health, _ in rows)]
    in_colour = color.enabled(sys.stdout)
    asked_name = f"{kinds.of(asked).kind}/{asked.metadata.name}"
    for name, health, age in rows:
        text = health.text.ljust(widths[1])
        shown = name
        if in_colour:
            text = color.colored(text, _COLOURS[health.level]) if health.level in _COLOURS else text
            shown = name.replace(asked_name, color.colored(asked_name, "bold")) if name.endswith(asked_name) else name
        padding = " " * (widths[0] - printers.display_width(name))
        printers.write(f"{shown}{padding}   {text}   {age}".rstrip())
