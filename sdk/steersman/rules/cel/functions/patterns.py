"""`"web-3".find("[0-9]+")`, `findAll`, and `jsonpatch.escapeKey("a/b")`."""

from __future__ import annotations

from steersman.rules.cel.functions import Function, T, function, method
from steersman.rules.patterns import compile_pattern


def _find(text: str, pattern: str) -> str:
    found = compile_pattern(pattern).search(text)
    return "" if found is None else str(found[0])


def _find_all(text: str, pattern: str, limit: int = -1) -> list[str]:
    matches: list[str] = []
    for found in compile_pattern(pattern).finditer(text):
        if len(matches) == limit:
            break
        matches.append(str(found[0]))
    return matches


def _escape_key(key: str) -> str:
    return key.replace("~", "~0").replace("/", "~1")


FUNCTIONS: list[Function] = [
    function("jsonpatch.escapeKey", T.STRING, T.STRING, impl=_escape_key),
    method("find", T.STRING, T.STRING, T.STRING, impl=_find),
    method("findAll", T.List(T.STRING), T.STRING, T.STRING, impl=_find_all),
    method("findAll", T.List(T.STRING), T.STRING, T.STRING, T.INT, impl=_find_all),
]
