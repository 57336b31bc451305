"""`quantity("500m")` and its methods."""

from __future__ import annotations

from collections.abc import Callable
from decimal import Decimal

from steersman import quantity
from steersman.expression.v1.values_pb2 import Quantity
from steersman.rules.cel.functions import Function, T, function, message_type, method

_TYPE = message_type(Quantity)
_INTEGER_MAX = 2**63 - 1


def _of(number: Decimal) -> Quantity:
    # Equal numbers have equal text, so that == compares numbers.
    return Quantity(number=format(number.normalize(), "f"))


def _parse(text: str) -> Quantity:
    return _of(quantity.parse(text))


def _is_quantity(text: str) -> bool:
    try:
        quantity.parse(text)
    except quantity.QuantityError:
        return False
    return True


def _number(value: Quantity) -> Decimal:
    return Decimal(value.number)


def _is_integer(value: Quantity) -> bool:
    number = _number(value)
    return number == number.to_integral_value() and abs(number) <= _INTEGER_MAX


def _as_integer(value: Quantity) -> int:
    if not _is_integer(value):
        raise ValueError(f"the quantity {value.number} is not an integer")
    return int(_number(value))


def _comparison(compare: Callable[[Decimal, Decimal], bool]) -> Callable[[Quantity, Quantity], bool]:
    return lambda one, other: compare(_number(one), _number(other))


def _sign(number: Decimal) -> int:
    return (number > 0) - (number < 0)


FUNCTIONS: list[Function] = [
    function("quantity", _TYPE, T.STRING, impl=_parse),
    function("isQuantity", T.BOOL, T.STRING, impl=_is_quantity),
    method("isInteger", T.BOOL, _TYPE, impl=_is_integer),
    method("asInteger", T.INT, _TYPE, impl=_as_integer),
    method("asApproximateFloat", T.DOUBLE, _TYPE, impl=lambda value: float(_number(value))),
    method("sign", T.INT, _TYPE, impl=lambda value: _sign(_number(value))),
    method("add", _TYPE, _TYPE, _TYPE, impl=lambda one, other: _of(_number(one) + _number(other))),
    method("add", _TYPE, _TYPE, T.INT, impl=lambda one, other: _of(_number(one) + other)),
    method("sub", _TYPE, _TYPE, _TYPE, impl=lambda one, other: _of(_number(one) - _number(other))),
    method("sub", _TYPE, _TYPE, T.INT, impl=lambda one, other: _of(_number(one) - other)),
    method("isLessThan", T.BOOL, _TYPE, _TYPE, impl=_comparison(Decimal.__lt__)),
    method("isGreaterThan", T.BOOL, _TYPE, _TYPE, impl=_comparison(Decimal.__gt__)),
    method("compareTo", T.INT, _TYPE, _TYPE, impl=lambda one, other: _sign(_number(one) - _number(other))),
]
