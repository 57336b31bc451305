"""The releases that `releases.txt` lists, and their numbers in `docs/releases.md`."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
LIST_NAME = "releases.txt"
# It ends with the table of releases.
PAGE = "docs/releases.md"


@dataclass(frozen=True)
class Release:
    """A released commit, and the version of the formats that it writes."""

    commit: str
    format_version: int

    @property
    def name(self) -> str:
        """The abbreviated commit, which names the record and the samples of the release."""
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


def numbers(root: Path = ROOT) -> dict[str, str]:
    """Return the number of each release by its abbreviated commit, oldest first."""
    rows = re.findall(r"^\| (\d+\.\d+\.\d+) \| `([0-9a-f]{8})` \|", (root / PAGE).read_text(), re.MULTILINE)
    return {name: number for number, name in rows}


def check_number(number: str, version: str, last_number: str, last_version: str) -> None:
    """Check the number of a new release, and the version of its packages, against the last release.

    Raises:
        ValueError: the number does not fit, or users could not upgrade to the release.
    """
    major, minor, patch = _parts(last_number)
    # `steer restart` refuses a step of more than one minor version.
    allowed = (f"{major}.{minor}.{patch + 1}", f"{major}.{minor + 1}.0")
    if number not in allowed:
        raise ValueError(f"invalid number {number!r}: the release after {last_number} is {' or '.join(allowed)}")
    if _parts(number)[:2] != _parts(version)[:2]:
        raise ValueError(
            f"the packages of this commit have the version {version}, which is not in the series of {number}; "
            "choose another number, or commit another SERIES in tools/source_version.py"
        )
    if _parts(version) <= _parts(last_version):
        raise ValueError(f"pip would not upgrade from {last_version} to {version}; release a commit with a later date")


def _parts(version: str) -> list[int]:
    return [int(part) for part in version.partition("+")[0].split(".")]
