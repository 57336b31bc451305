"""The nodes that are on, as the commands of `steer` write it to the state file."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from lab.layout import Lab
from lab.simulated import state

POLL_S = 0.1


class NodePower:
    """Follows the state file."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self._file = lab.home / state.FILE
        self._text = ""
        self._live: frozenset[str] = frozenset()
        self._handlers: list[Callable[[str], None]] = []

    def on_change(self, handler: Callable[[str], None]) -> None:
        """Call a function with the name of each node that is switched on or off."""
        self._handlers.append(handler)

    def is_on(self, node: str) -> bool:
        """Return whether a node reports. It reads the file, so a node is silent once `steer node stop` has returned."""
        self._read()
        return node in self._live

    async def run(self) -> None:
        """Notice changes until cancelled."""
        while True:
            self._read()
            await asyncio.sleep(POLL_S)

    def _read(self) -> None:
        text = self._file.read_text()
        if text == self._text:
            return
        before = self._live
        self._live = state.parse(text, self._file, self._lab).live_nodes
        self._text = text
        for node in sorted(before ^ self._live):
            for handler in self._handlers:
                handler(node)
