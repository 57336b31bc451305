"""Documents of YAML and JSON texts, the positions of their values, and the limits of input."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, NamedTuple

from typing_extensions import override

Path = tuple[str | int, ...]

BYTES_MAX = 64 * 1024 * 1024
VALUES_MAX = 1_000_000
NESTING_MAX = 200


class SyntaxProblem(ValueError):
    """The text is not YAML.

    Attributes:
        line: line of the error, from 1.
        reason: the cause, for people.
    """

    def __init__(self, line: int, reason: str) -> None:
        super().__init__(f"line {line}: {reason}")
        self.line = line
        self.reason = reason


class LimitExceeded(SyntaxProblem):
    """The text is larger, or nested deeper, than a limit."""


def too_deep(line: int) -> LimitExceeded:
    """Return the error for too many levels."""
    return LimitExceeded(line, f"nested deeper than {NESTING_MAX} levels")


class Mark(NamedTuple):
    """The position of a value; a scalar without a spelling has only its line in place of this.

    Attributes:
        line: its line, from 1; for an entry of a mapping, the line of the key.
        inner: the marks of its entries or elements.
        spelling: the text of a boolean or number that is a string in YAML 1.1, as earlier releases read it.
    """

    line: int
    inner: dict[str, Mark | int] | list[Mark | int] | None = None
    spelling: str | None = None


class Lines(Mapping[Path, int]):
    """The line of each value of a document, by path. A tree of marks takes less memory than all the paths."""

    def __init__(self, root: Callable[[], Mark | int]) -> None:
        """Create the mapping; `root` is called when the first line is needed."""
        self._find_root = root

    @cached_property
    def _root(self) -> Mark | int:
        return self._find_root()

    def mark(self, path: Path) -> Mark | None:
        """Return the mark at a path; None if there is no value."""
        found: Any = self._root
        for step in path:
            inner: Any = found.inner if isinstance(found, Mark) else None
            try:
                found = inner[step] if inner is not None else None
            except (LookupError, TypeError):
                return None
        return Mark(found) if isinstance(found, int) else found

    @override
    def __getitem__(self, path: Path) -> int:
        found = self.mark(path)
        if found is None:
            raise KeyError(path)
        return found.line

    @override
    def __iter__(self) -> Iterator[Path]:
        waiting: list[tuple[Path, Mark | int]] = [((), self._root)]
        while waiting:
            path, mark = waiting.pop()
            yield path
            if isinstance(mark, Mark) and mark.inner:
                entries = mark.inner.items() if isinstance(mark.inner, dict) else enumerate(mark.inner)
                waiting += [((*path, step), inner) for step, inner in entries]

    @override
    def __len__(self) -> int:
        return sum(1 for _ in self)


@dataclass
class Document:
    """A document of a text.

    Attributes:
        data: its content as plain data.
        line: its first line, from 1.
        lines: the line of each value, by path.
        repeated: duplicate keys in a mapping, as line and key. The last value applies.
        respelled: keys that are read as another text, such as `on` as "true": line, spelling and key.
    """

    data: Any
    line: int
    lines: Mapping[Path, int] = field(default_factory=dict)
    repeated: list[tuple[int, str]] = field(default_factory=list)
    respelled: list[tuple[int, str, str]] = field(default_factory=list)

    def line_of(self, path: Path) -> int:
        """Return the line of the value at a path, or of its closest parent."""
        while path and path not in self.lines:
            path = path[:-1]
        return self.lines[path] if path else self.line

    def spelling_of(self, path: Path) -> str | None:
        """Return the text of a boolean or number that earlier releases read as a string; None for other values."""
        mark = self.lines.mark(path) if isinstance(self.lines, Lines) else None
        return mark.spelling if mark is not None else None
