"""YAML files that people write: clear errors, and changes that keep comments and order."""

from __future__ import annotations

import difflib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import yaml
from steersman._base import atomic_file
from steersman._yaml.text import SyntaxProblem, Unquoted, UnreadableText, read_file
from steersman._yaml.text import load as load_text

from host.errors import ClusterError

# Flags of `steer up` that are off, by the names of the others.
_OFF = {"offline": "--online", "cloud": "--no-cloud"}


class DocumentError(ClusterError, ValueError):
    """A file is invalid; the message names the file, the key and the remedy."""


def load(path: Path) -> Any:
    """Return the content of a file.

    Raises:
        DocumentError: it is missing, unreadable or no YAML.
    """
    try:
        return _data(read_file(path))
    except (OSError, SyntaxProblem, UnreadableText) as error:
        raise DocumentError(f"cannot read {path}: {getattr(error, 'strerror', None) or error}") from error


def _data(content: str) -> Any:
    return load_text(content, Unquoted.PREFER_TEXT)


def mapping(value: Any, known: Sequence[str], where: str) -> Mapping[str, Any]:
    """Return a mapping that has known keys only. Raises DocumentError."""
    if not isinstance(value, dict):
        raise DocumentError(f"{where}: must be a mapping with the keys {', '.join(known)}")
    for key in value:
        if key not in known:
            close = difflib.get_close_matches(str(key), known, n=1)
            hint = f"did you mean {close[0]!r}?" if close else f"known keys: {', '.join(known)}"
            raise DocumentError(f"{where}: unknown key {str(key)!r}; {hint}")
    return value


def text(given: Mapping[str, Any], key: str, where: str) -> str:
    """Return the text of a key, empty if it is missing. Raises DocumentError."""
    value = given.get(key, "")
    if not isinstance(value, str) or not value.isprintable():
        raise DocumentError(f"{where}: {key} must be text")
    return value


def number(given: Mapping[str, Any], key: str, where: str) -> int | None:
    """Return the number of a key, None if it is missing. Raises DocumentError."""
    value = given.get(key)
    if value is not None and (isinstance(value, bool) or not isinstance(value, int)):
        raise DocumentError(f"{where}: {key} must be a number")
    return value


def boolean(given: Mapping[str, Any], key: str, where: str) -> bool | None:
    """Return the truth value of a key, None if it is missing. Raises DocumentError."""
    value = given.get(key)
    if not isinstance(value, bool | None):
        raise DocumentError(f"{where}: {key} must be true or false")
    return value


def flag(key: str, value: object, where: str) -> str:
    """Return the flag of a command that a key and its value mean. Raises DocumentError."""
    if isinstance(value, dict | list | None):
        raise DocumentError(f"{where}: {key} must be text, a number, true or false")
    if value is True:
        return f"--{key}"
    if value is False:
        if key not in _OFF:
            raise DocumentError(f"{where}: {key} cannot be false; leave it out")
        return _OFF[key]
    return f"--{key}={value}"


def set_number(path: Path, key: str, value: int) -> None:
    """Change a number at the top of a file. Raises DocumentError."""
    before = read_file(path)
    found = _find(before, key)
    if found is None:
        after = f"{before.rstrip()}\n{key}: {value}\n"
    else:
        after = f"{before[: found.start_mark.index]}{value}{before[found.end_mark.index :]}"
    _replace(path, after, {**_data(before), key: value})


def add_item(path: Path, key: str, item: str) -> None:
    """Append an item to a list at the top of a file, which has one at least. Raises DocumentError."""
    before = read_file(path)
    found = _find(before, key)
    assert isinstance(found, yaml.SequenceNode)
    last = found.value[-1]
    end = len(before[: last.end_mark.index].rstrip())
    if found.flow_style:
        after = f"{before[:end]}, {item}{before[end:]}"
    else:
        dash = before.rfind("-", 0, found.value[0].start_mark.index)
        indentation = dash - (before.rfind("\n", 0, dash) + 1)
        # After a comment in the same line.
        line_end = before.find("\n", end)
        end = len(before) if line_end < 0 else line_end
        after = f"{before[:end]}\n{' ' * indentation}- {item}{before[end:]}"
    wanted = _data(before)
    _replace(path, after, {**wanted, key: [*wanted[key], _data(item)]})


def remove_item(path: Path, key: str, index: int) -> None:
    """Remove an item from a list at the top of a file. Raises DocumentError."""
    before = read_file(path)
    found = _find(before, key)
    assert isinstance(found, yaml.SequenceNode)
    items = found.value
    if found.flow_style:
        kept = [before[each.start_mark.index : each.end_mark.index] for each in items if each is not items[index]]
        after = f"{before[: found.start_mark.index]}[{', '.join(kept)}]{before[found.end_mark.index :]}"
    else:
        dash = before.rfind("-", 0, items[index].start_mark.index)
        start = before.rfind("\n", 0, dash) + 1
        end = before.find("\n", len(before[: items[index].end_mark.index].rstrip()))
        after = before[:start] + (before[end + 1 :] if end >= 0 else "")
    wanted = _data(before)
    _replace(path, after, {**wanted, key: [each for each in wanted[key] if each is not wanted[key][index]]})


def _find(content: str, key: str) -> yaml.Node | None:
    top = yaml.compose(content)
    assert isinstance(top, yaml.MappingNode)
    return next((value for name, value in top.value if name.value == key), None)


def _replace(path: Path, after: str, wanted: object) -> None:
    """Write a changed file if it means what it should: YAML has more forms than these functions know."""
    try:
        is_right = _data(after) == wanted
    except SyntaxProblem:
        is_right = False
    if not is_right:
        raise DocumentError(
            f"cannot change {path}, because of its form; change it by hand, and run steer lab up {path}"
        )
    atomic_file.write(path, after)
