"""Literals of objects: `Object{spec: Object.spec{replicas: 3}}`, as mutating policies write them.

`Object` is the type of the object, and `Object.spec.template` the type of that field. The engine knows only the names
of messages, so they are put there, and the positions of errors are calculated back.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from steersman.expression.v1.values_pb2 import JsonPatch
from steersman.messages import codec
from steersman.rules.cel.errors import ExpressionError

if TYPE_CHECKING:
    from google.protobuf.descriptor import Descriptor

_LITERAL = re.compile(
    r""""(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|(?<![\w.])(?P<name>JSONPatch|Object(?:\.[A-Za-z_]\w*)*)(?=\s*\{)"""
)


@dataclass(frozen=True)
class Source:
    """An expression with the names of messages.

    Attributes:
        text: the expression.
        shifts: offset after each replaced name, and the characters that are too many there.
    """

    text: str
    shifts: tuple[tuple[int, int], ...] = ()

    def position(self, line: int, column: int) -> tuple[int, int]:
        """Return the line and column in the original expression, from those in the text."""
        if not self.shifts or line < 1:
            return line, column
        start = sum(len(each) for each in self.text.splitlines(keepends=True)[: line - 1])
        on_line = [added for offset, added in self.shifts if start < offset < start + column]
        return line, max(1, column - sum(on_line))


def resolve(text: str, descriptor: Descriptor | None) -> Source:
    """Put the names of messages into an expression.

    Args:
        text: the expression.
        descriptor: type of the object; None: objects have no type here, and the text stays as it is.

    Raises:
        ExpressionError: the object has no such field.
    """
    if descriptor is None or not _LITERAL.search(text):
        return Source(text)
    parts: list[str] = []
    shifts: list[tuple[int, int]] = []
    end = length = 0
    for found in _LITERAL.finditer(text):
        name = found["name"]
        if name is None:
            continue
        message = (
            JsonPatch.DESCRIPTOR.full_name if name == "JSONPatch" else _type_of(name, descriptor, text, found.start())
        )
        parts += [text[end : found.start()], message]
        length += found.start() - end + len(message)
        shifts.append((length, len(message) - len(name)))
        end = found.end()
    return Source("".join([*parts, text[end:]]), tuple(shifts))


def _type_of(name: str, descriptor: Descriptor, text: str, offset: int) -> str:
    """Return the message type of a name such as `Object.spec.template`."""
    here = descriptor
    for part in name.split(".")[1:]:
        found = codec.field_named(here, part)
        field: Any = None if found is None else found[1]
        if field is not None and codec.is_map(field):
            field = codec.value_of_map(field)
        message = None if field is None else field.message_type
        if message is None:
            line = text.count("\n", 0, offset) + 1
            raise ExpressionError(f"{name} is not an object: {part!r}", line, offset - text.rfind("\n", 0, offset))
        here = message
    return str(here.full_name)
