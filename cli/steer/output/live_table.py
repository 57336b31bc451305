"""`steer get -w`: a table redrawn in place on a terminal, or one line per change."""

from __future__ import annotations

import asyncio
import json
import shutil
import sys
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from steersman.client import ADDED, BOOKMARK, DELETED, Api

from steer.columns import cells, registry
from steer.output import get_view, printers
from steer.output.get_view import TableOptions
from steer.wait.resuming_watch import watch_resuming

if TYPE_CHECKING:
    from steersman.kinds import Kind
    from steersman.resource import WatchEvent

# Minimum delay between redraws, and maximum, so that ages stay current.
REDRAW_S, AGE_S = 0.1, 1.0
NAMES = {ADDED: "ADDED", DELETED: "DELETED"}


async def watch(
    api: Api, kind: Kind, style: TableOptions, *, only_changes: bool, with_events: bool, selection: dict[str, Any]
) -> None:
    """Print the objects of a kind and their changes until interrupted.

    Raises:
        ApiError: the watch is rejected, or the apiserver stays unreachable.
    """
    client = api.resource(kind)
    if only_changes:
        _, revision = await client.list_with_revision(
            namespace=selection["namespace"],
            label_selector=selection["label_selector"],
            field_selector=selection["field_selector"],
        )
        selection = {**selection, "resource_version": revision}
    events = watch_resuming(client, **selection)
    if style.form.is_table and not only_changes and not with_events and sys.stdout.isatty():
        await _live(events, kind, style)
    elif style.form.is_table:
        await _lines(events, kind, style, started=only_changes, with_events=with_events)
    else:
        async for event in events:
            if event.type != BOOKMARK:
                _document(event, style, with_events=with_events)


def _document(event: Any, style: TableOptions, *, with_events: bool) -> None:
    if not with_events:
        get_view.write([event.object], style, as_list=False)
        return
    name = NAMES.get(event.type, "MODIFIED")
    if style.form.name == "name":
        printers.write(f"{name} {printers.full_name(event.object)}")
        return
    data = {"type": name, "object": printers.to_data(event.object, managed=style.managed)}
    if style.form.name == "json":
        printers.write(json.dumps(data, ensure_ascii=False))
    else:
        get_view.write_data([data], style, as_list=False)


async def _lines(
    events: AsyncIterator[WatchEvent[Any]], kind: Kind, style: TableOptions, *, started: bool, with_events: bool
) -> None:
    """Print a line per object and change; column widths grow with the widest cell so far."""
    chosen = style.columns_of(kind)
    if with_events:
        chosen.insert(0, cells.Column("EVENT", lambda *_: ""))
    headings = [column.heading for column in chosen]
    widths = [0] * len(chosen)
    pending: list[list[str]] = []
    head = style.head

    def print_rows(rows: list[list[str]]) -> None:
        nonlocal head
        shown = printers.format_rows(headings, rows, head=head, widths=widths)
        if shown:
            printers.write("\n".join(shown))
        head = False

    if started:
        print_rows([])
    async for event in events:
        if event.object is None:
            if event.initial_state_end and not started:
                started = True
                print_rows(sorted(pending))
            continue
        row = registry.cells(event.object, chosen, datetime.now(UTC))
        if with_events:
            row[0] = NAMES.get(event.type, "MODIFIED")
        if not started:
            pending.append(row)
        else:
            gone = event.type == DELETED and not with_events
            if gone:
                row[-1] += "   (deleted)"
            print_rows([row])


class LiveTable:
    """The state of a live table and how much of it is on the screen.

    A deleted object stays for one more redraw, marked as deleted.
    """

    def __init__(self, kind: Kind, style: TableOptions) -> None:
        self._kind = kind
        self._style = style
        self._columns = style.columns_of(kind)
        self._objects: dict[tuple[str, str], Any] = {}
        self._deleted: set[tuple[str, str]] = set()
        self._drawn = 0

    def apply(self, event: Any) -> None:
        """Apply a watch event."""
        key = (event.object.metadata.namespace, event.object.metadata.name)
        self._objects[key] = event.object
        if event.type == DELETED:
            self._deleted.add(key)
        else:
            self._deleted.discard(key)

    def lines(self, now: datetime, height: int) -> list[str]:
        """Return at most `height` lines of the table."""
        objects = self._style.ordered(self._kind, list(self._objects.values()))
        rows = []
        for obj in objects:
            row = registry.cells(obj, self._columns, now)
            if (obj.metadata.namespace, obj.metadata.name) in self._deleted:
                row[-1] += "   (deleted)"
            rows.append(row)
        for key in self._deleted:
            self._objects.pop(key, None)
        self._deleted.clear()
        shown = printers.format_rows([column.heading for column in self._columns], rows, head=self._style.head)
        if len(shown) > height:
            left = len(shown) - height + 1
            shown = [*shown[: height - 1], f"... and {left} more"]
        return shown

    def draw(self, now: datetime) -> None:
        """Redraw the table in place."""
        size = shutil.get_terminal_size()
        shown = self.lines(now, max(3, size.lines - 2)) or ["No resources found"]
        # A wrapped line would put the next redraw too low.
        shown = [_cut(line, size.columns - 1) for line in shown]
        back = f"\x1b[{self._drawn}F" if self._drawn else ""
        printers.write(back + "\x1b[J" + "\n".join(shown))
        self._drawn = len(shown)


def _cut(line: str, width: int) -> str:
    """Truncate a line to a display width; color codes take no space."""
    found, taken, at = "", 0, 0
    while at < len(line) and taken < width:
        if line[at] == "\x1b":
            end = line.index("m", at) + 1
            found += line[at:end]
            at = end
            continue
        found += line[at]
        taken += printers.display_width(line[at])
        at += 1
    return found + ("\x1b[0m" if "\x1b" in found else "")


async def _live(events: AsyncIterator[WatchEvent[Any]], kind: Kind, style: TableOptions) -> None:
    """Redraw the table on changes and as ages grow."""
    shown = LiveTable(kind, style)
    begun = False
    changed = asyncio.Event()

    async def read() -> None:
        nonlocal begun
        async for event in events:
            if event.type != BOOKMARK:
                shown.apply(event)
            elif event.initial_state_end:
                begun = True
            if begun:
                changed.set()

    reading = asyncio.create_task(read())
    waiting: asyncio.Task[bool] | None = None
    try:
        while not reading.done():
            waiting = asyncio.create_task(changed.wait())
            await asyncio.wait({reading, waiting}, timeout=AGE_S, return_when=asyncio.FIRST_COMPLETED)
            waiting.cancel()
            changed.clear()
            if begun:
                shown.draw(datetime.now(UTC))
            await asyncio.sleep(REDRAW_S)
        await reading
    finally:
        reading.cancel()
