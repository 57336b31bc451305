"""The patterns of a .dockerignore file, matched one directory level at a time.

A pattern matches a path from the top, and everything below it. The last pattern that matches decides, and one with
`!` includes the path again. After entering `docs`, the pattern `docs/**/*.md` waits at `**` and at `*.md`.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable
from fnmatch import fnmatchcase
from typing import NamedTuple

_ANY_DEPTH = "**"


class _Pattern(NamedTuple):
    parts: tuple[str, ...]
    is_exception: bool
    # Indexes of the parts that the next name can match.
    positions: frozenset[int] = frozenset()

    @property
    def has_matched(self) -> bool:
        return len(self.parts) in self.positions

    def move_to(self, positions: Iterable[int]) -> _Pattern:
        reached = set(positions)
        for index, part in enumerate(self.parts):
            if part == _ANY_DEPTH and index in reached:
                reached.add(index + 1)
        return _Pattern(self.parts, self.is_exception, frozenset(reached))

    def enter(self, name: str) -> _Pattern:
        if self.has_matched:
            return self
        matching = (index for index in self.positions if fnmatchcase(name, self.parts[index]))
        return self.move_to(index if self.parts[index] == _ANY_DEPTH else index + 1 for index in matching)


class IgnoreRules(NamedTuple):
    """The patterns that match a path, or can still match below it."""

    patterns: tuple[_Pattern, ...]

    def enter(self, name: str) -> IgnoreRules:
        """Return the rules of a file or directory in this one."""
        entered = (each.enter(name) for each in self.patterns)
        return IgnoreRules(tuple(each for each in entered if each.positions))

    @property
    def is_ignored(self) -> bool:
        """True if the path is left out."""
        return next((not each.is_exception for each in reversed(self.patterns) if each.has_matched), False)

    @property
    def is_pruned(self) -> bool:
        """True if everything below the path is left out too."""
        deciding = (each for each in reversed(self.patterns) if each.has_matched or each.is_exception)
        return next((not each.is_exception for each in deciding), False)


def parse(lines: Iterable[str]) -> IgnoreRules:
    """Return the rules of the top directory.

    Raises:
        ValueError: a pattern is invalid.
    """
    patterns = []
    for line in lines:
        text = line.strip()
        if not text or line.startswith("#"):
            continue
        path = text.removeprefix("!").strip()
        if not path:
            raise ValueError("'!' needs a pattern after it")
        path = posixpath.normpath(path).lstrip("/")
        path = re.sub(r"^\*\*(?=[^/*]+$)", "**/*", re.sub(r"\*\*$", "*", path))
        parts = tuple(re.sub(r"\\(.)|\[\^", _translate, part) for part in path.split("/"))
        if any(_ANY_DEPTH in part and part != _ANY_DEPTH for part in parts):
            raise ValueError(f"{text!r}: write ** between slashes, as in a/**/*.txt")
        if any(part.rfind("[") > part.rfind("]") for part in parts):
            raise ValueError(f"{text!r}: [ is not closed")
        patterns.append(_Pattern(parts, text.startswith("!")).move_to([0]))
    return IgnoreRules(tuple(patterns))


def _translate(match: re.Match[str]) -> str:
    """Return fnmatch's spelling of an escaped character, or of the start of a negated class."""
    if match[1] is None:
        return "[!"
    return f"[{match[1]}]" if match[1] in "*?[" else match[1]
