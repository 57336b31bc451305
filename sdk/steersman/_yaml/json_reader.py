"""Reader of JSON: one value, or several in a row as jq prints them.

JSON is not YAML to libyaml, which refuses escaped emoji, long keys and some tabs.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Iterator
from functools import partial
from typing import Any

from steersman._yaml import scalars
from steersman._yaml.document import NESTING_MAX, Document, Lines, Mark, SyntaxProblem, too_deep

_SPACE = re.compile(r"[ \t\r\n]*")
# Of valid JSON. Commas and colons are skipped.
_TOKEN = re.compile(r'"[^"\\]*(?:\\.[^"\\]*)*"|[\[\]{}\n]|[^\s\[\]{},:"]+')
_SAFE_DIGITS = 18


def documents(text: str) -> list[Document]:
    """Return the values of a text, except for nulls.

    Raises:
        SyntaxProblem: the text is not JSON, or is nested too deeply.
    """
    found: list[Document] = []
    has_duplicates = False

    def mapping(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        nonlocal has_duplicates
        made = dict(pairs)
        has_duplicates = has_duplicates or len(made) < len(pairs)
        return made

    decoder = json.JSONDecoder(object_pairs_hook=mapping, parse_float=_float, parse_int=_int, parse_constant=_float)
    start, end, line = 0, 0, 1
    while (following := _skip_space(text, end)) < len(text):
        start, line = following, line + text.count("\n", start, following)
        has_duplicates = False
        try:
            data, end = decoder.raw_decode(text, start)
        except json.JSONDecodeError as error:
            raise SyntaxProblem(error.lineno, f"{error.msg.removesuffix(' at')} (column {error.colno})") from None
        except ValueError as error:
            raise SyntaxProblem(line, str(error)) from None
        except RecursionError:
            raise too_deep(line) from None
        if _is_too_deep(data):
            raise too_deep(line)
        document = Document(data, line, Lines(partial(_marks, text, start, end, line, [])))
        if has_duplicates:
            _marks(text, start, end, line, document.repeated)
        if data is not None:
            found.append(document)
    return found


def _skip_space(text: str, start: int) -> int:
    space = _SPACE.match(text, start)
    return space.end() if space else start


def _float(text: str) -> int | float:
    if not math.isfinite(float(text)):
        raise ValueError(f"JSON has no number {text[:60]}")
    return scalars.json_number(float(text))


def _int(text: str) -> int | float:
    if len(text) <= _SAFE_DIGITS:
        return int(text)
    return scalars.json_number(int(text)) if len(text) < 2 * _SAFE_DIGITS else _float(text)


def _is_too_deep(data: Any) -> bool:
    level = [data]
    for _ in range(NESTING_MAX + 1):
        inner = (item for each in level for item in (each.values() if isinstance(each, dict) else each))
        level = [item for item in inner if isinstance(item, dict | list)] if isinstance(data, dict | list) else []
        if not level:
            return False
    return True


def _marks(text: str, start: int, end: int, line: int, repeated: list[tuple[int, str]]) -> Mark | int:
    """Return the marks of a valid value, and add its duplicate keys to `repeated`."""

    def tokens() -> Iterator[str]:
        nonlocal line
        for token in _TOKEN.finditer(text, start, end):
            if token[0] == "\n":
                line += 1
            else:
                yield token[0]

    stream = tokens()

    def mark(token: str, at: int) -> Mark | int:
        if token == "[":
            return Mark(at, [mark(each, line) for each in iter(stream.__next__, "]")])
        if token != "{":
            return at
        entries: dict[str, Mark | int] = {}
        for quoted in iter(stream.__next__, "}"):
            key, key_line = json.loads(quoted) if "\\" in quoted else quoted[1:-1], line
            if key in entries:
                repeated.append((key_line, key))
            entries[key] = mark(next(stream), key_line)
        return Mark(at, entries)

    return mark(next(stream), line)
