"""Screens: a table of objects, and texts. Names and messages from the cluster are never markup."""

from __future__ import annotations

from collections.abc import AsyncIterator
from typing import ClassVar

from steersman.dashboard.v1 import TableRequest
from steersman.kinds import Kind
from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Vertical
from textual.screen import ModalScreen, Screen
from textual.widgets import Footer, Input, Log, Static
from typing_extensions import override

from steer.dashboard.data import tables
from steer.dashboard.data.live_kinds import LiveKinds
from steer.errors import describe_error
from steer.output.printers import escape_controls
from steer.ui.table import ResourceTable

REDRAW_S = 0.2
LINES_MAX = 10_000


class TableScreen(Screen[None]):
    """The objects of a kind."""

    def __init__(self, live: LiveKinds, kind: Kind, request: TableRequest, place: str) -> None:
        """Create the screen.

        Args:
            live: the watches.
            kind: the kind.
            request: selects its objects.
            place: the selection in words.
        """
        super().__init__()
        self.kind = kind
        self._live = live
        self._request = request
        self._place = place
        self._mark = ""
        self.table = ResourceTable(with_namespace=kind.namespaced and not request.namespace)

    @override
    def compose(self) -> ComposeResult:
        yield Static(id="title", markup=False)
        yield self.table
        yield Input(id="prompt")
        yield Footer()

    def on_mount(self) -> None:
        """Begin to read."""
        self.table.focus()
        self.query_one("#prompt").display = False
        self.run_worker(self._read(), exclusive=True)
        self.set_interval(REDRAW_S, self._redraw)

    async def _read(self) -> None:
        try:
            async for response in tables.table(self._live, self._request):
                self.table.take(response)
        except Exception as error:
            self.app.notify(describe_error(error)[0][0], severity="error", timeout=30, markup=False)

    def _redraw(self) -> None:
        self.table.show_changes()
        shown, all_ = self.table.counts
        count = str(all_) if shown == all_ else f"{shown} of {all_}"
        self.query_one("#title", Static).update(f" {self.kind.kind} · {count} · {self._place}")

    def ask(self, mark: str) -> None:
        """Open the line for a filter ("/") or for another kind (":")."""
        prompt = self.query_one("#prompt", Input)
        prompt.placeholder = "filter" if mark == "/" else "kind, such as deploy or nodes"
        self._mark, prompt.value, prompt.display = mark, "", True
        prompt.focus()

    def on_input_changed(self, event: Input.Changed) -> None:
        """Filter while it is typed."""
        if self._mark == "/":
            self.table.search(event.value)

    def on_input_submitted(self, event: Input.Submitted) -> None:
        """Close the line, and go to another kind."""
        self.close_prompt()
        if self._mark == ":" and event.value.strip():
            self.app.action_go(event.value.strip())  # type: ignore[attr-defined]

    def close_prompt(self) -> bool:
        """Close the line; return whether it was open."""
        prompt = self.query_one("#prompt", Input)
        was_open = bool(prompt.display)
        prompt.display = False
        self.table.focus()
        return was_open


class TextScreen(Screen[None]):
    """A text that may grow."""

    def __init__(self, title: str, lines: AsyncIterator[str]) -> None:
        super().__init__()
        self._title = title
        self._lines = lines

    @override
    def compose(self) -> ComposeResult:
        yield Static(f" {self._title}", id="title", markup=False)
        yield Log(max_lines=LINES_MAX)
        yield Footer()

    def on_mount(self) -> None:
        """Begin to read."""
        self.query_one(Log).focus()
        self.run_worker(self._read(), exclusive=True)

    async def _read(self) -> None:
        log = self.query_one(Log)
        try:
            async for text in self._lines:
                log.write_lines([escape_controls(line) for line in text.split("\n")])
        except Exception as error:
            log.write_lines(describe_error(error)[0])


class Question(ModalScreen[bool]):
    """A question that is answered by a key."""

    BINDINGS: ClassVar = [Binding("y", "answer(True)", "Yes"), Binding("n,escape", "answer(False)", "No")]

    def __init__(self, text: str) -> None:
        super().__init__()
        self._text = text

    @override
    def compose(self) -> ComposeResult:
        with Vertical(id="question"):
            yield Static(self._text, markup=False)
            yield Static("y: yes    n: no")

    def action_answer(self, answer: object) -> None:
        """End with the answer."""
        self.dismiss(bool(answer))
