"""`steer events`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from steer import session
from steer.columns import registry
from steer.errors import USAGE, CommandError
from steer.flags.output_flags import output_option, shows_managed_fields
from steer.flags.params import Command
from steer.output import get_view, printers
from steer.output.formats import OutputFormat
from steer.selection.suggestions import did_you_mean

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.core.v1 import Event
    from steersman.kinds import Kind

EPILOG = """\b
Examples:
  steer events                              in the current namespace, newest last
  steer events --for pod/web-6n-x2x -w      of one object, and watch for new ones
  steer events -A --types Warning
"""
TYPES = ("Normal", "Warning")


@click.command(cls=Command, epilog=EPILOG)
@session.namespace_option
@session.all_namespaces_option
@click.option("--for", "about", metavar="KIND/NAME", help="Show only events about this object.")
@click.option("--types", default="", metavar="TYPE,...", help="Show only events of these types: Normal, Warning.")
@click.option("-w", "--watch", is_flag=True, help="Watch for new events after listing.")
@output_option
@click.option("--no-headers", is_flag=True, help="Do not print headers.")
@click.option(
    "--chunk-size",
    type=click.IntRange(0),
    default=500,
    metavar="N",
    help="Number of objects per list request; 0 requests all at once.",
)
@click.pass_context
def command(
    ctx: click.Context,
    namespace: str | None,
    all_namespaces: bool,
    about: str | None,
    types: str,
    watch: bool,
    form: OutputFormat | None,
    no_headers: bool,
    chunk_size: int,
) -> None:
    """List events, oldest first."""
    wanted = _types(types)
    style = get_view.TableOptions(
        form=form or OutputFormat(), with_namespace=all_namespaces, head=not no_headers, managed=shows_managed_fields()
    )

    async def work(api: Api) -> None:
        from steersman import kinds

        kind = kinds.by_name("events")
        where = "" if all_namespaces else api.namespace
        selection = {"namespace": where, "field_selector": _selector(about)}
        objects, revision = await api.events.list_with_revision(**selection, page=chunk_size)
        found = [each for each in registry.order(kind, list(objects)) if not wanted or each.type in wanted]
        if not style.form.is_table:
            if found or not watch:
                get_view.write(found, style, as_list=True)
        elif found:
            printers.write(get_view.tables([(kind, found)], style))
        elif not watch:
            click.echo("No events found" + (f" in namespace {where}" if where else ""), err=True)
        if watch:
            await _follow(api, kind, style, wanted, {**selection, "resource_version": revision}, found)

    session.run(ctx, namespace, work)


def _types(text: str) -> frozenset[str]:
    found = set()
    for word in filter(None, (part.strip() for part in text.split(","))):
        known = {each.lower(): each for each in TYPES}
        if word.lower() not in known:
            raise CommandError(
                f"--types {word}: unknown event type; use Normal or Warning{did_you_mean(word, TYPES)}", USAGE
            )
        found.add(known[word.lower()])
    return frozenset(found)


def _selector(about: str | None) -> str:
    if not about:
        return ""
    item = session.parse_one_name([about])
    return f"involvedObject.kind={item.kind.kind},involvedObject.name={item.name}"


async def _follow(
    api: Api,
    kind: Kind,
    style: get_view.TableOptions,
    wanted: frozenset[str],
    selection: dict[str, Any],
    shown: list[Event],
) -> None:
    from datetime import UTC, datetime

    from steersman.client import DELETED

    from steer.wait.resuming_watch import watch_resuming

    chosen = style.columns_of(kind)
    headings = [column.heading for column in chosen]
    now = datetime.now(UTC)
    widths = [0] * len(chosen)
    printers.format_rows(headings, [registry.cells(each, chosen, now) for each in shown], widths=widths)
    head = style.head and not shown
    async for event in watch_resuming(api.events, **selection):
        if event.object is None or event.type == DELETED or (wanted and event.object.type not in wanted):
            continue
        if not style.form.is_table:
            get_view.write([event.object], style, as_list=False)
            continue
        row = registry.cells(event.object, chosen, datetime.now(UTC))
        printers.write("\n".join(printers.format_rows(headings, [row], head=head, widths=widths)))
        head = False
