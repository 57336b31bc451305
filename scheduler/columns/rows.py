"""Assignment of rows to nodes, and logs of the rows that changed."""

from __future__ import annotations

from typing import TypeVar

import numpy as np
from numpy.typing import NDArray

Rows = slice | NDArray[np.intp]
"""All rows as a slice from 0, or some rows by number."""

INITIAL_CAPACITY = 64

S = TypeVar("S", bound=np.generic)


def grown(column: NDArray[S], capacity: int) -> NDArray[S]:
    """Return the column extended to `capacity` rows in its last dimension; new rows are zero."""
    wider = np.zeros((*column.shape[:-1], capacity), column.dtype)
    wider[..., : column.shape[-1]] = column
    return wider


class ChangeLog:
    """Changed rows in order. Readers remember a position and read what came after it."""

    def __init__(self) -> None:
        self._rows: list[int] = []
        self._start = 0

    @property
    def position(self) -> int:
        """The end of the log."""
        return self._start + len(self._rows)

    def note(self, row: int) -> None:
        """Append a change."""
        self._rows.append(row)

    def since(self, position: int) -> list[int] | None:
        """Return the distinct rows that changed after a position, or None if the log no longer reaches back to it."""
        if position < self._start:
            return None
        recent = self._rows[position - self._start :]
        return recent if len(recent) < 2 else list(set(recent))

    def trim(self, keep: int) -> None:
        """Drop all but the last `keep` changes once there are twice as many."""
        if len(self._rows) > 2 * keep:
            excess = len(self._rows) - keep
            del self._rows[:excess]
            self._start += excess


class RowTable:
    """Assigns a row to each node. Free rows are reused."""

    def __init__(self) -> None:
        self.names: list[str] = []
        """Node name by row; empty for a free row."""
        self.valid: NDArray[np.bool_] = np.zeros(INITIAL_CAPACITY, np.bool_)
        """True for rows that have a node."""
        self.altered = ChangeLog()
        """Rows whose node changed."""
        self.touched = ChangeLog()
        """Rows whose pods changed."""
        self._row: dict[str, int] = {}
        self._free: list[int] = []

    def __len__(self) -> int:
        return len(self._row)

    @property
    def height(self) -> int:
        """Number of rows, free ones included."""
        return len(self.names)

    @property
    def capacity(self) -> int:
        """Number of rows that the columns have space for."""
        return len(self.valid)

    def get(self, name: str) -> int | None:
        """Return the row of a node, or None."""
        return self._row.get(name)

    def take(self, name: str) -> tuple[int, bool]:
        """Assign a row to a node. Return it and whether the columns must be extended to `capacity` first."""
        if self._free:
            row, grow = self._free.pop(), False
            self.names[row] = name
        else:
            row = len(self.names)
            self.names.append(name)
            grow = row >= len(self.valid)
            if grow:
                self.valid = grown(self.valid, 2 * len(self.valid))
        self._row[name] = row
        self.valid[row] = True
        return row, grow

    def release(self, name: str) -> int:
        """Free a node's row and return it."""
        row = self._row.pop(name)
        self.names[row] = ""
        self.valid[row] = False
        self._free.append(row)
        return row
