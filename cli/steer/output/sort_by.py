"""Sorting for `--sort-by`."""

from __future__ import annotations

import re
from collections.abc import Sequence
from decimal import Decimal
from typing import Any, TypeVar

from steersman.quantity import QuantityError, parse

from steer.output import jsonpath

T = TypeVar("T")
_DIGITS = re.compile(r"(\d+)")


class SortError(ValueError):
    """The objects cannot be sorted by this path."""


def sort_by_path(path: str, items: Sequence[T], data: Sequence[object]) -> list[T]:
    """Sort items by the value that a JSONPath finds in the plain data of each.

    Numbers and quantities (500m, 2Gi) sort by size, strings naturally (2 before 10), missing values first. The sort is
    stable.

    Raises:
        SortError: the path is invalid, matches no object, or yields several values in one.
    """
    try:
        template = jsonpath.relaxed(path)
        found = [template.find(one) for one in data]
    except jsonpath.JsonPathError as error:
        raise SortError(f"--sort-by {path}: {error}") from error
    if items and not any(found):
        raise SortError(f"--sort-by {path}: no object has this field")
    several = next((values for values in found if len(values) > 1), None)
    if several is not None:
        raise SortError(f"--sort-by {path}: must yield one value per object, found {len(several)}")
    values = [one[0] if one else None for one in found]
    numbers = _numbers(values)
    sizes: list[Any] = numbers or [_natural("" if value is None else jsonpath.show(value)) for value in values]
    order = [(value is not None, size) for value, size in zip(values, sizes, strict=True)]
    return [items[index] for index in sorted(range(len(items)), key=lambda index: order[index])]


def _numbers(values: Sequence[Any]) -> list[Decimal] | None:
    """Return the values as numbers if all of them can be parsed."""
    numbers = []
    for value in values:
        if value is None:
            numbers.append(Decimal(0))
        elif isinstance(value, (int, float)):
            numbers.append(Decimal(str(int(value) if isinstance(value, bool) else value)))
        else:
            try:
                numbers.append(Decimal(parse(str(value))))
            except (QuantityError, ArithmeticError):
                return None
    return numbers


def _natural(text: str) -> list[tuple[bool, int, str]]:
    return [(part.isdecimal(), int(part) if part.isdecimal() else 0, part) for part in _DIGITS.split(text) if part]
