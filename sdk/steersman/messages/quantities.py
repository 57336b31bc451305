"""Quantities compare with text, numbers and each other by their value, and calculate as numbers.

    node.status.allocatable["memory"] >= "2Gi"
    container.resources.requests["cpu"] == "0.25"
    node.status.allocatable["cpu"] - sum(container.resources.requests["cpu"] for container in pod.spec.containers)

Messages that contain them are equal only if their texts are; the apiserver stores equal quantities with equal texts.
"""

from __future__ import annotations

import operator
from collections.abc import Callable
from decimal import Decimal
from functools import cache
from typing import Any

from google.protobuf.message import Message
from google.protobuf.wrappers_pb2 import StringValue

from steersman.messages.display import extend_value

Comparison = Callable[[Any, Any], bool]


@cache
def extend() -> None:
    """Extend protobuf's StringValue, which is the type of quantities, once."""
    message_class: Any = StringValue
    extend_value(message_class)
    message_class.__eq__ = _equals(message_class.__eq__)
    # That of messages does not ask __eq__.
    message_class.__ne__ = object.__ne__
    for compare in (operator.lt, operator.le, operator.gt, operator.ge):
        setattr(message_class, f"__{compare.__name__}__", _computed(compare))
    for compute in (operator.add, operator.sub, operator.mul, operator.truediv):
        setattr(message_class, f"__{compute.__name__}__", _computed(compute))
        setattr(message_class, f"__r{compute.__name__}__", _computed(compute, is_reflected=True))
    message_class.__float__ = lambda self: float(_number(self) or 0)
    message_class.__int__ = lambda self: int(_number(self) or 0)


def _number(value: object) -> Decimal | None:
    """Return the value of a quantity; None for other types."""
    from steersman import quantity

    if isinstance(value, StringValue):
        return quantity.parse(value.value)
    if isinstance(value, (str, int, float, Decimal)):
        return quantity.parse(str(value))
    return None


def _equals(original: Comparison) -> Comparison:
    def __eq__(self: StringValue, other: object) -> bool:
        text = other.value if isinstance(other, StringValue) else other
        if isinstance(text, Message):
            return original(self, text)
        if self.value == text:
            return True
        try:
            return _number(self) == _number(other)
        except ValueError:
            return False

    return __eq__


def _computed(compute: Callable[[Any, Any], Any], *, is_reflected: bool = False) -> Callable[[Any, Any], Any]:
    """Return a method that computes or compares numbers; a reflected one has the second as `self`."""

    def computed(self: StringValue, other: object) -> Any:
        mine, number = _number(self), _number(other)
        if number is None:
            return NotImplemented
        return compute(number, mine) if is_reflected else compute(mine, number)

    return computed
