"""Patterns of schemas, in the syntax of Go, for an engine that knows the syntax of ECMAScript only."""

from __future__ import annotations

import re

_TOKEN = re.compile(
    r"\\."  # an escaped character
    r"|\[\^?\]?(?:\\.|\[:\w+:\]|[^\]\\])*\]"  # a class
    r"|\(\?([a-z]+)\)"  # flags for the rest of the group
    r"|.",
    re.DOTALL,
)


def scope_flags(pattern: str) -> str:
    """Return a pattern whose flags have groups of their own.

    >>> scope_flags("^(?i)(abort|warn)?$"), scope_flags("x((?i)a|b)")
    ('^(?i:(abort|warn)?$)', 'x((?i:a)|(?i:b))')
    """
    if "(?" not in pattern:
        return pattern
    made: list[str] = []
    # The flags that are set in each open group.
    groups: list[list[str]] = [[]]
    for match in _TOKEN.finditer(pattern):
        token, flags = match[0], match[1]
        if flags is not None:
            token = f"(?{flags}:"
            groups[-1].append(token)
        elif token == "(":
            groups.append([])
        elif token == ")" and len(groups) > 1:
            token += ")" * len(groups.pop())
        elif token == "|":
            # Alternatives bind weaker than groups, and the flags hold for the later ones, too.
            token = ")" * len(groups[-1]) + "|" + "".join(groups[-1])
        made.append(token)
    return "".join(made) + ")" * len(groups[0])
