"""Validates all quantities of any message and converts them to canonical form ("0.3" to "300m")."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum, auto
from functools import cache, lru_cache
from typing import TYPE_CHECKING, Any

from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.wrappers_pb2 import StringValue

from steersman import quantity
from steersman.errors import FieldViolation
from steersman.messages.codec import is_inline, is_map, value_of_map
from steersman.messages.memo import by_content

if TYPE_CHECKING:
    from google.protobuf.message import Message

    from steersman.messages.types import Quantity

QUANTITY = StringValue.DESCRIPTOR.full_name
# Lists with large elements that many objects have.
_SHARED_LISTS = frozenset({"containers", "init_containers"})


class _Holds(Enum):
    QUANTITY = auto()
    QUANTITIES = auto()
    MESSAGE = auto()
    LIST = auto()


_Step = tuple[str, str, _Holds]
"""A field: its name, its name in paths (empty if inline), and the type of its value."""


@cache
def _steps(descriptor: Descriptor) -> tuple[_Step, ...]:
    """Return the fields of a message that contain quantities at any depth."""
    found: list[_Step] = []
    for part in descriptor.fields:
        holds = _holds(part)
        if holds is not None:
            found.append((part.name, "" if is_inline(part) else part.json_name, holds))
    return tuple(found)


def _holds(part: FieldDescriptor) -> _Holds | None:
    if part.message_type is None:
        return None
    if is_map(part):
        value = value_of_map(part).message_type
        return _Holds.QUANTITIES if value is not None and value.full_name == QUANTITY else None
    if part.message_type.full_name == QUANTITY:
        return _Holds.QUANTITY
    if not _leads(part.message_type, frozenset()):
        return None
    return _Holds.LIST if part.is_repeated else _Holds.MESSAGE


def _leads(descriptor: Descriptor, above: frozenset[str]) -> bool:
    """Return whether a message contains a quantity at any depth."""
    if descriptor.full_name == QUANTITY:
        return True
    if descriptor.full_name in above:
        return False
    above |= {descriptor.full_name}
    return any(part.message_type is not None and _leads(part.message_type, above) for part in descriptor.fields)


@lru_cache(maxsize=65536)
def _canonical(text: str) -> str:
    # An empty quantity is zero, as in Kubernetes.
    return quantity.canonical(text) if text else "0"


def not_negative(place: str, text: str) -> list[FieldViolation]:
    """Require a non-negative amount. Invalid quantities are reported by `quantity`."""
    try:
        below = quantity.parse(text) < 0
    except quantity.QuantityError:
        return []
    return [FieldViolation(place, f"{text} is negative")] if below else []


@dataclass
class QuantityCheck:
    """The result of checking a message's quantities.

    Attributes:
        violations: invalid quantities, which are not changed.
        rewritten: True if any was not in canonical form.
    """

    violations: list[FieldViolation] = field(default_factory=list)
    rewritten: bool = False


def canonicalize(message: Message, *, without: str = "") -> QuantityCheck:
    """Convert every quantity of a message to canonical form, in place, except in its field `without`."""
    outcome = QuantityCheck()
    _walk(message, None, outcome, without)
    return outcome


@by_content
def _is_canonical(message: Message) -> bool:
    return canonicalize(message) == QuantityCheck()


_Place = tuple[Any, str, int | str | None] | None
"""The path of a value: the parent's path, the field, and the index or key. Converted to text only for violations."""


def _walk(message: Message, place: _Place, outcome: QuantityCheck, without: str = "") -> None:
    for name, shown, holds in _steps(message.DESCRIPTOR):
        if name == without:
            continue
        if holds is _Holds.MESSAGE:
            if message.HasField(name):
                _walk(getattr(message, name), (place, shown, None), outcome)
        elif holds is _Holds.LIST:
            for index, each in enumerate(getattr(message, name)):
                if name not in _SHARED_LISTS or not _is_canonical(each):
                    _walk(each, (place, shown, index), outcome)
        elif holds is _Holds.QUANTITIES:
            for key, value in getattr(message, name).items():
                _rewrite(value, (place, shown, key), outcome)
        elif message.HasField(name):
            _rewrite(getattr(message, name), (place, shown, None), outcome)


def _rewrite(value: Quantity, place: _Place, outcome: QuantityCheck) -> None:
    text = value.value
    try:
        canonical = _canonical(text)
    except quantity.QuantityError as error:
        outcome.violations.append(FieldViolation(_text(place), str(error)))
        return
    if canonical != text:
        value.value = canonical
        outcome.rewritten = True


def _text(place: _Place) -> str:
    parts: list[str] = []
    while place is not None:
        place, name, index = place
        if name:
            parts.append(name if index is None else f"{name}[{index}]")
    return ".".join(reversed(parts))
