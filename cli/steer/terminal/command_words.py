"""Commands that environment variables name, such as $EDITOR."""

from __future__ import annotations

import os
import shlex


def split_command(command: str, *, separator: str = os.sep) -> list[str]:
    """Return the words of a command as a shell splits them. Where backslashes separate paths, they escape nothing.

    Raises:
        ValueError: a quotation is not closed.
    """
    words = shlex.shlex(command, posix=True)
    words.whitespace_split, words.commenters = True, ""
    if separator == "\\":
        words.escape = ""
    return list(words)
