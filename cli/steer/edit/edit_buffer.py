"""The text that `steer edit` opens, with notes on errors."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any

from steer.errors import CommandError

MARK = "#"
HEAD = (
    "Edit the object below. Lines beginning with '#' are ignored, and an empty file aborts the edit.",
    "If an error occurs while saving, this file is reopened with the error.",
)


def format_buffer(data: dict[str, Any], fmt: str) -> str:
    """Format an object (as plain data) as YAML or JSON."""
    from steersman.manifests import files

    return json.dumps(data, indent=2, ensure_ascii=False) + "\n" if fmt == "json" else files.yaml_of([data])


def add_notes(text: str, problems: Sequence[str] = ()) -> str:
    """Prepend the instructions and the errors of the last attempt as comments."""
    lines = [*HEAD, *([""] if problems else []), *(line for problem in problems for line in problem.splitlines())]
    return "".join(f"{MARK} {line}".rstrip() + "\n" for line in lines) + text


def strip_notes(text: str) -> str:
    """Remove the comments at the beginning."""
    lines = text.splitlines(keepends=True)
    while lines and lines[0].startswith(MARK):
        lines.pop(0)
    return "".join(lines)


def parse_buffer(text: str, original: dict[str, Any]) -> dict[str, Any] | None:
    """Parse the edited text to plain data; return None if it is empty.

    Raises:
        CommandError: the text holds several objects, or an identifying field changed.
        ManifestError: the text is not a valid object.
    """
    from steersman.manifests import files
    from steersman.messages import codec

    if not "".join(line for line in text.splitlines() if not line.lstrip().startswith(MARK)).strip():
        return None
    found = files.parse(text, "edited text")
    if len(found) != 1:
        raise CommandError(f"expected one object, found {len(found)}")
    data = codec.encode_object(found[0].obj)
    for path in (("apiVersion",), ("kind",), ("metadata", "name"), ("metadata", "namespace")):
        before, after = _at(original, path), _at(data, path)
        if before != after:
            raise CommandError(f"{'.'.join(path)} cannot be changed: was {before!r}, is {after!r}")
    return data


def _at(data: Any, path: Sequence[str]) -> Any:
    for name in path:
        data = data.get(name) if isinstance(data, dict) else None
    return data
