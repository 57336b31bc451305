"""Reads restic's standard error, which may have a line for each file."""

from __future__ import annotations

import json
import os
import re
from pathlib import Path
from typing import IO

from addons.backup.mover.files.tree import VANISHED, unreadable

MESSAGE_CHARACTERS_MAX = 500
_STACK_TRACE = ("\t", "github.com/", "golang.org/", "runtime.", "main.")
# restic prints this as text, and exits with 0.
_ATTRIBUTE = re.compile(r"can not obtain extended attribute .*? for (.*):$")
_VANISHED = tuple(os.strerror(each).lower() for each in VANISHED)


class ErrorOutput:
    """The errors of one command.

    Attributes:
        tail: the end of the text.
        unreadable: the number of errors about files that have not vanished from a live volume.
    """

    def __init__(self, volume: Path | None, *, is_live: bool) -> None:
        self.tail = ""
        self.unreadable = 0
        self.has_vanished_file = False
        self.is_out_of_space = False
        self._volume = volume
        self._is_live = is_live
        self._first = ""

    def read(self, stream: IO[bytes]) -> None:
        """Read until the stream ends."""
        for line in (each.decode(errors="replace") for each in stream):
            try:
                message = json.loads(line)
            except ValueError:
                message = None
            match message:
                case {"message_type": "error", "during": "scan"}:
                    # The scan only estimates the total.
                    pass
                case {"message_type": "error", "item": str(item), "error": error}:
                    self._add_file(item, _cause(error))
                case {"message_type": "exit_error", "message": str(text)}:
                    for each in text.splitlines():
                        self._add_text(each)
                case _:
                    if found := _ATTRIBUTE.search(line):
                        self._add_file(found[1], "")
                    else:
                        self._add_text(line)

    def describe_unreadable(self) -> str:
        """Name the first file that was not read."""
        return self._first + (f" (and {self.unreadable - 1} more)" if self.unreadable > 1 else "")

    def _add_text(self, line: str) -> None:
        self.is_out_of_space |= "no space left on device" in line or "disk quota exceeded" in line
        if not line.startswith(_STACK_TRACE):
            self.tail = " ".join((self.tail, *line.split()))[-MESSAGE_CHARACTERS_MAX:].strip()

    def _add_file(self, item: str, cause: str) -> None:
        path = Path(item.lstrip("/"))
        if self._volume is not None:
            # Some items are absolute, and others relative to restic's working directory.
            whole = self._volume.parent / item
            if self._is_live and (cause in _VANISHED if cause else _is_gone(whole)):
                self.has_vanished_file = True
                return
            if whole.is_relative_to(self._volume):
                path = whole.relative_to(self._volume)
        self.unreadable += 1
        self._first = self._first or str(unreadable(os.fsencode(path), cause or "restic reports an error"))


def _cause(error: object) -> str:
    """Return the cause without the path. restic 0.14 prints an errno or an empty object, and 0.18 prints text."""
    match error:
        case {"Err": int(number)}:
            return os.strerror(number).lower()
        case {"message": str(text)}:
            return text.rpartition(": ")[2][-MESSAGE_CHARACTERS_MAX:]
    return ""


def _is_gone(path: Path) -> bool:
    try:
        path.lstat()
    except OSError as error:
        # restic replaces bytes that are not UTF-8, so such a path never existed.
        return error.errno in VANISHED and "\N{REPLACEMENT CHARACTER}" not in str(path)
    return False
