"""Generators of objects from flags, for `steer create KIND`, `run`, `expose` and `autoscale`. Pure.

Each generator returns an object as plain data, as in a manifest; `message` converts it to the protobuf message.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from steer.errors import USAGE, CommandError

Data = dict[str, Any]


def message(data: Data) -> Any:
    """Convert plain data to the protobuf message of its kind.

    Raises:
        CommandError: a value has the wrong type for its field.
    """
    from steersman.messages import codec

    try:
        return codec.decode_object(data)
    except codec.DecodeError as error:
        raise CommandError("; ".join(map(str, error.problems)), USAGE) from error


def base(api_version: str, kind: str, name: str, **metadata: object) -> Data:
    """Return apiVersion, kind and metadata of an object."""
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, **metadata}}


def pair(word: str, what: str) -> tuple[str, str]:
    """Split `KEY=VALUE`.

    Raises:
        CommandError: the text has another form.
    """
    key, equals, value = word.partition("=")
    if not equals or not key:
        raise CommandError(f"{what} {word!r} is not KEY=VALUE", USAGE)
    return key, value


def pairs(words: Iterable[str], what: str) -> dict[str, str]:
    """Parse several `KEY=VALUE`, each of which may be a comma-separated list.

    Raises:
        CommandError: an entry has another form.
    """
    return dict(pair(part, what) for word in words for part in word.split(",") if part)


def commas(words: Iterable[str]) -> list[str]:
    """Split comma-separated lists; remove duplicates."""
    return list(dict.fromkeys(part.strip() for word in words for part in word.split(",") if part.strip()))


def number_or_text(text: str) -> int | str:
    """Return a decimal number as int, anything else ("30%", "http") as text."""
    return int(text) if text.isdecimal() else text
