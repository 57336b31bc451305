"""A table that draws only the rows on the screen, so that 10,000 are no slower than ten."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import UTC, datetime
from typing import ClassVar

from rich.segment import Segment
from rich.style import Style
from steersman.dashboard.v1 import Health, TableResponse, TableRow
from textual.binding import Binding
from textual.geometry import Region, Size
from textual.message import Message
from textual.scroll_view import ScrollView
from textual.strip import Strip
from typing_extensions import override

from steer.columns.cells import duration
from steer.output.printers import display_width, escape_controls

WIDTH_MAX = 60
_STYLES = {
    Health.HEALTH_PROGRESSING: Style(color="yellow"),
    Health.HEALTH_BAD: Style(color="red"),
}
_SELECTED, _HEAD = Style(reverse=True), Style(bold=True, dim=True)


class ResourceTable(ScrollView, can_focus=True):
    """The objects of a kind."""

    BINDINGS: ClassVar = [
        Binding("down,j", "move(1)", show=False),
        Binding("up,k", "move(-1)", show=False),
        Binding("pagedown,ctrl+f", "move(20)", show=False),
        Binding("pageup,ctrl+b", "move(-20)", show=False),
        Binding("home,g", "move(-1000000)", show=False),
        Binding("end,G", "move(1000000)", show=False),
        Binding("enter", "open", show=False),
    ]

    class Opened(Message):
        """A row was chosen."""

    def __init__(self, *, with_namespace: bool) -> None:
        super().__init__()
        self._with_namespace = with_namespace
        self._rows: dict[str, TableRow] = {}
        self._headings: list[str] = []
        self._shown: list[TableRow] = []
        self._widths: list[int] = []
        self._filter = ""
        self._key = ""
        self._has_changed = False

    @property
    def selected(self) -> TableRow | None:
        """The chosen row."""
        index = self._index
        return self._shown[index] if index < len(self._shown) else None

    @property
    def counts(self) -> tuple[int, int]:
        """Number of shown rows and of all."""
        return len(self._shown), len(self._rows)

    @property
    def _index(self) -> int:
        return next((index for index, row in enumerate(self._shown) if row.key == self._key), 0)

    def take(self, response: TableResponse) -> None:
        """Take in a part of the table; `show_changes` shows it."""
        if response.headings:
            self._headings = list(response.headings)
        self._rows.update((row.key, row) for row in response.rows)
        for key in response.removed:
            self._rows.pop(key, None)
        self._has_changed = True

    def search(self, text: str) -> None:
        """Show only rows with all of these words."""
        self._filter = text.lower()
        self._has_changed = True
        self.show_changes()

    def show_changes(self) -> None:
        """Show what has changed, and the present ages."""
        if self._has_changed:
            self._has_changed = False
            words = self._filter.split()
            self._shown = sorted(
                (row for row in self._rows.values() if all(word in self._text(row) for word in words)),
                key=lambda row: row.key,
            )
            cells = [self._cells(row) for row in self._shown[:200]]
            headings = self._columns(self._headings, "NAMESPACE")
            self._widths = [
                min(WIDTH_MAX, max(len(heading), *(display_width(row[index]) for row in cells), 0)) + 3
                for index, heading in enumerate(headings)
            ]
            self.virtual_size = Size(sum(self._widths), len(self._shown) + 1)
        self.refresh()

    @staticmethod
    def _text(row: TableRow) -> str:
        return " ".join((row.namespace, *row.cells)).lower()

    def _columns(self, cells: Iterable[str], first: str) -> list[str]:
        return [first, *cells] if self._with_namespace else list(cells)

    def _cells(self, row: TableRow) -> list[str]:
        age = duration(max(0, int(datetime.now(UTC).timestamp()) - row.created))
        cells = [age if heading == "AGE" else cell for heading, cell in zip(self._headings, row.cells, strict=True)]
        return [escape_controls(cell) for cell in self._columns(cells, row.namespace)]

    @override
    def render_line(self, y: int) -> Strip:
        left, top = self.scroll_offset
        # The headings stay at the top.
        if y == 0:
            cells, style = self._columns(self._headings, "NAMESPACE"), _HEAD
        else:
            index = y + top - 1
            if index >= len(self._shown):
                return Strip.blank(self.size.width)
            row = self._shown[index]
            cells, style = self._cells(row), _STYLES.get(row.health, Style())
            if index == self._index:
                style += _SELECTED
        text = "".join(_fitted(cell, width) for cell, width in zip(cells, self._widths, strict=False))
        return Strip([Segment(text, style)]).crop_extend(left, left + self.size.width, style)

    def action_move(self, step: int) -> None:
        """Choose another row."""
        if self._shown:
            index = max(0, min(len(self._shown) - 1, self._index + step))
            self._key = self._shown[index].key
            self.scroll_to_region(Region(self.scroll_offset.x, index, 1, 2), animate=False)
            self.refresh()

    def action_open(self) -> None:
        """Open the chosen row."""
        if self.selected is not None:
            self.post_message(self.Opened())


def _fitted(text: str, width: int) -> str:
    """Return a text in exactly this width, with a space at its end."""
    if display_width(text) >= width:
        text = text[: width - 2] + "…"
    return text + " " * (width - display_width(text))
