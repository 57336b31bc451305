"""Search for a regular expression in blocks of a log.

Each line is "TIME STREAM FLAGS TEXT", and the expression is about TEXT. Taking every line apart is slow in Python, so
the expression first runs over whole blocks, and only lines in which it finds something are taken apart and checked.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from steersman.rules.patterns import compile_pattern

from nodeagent.cri.logs import parse

# Expressions with these mean something else within a block, where the text does not start the line and others follow.
_NEEDS_TEXT = re.compile(r"(?<!\[)\^|\\[AzCQ]|\(\?\w*-")
_STARTS_TEXT = re.compile(r"(\(\?[a-zA-Z]+\))?\^([^|]*)", re.DOTALL)
# The part of a line before its text.
_HEAD = r"^[^ ]+ std(?:out|err) [^ ]+(?: |$)"


def _in_block(pattern: str) -> str | None:
    """Return an expression that finds all matching lines in a block, and maybe others; None if there is none."""
    # With "m", "$" matches at the end of every line.
    if not _NEEDS_TEXT.search(pattern):
        return f"(?m:{pattern})"
    start = _STARTS_TEXT.fullmatch(pattern)
    if start is not None and not _NEEDS_TEXT.search(start[2]):
        return f"{start[1] or ''}(?m:{_HEAD}(?:{start[2]}))"
    return None


class Matcher:
    """Finds the lines whose text contains a match."""

    def __init__(self, pattern: str) -> None:
        """Compile a pattern.

        Raises:
            ValueError: the pattern is invalid.
        """
        self._of_text = compile_pattern(pattern, one_line=True)
        in_block = _in_block(pattern)
        self._of_block = compile_pattern(in_block, one_line=True) if in_block is not None else None

    def lines(self, block: bytes) -> Iterator[bytes]:
        """Yield the matching lines of a block, which ends with a line break."""
        position = 0
        while position < len(block):
            if self._of_block is not None:
                found = self._of_block.search(block, position)
                if found is None:
                    return
                # After skipped lines, the position is where the line with the match starts.
                position = block.rfind(b"\n", position, found.start()) + 1 or position
                if position == len(block):
                    return
            end = block.find(b"\n", position)
            line = block[position:end]
            entry = parse(line)
            if entry is not None and self._of_text.search(entry.text) is not None:
                yield line
            position = end + 1
