"""Regular expressions for paths.

nginx matches them with PCRE, which can take exponential time. So they must be valid for RE2, which lacks references and
assertions, and nginx gives up a match after a fixed number of steps.
"""

from __future__ import annotations

from steersman.rules.patterns import compile_pattern

CHARACTERS_MAX, PROGRAM_MAX = 500, 2000
# A fifth of a millisecond.
MATCH_STEPS_MAX = 2000
# The part of a namespace's limit on routes that one takes, since all of a host may be tried for a request.
COST = 25


def for_whole_paths(pattern: str) -> str:
    """Return an expression that matches whole paths, as HTTPRoutes mean it.

    Raises:
        ValueError: the pattern is invalid or too large.
    """
    return rf"\A(?:{_checked(pattern)})\z"


def for_prefixes(pattern: str) -> str:
    """Return an expression that matches the beginning of paths in any case, as ingress-nginx means it.

    Raises:
        ValueError: the pattern is invalid or too large.
    """
    return rf"\A(?i:{_checked(pattern)})"


def for_any_part(pattern: str) -> str:
    """Return an expression that matches anywhere in a text.

    Raises:
        ValueError: the pattern is invalid or too large.
    """
    return _checked(pattern)


def _checked(pattern: str) -> str:
    if len(pattern) > CHARACTERS_MAX or not (pattern.isascii() and pattern.isprintable()):
        raise ValueError(f"a regular expression is limited to {CHARACTERS_MAX} printable ASCII characters")
    if compile_pattern(pattern).programsize > PROGRAM_MAX:
        raise ValueError("the regular expression is too large; use smaller repetition counts")
    return pattern
