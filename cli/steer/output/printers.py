"""Formatting of objects as tables, YAML, JSON and names."""

from __future__ import annotations

import re
import sys
import unicodedata
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from steersman import kinds

from steer.output import color

if TYPE_CHECKING:
    from google.protobuf.message import Message

# Control characters could move the cursor of a terminal, and event messages and labels are untrusted.
_CONTROLS = re.compile(r"[\x00-\x1f\x7f-\x9f]")


def escape_controls(text: str) -> str:
    """Return a text on one line with control characters escaped."""
    if _CONTROLS.search(text) is None:
        return text
    return _CONTROLS.sub(lambda match: " " if match[0] in "\n\r\t" else f"\\x{ord(match[0]):02x}", text.strip())


def display_width(text: str) -> int:
    """Return the number of terminal columns that a text takes."""
    if text.isascii():
        return len(text)
    return sum(
        0 if unicodedata.combining(char) else 2 if unicodedata.east_asian_width(char) in "WF" else 1 for char in text
    )


def format_rows(
    headings: Sequence[str], rows: Sequence[Sequence[str]], *, head: bool = True, widths: list[int] | None = None
) -> list[str]:
    """Format aligned columns, three spaces apart, without trailing spaces; colored on a terminal.

    Args:
        headings: headings of the columns.
        rows: the cells.
        head: whether to print the headings.
        widths: minimum widths of the columns; updated in place.
    """
    shown = [[escape_controls(cell) for cell in row] for row in rows]
    everything = [list(headings), *shown] if head else shown
    widths = widths if widths is not None else [0] * len(headings)
    for row in everything:
        for index, cell in enumerate(row):
            widths[index] = max(widths[index], display_width(cell))
    in_colour = color.enabled(sys.stdout)
    result = []
    for number, row in enumerate(everything):
        padded = [cell + " " * (width - display_width(cell)) for cell, width in zip(row, widths, strict=True)]
        padded[-1] = padded[-1].rstrip()
        if in_colour:
            is_head = head and number == 0
            padded = [
                color.colored(cell, "bold") if is_head else color.cell(heading, cell)
                for cell, heading in zip(padded, headings, strict=True)
            ]
        result.append("   ".join(padded).rstrip())
    return result


def format_table(headings: Sequence[str], rows: Sequence[Sequence[str]], *, head: bool = True) -> str:
    """Format a table as one text."""
    return "\n".join(format_rows(headings, rows, head=head))


def to_data(obj: Message, *, managed: bool = False) -> dict[str, Any]:
    """Convert an object to plain data, without managedFields unless `managed` is set."""
    from steersman.messages import codec

    data = codec.encode_object(obj)
    if not managed:
        data.get("metadata", {}).pop("managedFields", None)
    return data


def full_name(obj: Any) -> str:
    """Return the name as `-o name` prints it: "deployment.apps/web"."""
    kind = kinds.of(obj)
    group = f".{kind.group}" if kind.group else ""
    return f"{kind.singular}{group}/{obj.metadata.name}"


def to_list(data: Sequence[object]) -> dict[str, Any]:
    """Wrap plain data of objects in a List."""
    return {"apiVersion": "v1", "kind": "List", "metadata": {}, "items": list(data)}


def format_data(data: object, fmt: str) -> str:
    """Format plain data as YAML or JSON."""
    if fmt == "json":
        import json

        return json.dumps(data, indent=2, ensure_ascii=False)
    from steersman.manifests import files

    return files.yaml_of([data]).rstrip("\n")


def write(text: str, end: str = "\n") -> None:
    """Write a text to standard output and flush."""
    if sys.stdout is None:
        # Standard output is closed.
        return
    try:
        sys.stdout.write(text + end)
    except UnicodeEncodeError:
        # The locale's encoding cannot represent all characters.
        encoding = sys.stdout.encoding or "ascii"
        sys.stdout.write((text + end).encode(encoding, "backslashreplace").decode(encoding))
    sys.stdout.flush()
