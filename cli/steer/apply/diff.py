"""Diffs of two states of an object."""

from __future__ import annotations

import difflib
from collections.abc import Iterator, Mapping
from typing import Any

HIDDEN, BEFORE, AFTER = "***", "*** (before)", "*** (after)"
_COLOURS = {"+": "\x1b[32m", "-": "\x1b[31m", "@": "\x1b[36m"}


def to_texts(live: dict[str, Any] | None, wanted: dict[str, Any]) -> tuple[str, str]:
    """Format two states as YAML, without managedFields and with the values of Secrets masked.

    Args:
        live: the current object; None if it does not exist.
        wanted: the object as it would be.
    """
    from steersman.manifests import files

    before, after = _tidy(live or {}), _tidy(wanted)
    if wanted.get("kind") == "Secret":
        before, after = mask_secrets(before, after)
    return files.yaml_of([before]) if live is not None else "", files.yaml_of([after])


def _tidy(data: Mapping[str, Any]) -> dict[str, Any]:
    if "metadata" not in data:
        return dict(data)
    return {**data, "metadata": {key: value for key, value in data["metadata"].items() if key != "managedFields"}}


def mask_secrets(before: dict[str, Any], after: dict[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Mask the values of a Secret; changed ones stay recognizable.

    Its annotations are masked too, because kubectl and other programs copy the whole Secret into one.
    """
    before, after = _mask_maps(before, after, "data", "stringData")
    masked = _mask_maps(before.get("metadata", {}), after.get("metadata", {}), "annotations")
    for state, metadata in zip((before, after), masked, strict=True):
        if metadata:
            state["metadata"] = metadata
    return before, after


def _mask_maps(before: dict[str, Any], after: dict[str, Any], *fields: str) -> tuple[dict[str, Any], dict[str, Any]]:
    before, after = dict(before), dict(after)
    for field in fields:
        old, new = before.get(field, {}), after.get(field, {})
        hidden_old = {key: HIDDEN if new.get(key, value) == value else BEFORE for key, value in old.items()}
        hidden_new = {key: HIDDEN if old.get(key, value) == value else AFTER for key, value in new.items()}
        for state, hidden in ((before, hidden_old), (after, hidden_new)):
            if field in state:
                state[field] = hidden
    return before, after


def unified(name: str, before: str, after: str, *, colour: bool = False) -> Iterator[str]:
    """Yield the lines of a unified diff; nothing if the texts are equal.

    Args:
        name: name of the object.
        before: current text.
        after: new text.
        colour: whether to color the lines.
    """
    lines = difflib.unified_diff(
        before.splitlines(), after.splitlines(), f"{name} (live)", f"{name} (merged)", lineterm=""
    )
    for index, line in enumerate(lines):
        start = _COLOURS.get(line[:1], "") if colour else ""
        if colour and index < 2:
            start = "\x1b[1m"
        yield f"{start}{line}\x1b[0m" if start else line
