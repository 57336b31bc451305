"""YAML files that people write: clear errors, and changes that keep comments and order."""

from __future__ import annotations

import difflib
import io
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.comments import CommentedMap
from ruamel.yaml.error import YAMLError
from ruamel.yaml.util import load_yaml_guess_indent
from steersman._base import atomic_file
from steersman._yaml.text import SyntaxProblem, Unquoted, UnreadableText, read_file
from steersman._yaml.text import load as load_text

from host.errors import ClusterError
from host.plan.cluster_settings import FLAGS

LINE_MAX = 4096
_OFF = {flag.name: f"--{flag.opposite}" for flag in FLAGS.values() if flag.opposite}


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
    _edit(path, lambda top: top.update({key: value}))


def add_item(path: Path, key: str, item: Mapping[str, str]) -> None:
    """Append an item to a list at the top of a file, in one line. Raises DocumentError."""
    line = CommentedMap(item)
    line.fa.set_flow_style()
    _edit(path, lambda top: top[key].append(line))


def remove_item(path: Path, key: str, index: int) -> None:
    """Remove an item from a list at the top of a file. Raises DocumentError."""
    _edit(path, lambda top: top[key].pop(index))


def _edit(path: Path, change: Callable[[dict[str, Any]], object]) -> None:
    """Change a file, and keep its comments, order and indentation."""
    before, after = read_file(path), io.StringIO()
    wanted = _data(before)
    change(wanted)
    with suppress(YAMLError, SyntaxProblem):
        editor = YAML()
        editor.preserve_quotes, editor.width, editor.explicit_start = True, LINE_MAX, before.startswith("---")
        _, indentation, dash = load_yaml_guess_indent(before)
        if dash is not None:
            editor.indent(sequence=indentation, offset=dash)
        top = editor.load(before)
        change(top)
        editor.dump(top, after)
        # The editor reads YAML 1.2, in which a few values mean something else.
        if _data(changed := _with_comments_of(before, after.getvalue())) == wanted:
            atomic_file.write(path, changed)
            return
    raise DocumentError(f"cannot change {path}, because of its form; change it by hand, and run steer lab up {path}")


def _with_comments_of(before: str, after: str) -> str:
    """Put back lines of comments that went with a removed item: the editor ties them to the line above."""
    old, new, lines = before.splitlines(), after.splitlines(), []
    for _, start, end, new_start, new_end in difflib.SequenceMatcher(None, old, new).get_opcodes():
        lost = [line for line in old[start:end] if line.lstrip().startswith("#") and line not in new]
        lines += [*lost, *new[new_start:new_end]]
    return "\n".join(lines) + "\n"
