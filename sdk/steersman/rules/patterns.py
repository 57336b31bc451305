"""Regular expressions of users: RE2 matches in linear time, which Python's own expressions do not."""

from __future__ import annotations

from typing import Any


def compile_pattern(pattern: str, *, one_line: bool = False) -> Any:
    """Compile a regular expression, for text or for bytes in UTF-8.

    Args:
        pattern: the expression, in the syntax of RE2.
        one_line: never match a line break. A search for all matches then takes linear time also as a whole.

    Raises:
        ValueError: the expression is invalid, or too large.
    """
    # Slow to load, and few programs need it.
    import re2

    options = re2.Options()
    # The errors are for the user who sent the pattern, not for the log.
    options.log_errors = False
    options.never_nl = one_line
    try:
        return re2.compile(pattern, options)
    except re2.error as error:
        reason = error.args[0] if error.args else b""
        shown = reason.decode(errors="replace") if isinstance(reason, bytes) else str(reason)
        raise ValueError(f"invalid regular expression: {shown}") from error
