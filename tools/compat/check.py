"""Compares a surface with the records of all releases."""

from __future__ import annotations

import tomllib
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path

from tools.compat import commands, metrics, protos, python_api, surface
from tools.compat.surface import Comparison, Surface

CONTRADICTIONS = "tools/compat/contradictions.toml"
_COMPARISONS: dict[str, Comparison] = {
    "python": python_api.compare,
    "command": commands.compare,
    "argument": commands.compare,
    "flag": commands.compare,
    "proto": protos.compare,
    "metric": metrics.compare,
}


def breaks(released: Surface, current: Surface) -> dict[str, str]:
    """Return the released elements that no longer work, with the reasons."""
    return surface.breaks(released, current, _COMPARISONS)


def read_contradictions(root: Path) -> dict[str, list[str]]:
    """Return the patterns of the accepted contradictions, by the name of the release that gives way."""
    tables = tomllib.loads((root / CONTRADICTIONS).read_text())
    for release, entries in tables.items():
        if not all(entry.get("reason") and entry.get("elements") for entry in entries):
            raise SystemExit(f"{CONTRADICTIONS}: each entry of {release} needs `elements` and a `reason`")
    return {release: [each for entry in entries for each in entry["elements"]] for release, entries in tables.items()}


def problems(records: dict[str, Surface], current: Surface, contradictions: dict[str, list[str]]) -> Iterator[str]:
    """Yield each broken promise, and each accepted contradiction that is none.

    Args:
        records: by the names of the releases, oldest first.
        current: the surface of the working tree.
        contradictions: see `read_contradictions`. One counts only if a later release has the break too.
    """
    for number, (release, record) in enumerate(records.items(), 1):
        broken = breaks(record, current)
        patterns = contradictions.get(release, [])
        listed = {element: record[element] for element in broken if any(fnmatchcase(element, p) for p in patterns)}
        accepted = {element for later in [*records.values()][number:] for element in breaks(listed, later)}
        for element, reason in broken.items():
            # A removed class or command stands for its members and flags.
            if element not in accepted and not (reason == "removed" and broken.get(_parent(element)) == "removed"):
                yield f"release {release}: {element}: {reason}"
        for pattern in patterns:
            if not any(fnmatchcase(element, pattern) for element in accepted):
                yield f"{CONTRADICTIONS}: no later release contradicts {release} in {pattern!r}; remove the entry"


def _parent(element: str) -> str:
    kind, _, name = element.partition(" ")
    if kind in ("flag", "argument"):
        return f"command {name.rpartition(' ')[0]}"
    end = max(name.rfind(separator) for separator in ".:/")
    return f"{kind} {name[:end]}" if end > 0 and kind in ("python", "proto") else ""
