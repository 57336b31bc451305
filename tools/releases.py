"""The releases that `releases.txt` lists."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
LIST_NAME = "releases.txt"


@dataclass(frozen=True)
class Release:
    """A released commit, and the version of the formats that it writes."""

    commit: str
    format_version: int

    @property
    def name(self) -> str:
        """The abbreviated commit."""
        return self.commit[:8]


def parse(text: str) -> list[Release]:
    """Return the releases in the text of `releases.txt`, oldest first.

    Raises:
        ValueError: a line is malformed.
    """
    found = []
    for number, line in enumerate(text.splitlines(), 1):
        if entry := line.partition("#")[0].strip():
            if not (match := re.fullmatch(r"([0-9a-f]{40})\s+(\d+)", entry)):
                raise ValueError(
                    f"{LIST_NAME}:{number}: expected a full commit hash and a format version, got {entry!r}"
                )
            found.append(Release(match[1], int(match[2])))
    return found


def releases(root: Path = ROOT) -> list[Release]:
    """Return the releases of a repository, oldest first."""
    return parse((root / LIST_NAME).read_text())
