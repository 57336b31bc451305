"""`semver("1.2.3")` and its methods."""

from __future__ import annotations

import re

from steersman.expression.v1.values_pb2 import SemanticVersion
from steersman.rules.cel.functions import Function, T, function, message_type, method

_VERSION = message_type(SemanticVersion)
_NUMBER = r"(0|[1-9]\d{0,18})"
_FORM = re.compile(rf"{_NUMBER}\.{_NUMBER}\.{_NUMBER}(?:-([0-9A-Za-z.-]+))?(?:\+[0-9A-Za-z.-]+)?", re.ASCII)
_LONGEST = 256


def _parse(text: str, normalize: bool = False) -> SemanticVersion:
    if normalize:
        core, sign, rest = text.removeprefix("v").partition("-")
        numbers = [part.lstrip("0") or "0" for part in core.split(".")]
        text = ".".join([*numbers, "0", "0"][: max(3, len(numbers))]) + sign + rest
    found = _FORM.fullmatch(text) if len(text) <= _LONGEST else None
    if found is None or (found[4] and not all(map(_is_identifier, found[4].split(".")))):
        raise ValueError(f"{text[:80]!r} is not a semantic version such as 1.2.3")
    return SemanticVersion(text=text.partition("+")[0])


def _is_identifier(part: str) -> bool:
    return bool(part) and not (part.isdecimal() and len(part) > 1 and part[0] == "0")


def _is_version(text: str, normalize: bool = False) -> bool:
    try:
        _parse(text, normalize)
    except ValueError:
        return False
    return True


def _numbers(version: SemanticVersion) -> tuple[int, ...]:
    return tuple(int(part) for part in version.text.partition("-")[0].split("."))


def _order(version: SemanticVersion) -> tuple[tuple[int, ...], bool, list[tuple[bool, int, str]]]:
    """Return a key that sorts versions: numbers before words, and a release after its candidates."""
    candidate = version.text.partition("-")[2]
    parts = candidate.split(".") if candidate else []
    return _numbers(version), not candidate, [(not p.isdecimal(), int(p) if p.isdecimal() else 0, p) for p in parts]


def _compare(one: SemanticVersion, other: SemanticVersion) -> int:
    return (_order(one) > _order(other)) - (_order(one) < _order(other))


FUNCTIONS: list[Function] = [
    function("semver", _VERSION, T.STRING, impl=_parse),
    function("semver", _VERSION, T.STRING, T.BOOL, impl=_parse),
    function("isSemver", T.BOOL, T.STRING, impl=_is_version),
    function("isSemver", T.BOOL, T.STRING, T.BOOL, impl=_is_version),
    method("major", T.INT, _VERSION, impl=lambda version: _numbers(version)[0]),
    method("minor", T.INT, _VERSION, impl=lambda version: _numbers(version)[1]),
    method("patch", T.INT, _VERSION, impl=lambda version: _numbers(version)[2]),
    method("isLessThan", T.BOOL, _VERSION, _VERSION, impl=lambda one, other: _compare(one, other) < 0),
    method("isGreaterThan", T.BOOL, _VERSION, _VERSION, impl=lambda one, other: _compare(one, other) > 0),
    method("compareTo", T.INT, _VERSION, _VERSION, impl=_compare),
]
