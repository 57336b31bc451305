"""Limits that are a number or a percentage, such as maxUnavailable."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.meta.v1 import IntOrString


def scaled_value(value: IntOrString, total: int, *, round_up: bool = True) -> int:
    """Return the number, or the percentage of `total`; unset is 0."""
    if value.type == 0:
        return value.int_val
    percent = int(value.str_val.removesuffix("%") or 0)
    return -(-total * percent // 100) if round_up else total * percent // 100
