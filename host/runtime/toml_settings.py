"""TOML documents as flat mappings from full keys to values, which `|` merges key by key."""

from __future__ import annotations

import json
import re
import tomllib
from collections.abc import Iterator, Mapping

Key = tuple[str, ...]
Values = dict[Key, object]

CRI = ("plugins", "io.containerd.grpc.v1.cri")


def parse(text: str) -> Values:
    """Return the values of a document. An array is one value, and an empty table none. Raises TOMLDecodeError."""
    return dict(_leaves((), tomllib.loads(text)))


def _leaves(parent: Key, table: Mapping[str, object]) -> Iterator[tuple[Key, object]]:
    for name, value in table.items():
        if isinstance(value, dict):
            yield from _leaves((*parent, name), value)
        else:
            yield (*parent, name), value


def render(values: Values) -> str:
    """Return the document that has these values."""
    tables: dict[Key, list[str]] = {}
    for key, value in values.items():
        tables.setdefault(key[:-1], []).append(f"{dotted(key[-1:])} = {literal(value)}\n")
    return "\n".join((f"[{dotted(name)}]\n" if name else "") + "".join(tables[name]) for name in sorted(tables))


def dotted(key: Key) -> str:
    """Return a key as TOML writes it."""
    return ".".join(name if re.fullmatch(r"[A-Za-z0-9_-]+", name) else literal(name) for name in key)


def literal(value: object) -> str:
    """Return a value as TOML writes it."""
    if isinstance(value, list):
        return f"[{', '.join(map(literal, value))}]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{dotted((name,))} = {literal(each)}" for name, each in value.items()) + "}"
    if isinstance(value, str | bool):
        return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")
    return str(value)


def line_of(key: Key, text: str) -> int:
    """Return the number of the line at which a valid document sets a key; 0 if it does not."""
    header = ""
    statement = ""
    for number, line in enumerate(text.split("\n"), 1):
        statement += f"{line}\n"
        if statement.lstrip().startswith("["):
            header = statement
            statement = ""
        try:
            if key in parse(header + statement):
                return number - statement[:-1].count("\n")
        except tomllib.TOMLDecodeError:
            # The value continues in the next line.
            continue
        statement = ""
    return 0
