"""Node labels as numbers: one column per key that a plugin has read."""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np
from numpy.typing import NDArray
from steersman import deprecated

from scheduler.columns.rows import INITIAL_CAPACITY, grown

Codes = NDArray[np.int32]


class LabelColumn:
    """The values of one label key: a number per row, 0 where the label is absent.

    Attributes:
        key: the label's key.
        codes: the value's number by row.
        values: value by number; number 0 means absent.
        used: number of the look-up that last used the column.
    """

    def __init__(self, key: str, capacity: int) -> None:
        self.key = key
        self.codes: Codes = np.zeros(capacity, np.int32)
        self.values: list[str] = [""]
        self.used = 0
        self._number: dict[str, int] = {}
        self._integers: NDArray[np.float64] = np.full(1, np.nan)

    def number(self, value: str) -> int | None:
        """Return the number of a value, or None if no node has ever had it."""
        return self._number.get(value)

    def set(self, row: int, value: str | None) -> bool:
        """Set or remove (None) a row's value. Return whether it changed."""
        if value is None:
            code = 0
        else:
            known = self._number.get(value)
            if known is None:
                known = self._number[value] = len(self.values)
                self.values.append(value)
            code = known
        if self.codes[row] == code:
            return False
        self.codes[row] = code
        return True

    def integers(self) -> NDArray[np.float64]:
        """Return the values parsed as integers, by number; NaN for values that are not integers."""
        known = len(self._integers)
        if known < len(self.values):
            self._integers = np.concatenate((self._integers, [_integer(value) for value in self.values[known:]]))
        return self._integers


def _integer(text: str) -> float:
    try:
        return float(int(text))
    except ValueError:
        return float("nan")


class Labels:
    """Labels of all nodes."""

    COLUMNS_MAX = 1024
    """Maximum number of columns. The least recently used ones are dropped and rebuilt when needed."""

    def __init__(self) -> None:
        self.of_row: list[Mapping[str, str]] = []
        """All labels of a node, by row."""
        self.columns: dict[str, LabelColumn] = {}
        """By key."""
        self._capacity = INITIAL_CAPACITY
        self._lookups = 0

    def grow(self, capacity: int) -> None:
        """Extend all columns to this number of rows."""
        self._capacity = capacity
        for column in self.columns.values():
            column.codes = grown(column.codes, capacity)

    def column(self, key: str) -> LabelColumn:
        """Return the column of a key; the first call builds it from all nodes."""
        self._lookups += 1
        column = self.columns.get(key)
        if column is None:
            if len(self.columns) >= self.COLUMNS_MAX:
                for stale in sorted(self.columns.values(), key=lambda one: one.used)[: self.COLUMNS_MAX // 4]:
                    del self.columns[stale.key]
            column = self.columns[key] = LabelColumn(key, self._capacity)
            for row, labels in enumerate(self.of_row):
                column.set(row, labels.get(key))
        column.used = self._lookups
        return column

    def set(self, row: int, labels: Mapping[str, str]) -> list[str]:
        """Set a node's labels. Return the keys whose columns changed."""
        while len(self.of_row) <= row:
            self.of_row.append({})
        self.of_row[row] = labels
        return [key for key, column in self.columns.items() if column.set(row, labels.get(key))]


def sum_by_code(codes: Codes, numbers: NDArray[np.int32], values: int) -> NDArray[np.float64]:
    """Sum the numbers of rows by the rows' codes. The sums are exact; there is one for each code below `values`."""
    return np.asarray(np.bincount(codes, weights=numbers, minlength=values), np.float64)


deprecated.install(__name__)
