"""The files of a new operator."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from pathlib import Path
from string import Template

from steer.errors import USAGE, CommandError

_TEMPLATE = Path(__file__).with_name("template")
_LABEL = r"[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?"


def render(kind: str, group: str) -> dict[str, str]:
    """Return the texts of the files by their names. Raises CommandError for an invalid kind or group."""
    if not re.fullmatch(r"[A-Z][A-Za-z0-9]{0,40}", kind):
        raise CommandError(f"--kind {kind}: expected a name in CamelCase, such as Database", USAGE)
    if not re.fullmatch(rf"{_LABEL}(?:\.{_LABEL})+", group):
        raise CommandError(f"--group {group}: expected a domain name, such as shop.example.com", USAGE)
    singular = kind.lower()
    plural = re.sub(r"(?<=[^aeiou])y$", "ie", re.sub(r"(s|x|z|ch|sh)$", r"\1e", singular)) + "s"
    values = {"kind": kind, "group": group, "singular": singular, "plural": plural}
    files = sorted(_TEMPLATE.glob("*.txt"))
    return {each.stem: Template(each.read_text(encoding="utf-8")).substitute(values) for each in files}


def write(directory: Path, texts: Mapping[str, str]) -> list[Path]:
    """Write new files, and return them. Raises CommandError before it writes any if one exists."""
    paths = [directory / name for name in texts]
    if present := [str(each) for each in paths if os.path.lexists(each)]:
        raise CommandError(f"{', '.join(present)} would be overwritten; name another directory")
    directory.mkdir(parents=True, exist_ok=True)
    for path in paths:
        path.write_text(texts[path.name], encoding="utf-8")
    return paths
