"""Columns of `-o custom-columns`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from steer.output import jsonpath

if TYPE_CHECKING:
    pass

NONE = "<none>"


class CustomColumnsError(ValueError):
    """The column specification is invalid."""


@dataclass(frozen=True)
class CustomColumn:
    """A column: heading and JSONPath of the cells."""

    heading: str
    path: jsonpath.JsonPath

    def cell(self, data: object) -> str:
        """Return the cell for an object as plain data; several values are joined by commas.

        Raises:
            JsonPathError: the path does not fit the object.
        """
        found = self.path.find(data)
        return ",".join(NONE if value is None else jsonpath.show(value) for value in found) or NONE


def parse_spec(spec: str) -> list[CustomColumn]:
    """Parse "NAME:.metadata.name,IMAGE:.spec.containers[*].image".

    Raises:
        CustomColumnsError: the specification is invalid.
    """
    if not spec.strip():
        raise CustomColumnsError("no columns given; use HEADING:PATH,... as in NAME:.metadata.name,NODE:.spec.nodeName")
    found = []
    for part in _split(spec):
        heading, colon, path = part.partition(":")
        if not colon or not heading.strip() or not path.strip():
            raise CustomColumnsError(f"{part!r} is not HEADING:PATH, as in NODE:.spec.nodeName")
        found.append(_column(heading.strip(), path))
    return found


def parse_template(text: str) -> list[CustomColumn]:
    """Parse a template file: a line of headings and a line of paths.

    Raises:
        CustomColumnsError: the file has another form.
    """
    lines = [line.split() for line in text.splitlines() if line.strip()]
    if len(lines) != 2:
        raise CustomColumnsError(f"expected two lines, headings and paths, found {len(lines)}")
    headings, paths = lines
    if len(headings) != len(paths):
        raise CustomColumnsError(f"found {len(headings)} headings but {len(paths)} paths")
    return [_column(heading, path) for heading, path in zip(headings, paths, strict=True)]


def _column(heading: str, path: str) -> CustomColumn:
    try:
        return CustomColumn(heading, jsonpath.relaxed(path))
    except jsonpath.JsonPathError as error:
        raise CustomColumnsError(f"column {heading}: {error}") from error


def _split(spec: str) -> list[str]:
    """Split at commas outside brackets."""
    parts: list[str] = [""]
    depth = 0
    for char in spec:
        depth += (char in "[(") - (char in "])")
        if char == "," and depth == 0:
            parts.append("")
        else:
            parts[-1] += char
    return parts


def rows(columns: Sequence[CustomColumn], objects: Sequence[object]) -> list[list[str]]:
    """Return the rows of the table.

    Raises:
        JsonPathError: a path does not fit an object.
    """
    return [[column.cell(data) for column in columns] for data in objects]
