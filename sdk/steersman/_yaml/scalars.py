"""The values of unquoted scalars in YAML, as kubectl reads them.

Its dialect is neither YAML 1.1 nor 1.2: `y` and `off` are booleans, `0644` and `0o644` are octal, `1e-3` is a number,
and `22:22` and dates are strings. kubectl converts YAML to JSON, so `1.0` is the integer 1, and keys are strings.
"""

from __future__ import annotations

import math
import re
import struct
from decimal import Decimal

Scalar = str | int | float | bool | None

_WORDS: dict[str, Scalar] = {
    **dict.fromkeys(("y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"), True),
    **dict.fromkeys(("n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"), False),
    **dict.fromkeys(("", "~", "null", "Null", "NULL")),
    **dict.fromkeys((".nan", ".NaN", ".NAN"), math.nan),
    **{sign + word: float(f"{sign}inf") for sign in ("", "+", "-") for word in (".inf", ".Inf", ".INF")},
}
_NUMBER_STARTS = frozenset("0123456789+-.")
_INTEGER = re.compile(r"([-+]?)(?:0[xX]([0-9a-fA-F]+)|0[oO]?([0-7]+)|0[bB]([01]+)|(0|[1-9][0-9]{0,19}))")
_BASES = (16, 8, 2, 10)
_FLOAT = re.compile(r"[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?")
# Here an underscore must stand between digits; elsewhere it can stand anywhere.
_FRACTION = re.compile(r"\.[0-9]+(?:_[0-9]+)*(?:[eE][-+]?[0-9]+(?:_[0-9]+)*)?")
_SIGNED_BINARY = re.compile(r"0b([-+][01]{1,63})")
_INT64 = range(-(2**63), 2**63)


def resolve(text: str) -> Scalar:
    """Return the value of a scalar without quotes and tag."""
    value = _resolve(text)
    return value if isinstance(value, str | bool | None) else json_number(value)


def _resolve(text: str) -> Scalar:
    if text in _WORDS:
        return _WORDS[text]
    if text[0] not in _NUMBER_STARTS or (text[0] == "." and not _FRACTION.fullmatch(text)):
        return text
    digits = text.replace("_", "")
    if found := _INTEGER.fullmatch(digits):
        assert found.lastindex is not None
        whole = int(found[1] + found[found.lastindex], _BASES[found.lastindex - 2])
        if whole in _INT64 or (not found[1] and whole < 2**64):
            return whole
    if _FLOAT.fullmatch(digits) and math.isfinite(float(digits)):
        return float(digits)
    return int(found[1], 2) if (found := _SIGNED_BINARY.fullmatch(digits)) else text


def json_number(number: float) -> int | float:
    """Return a number as Kubernetes has it after a trip through JSON: an integer if it is whole and has 64 bits."""
    if isinstance(number, float) and number.is_integer():
        # Its shortest digits are written, followed by zeros.
        whole = int(Decimal(repr(number)))
        return whole if whole in _INT64 else number
    return number if _INT64.start <= number < _INT64.stop else float(number)


def resolve_key(text: str) -> str | None:
    """Return the string that an unquoted key becomes; None for a null, which cannot be a key."""
    value = _resolve(text)
    if value is None or isinstance(value, str):
        return value
    return _single_precision(value) if isinstance(value, float) else str(value).lower()


def _single_precision(number: float) -> str:
    """Return the shortest text for the nearest number of 32 bits, with an exponent where Go writes one."""
    single = _rounded(number)
    if not math.isfinite(single):
        return str(single).replace("inf", ".inf").replace("nan", ".nan")
    text = next(each for count in range(9) if _rounded(float(each := f"{single:.{count}e}")) == single)
    return format(Decimal(text), "f") if -4 <= int(text.partition("e")[2]) < 6 else text


def _rounded(number: float) -> float:
    try:
        return float(struct.unpack("<f", struct.pack("<f", number))[0])
    except OverflowError:
        return math.copysign(math.inf, number)
