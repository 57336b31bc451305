"""A list of objects that looks like a table at a Python prompt."""

from __future__ import annotations

from html import escape
from typing import Any, TypeVar

from google.protobuf.message import Message

M = TypeVar("M", bound=Message)

ROWS_MAX = 100
HEADER = ("NAMESPACE", "NAME", "STATUS", "CREATED")


class ObjectList(list[M]):
    """A list of objects."""

    def __repr__(self) -> str:
        rows = [HEADER, *map(_row, self[:ROWS_MAX])]
        widths = [max(len(row[column]) for row in rows) for column in range(len(HEADER))]
        lines = ["  ".join(text.ljust(width) for text, width in zip(row, widths, strict=True)).rstrip() for row in rows]
        return "\n".join([*lines, *self._rest()])

    def _repr_html_(self) -> str:
        """Return the table for notebooks."""
        rows = "".join(
            f"<tr>{''.join(f'<td>{escape(text)}</td>' for text in _row(obj))}</tr>" for obj in self[:ROWS_MAX]
        )
        head = "".join(f"<th>{text}</th>" for text in HEADER)
        return f"<table><tr>{head}</tr>{rows}</table>{''.join(self._rest())}"

    def _rest(self) -> list[str]:
        return [f"... and {len(self) - ROWS_MAX} more"] if len(self) > ROWS_MAX else []


def _row(obj: Any) -> tuple[str, ...]:
    metadata, status = obj.metadata, getattr(obj, "status", None)
    said = getattr(status, "phase", "") or ",".join(
        each.type for each in getattr(status, "conditions", ()) if each.status == "True"
    )
    created = metadata.creation_timestamp.ToJsonString() if metadata.HasField("creation_timestamp") else ""
    return metadata.namespace, metadata.name, str(said), created
