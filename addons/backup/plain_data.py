"""Converts dataclasses from and to JSON values. Names are in camel case, and fields at their default are left out."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import MISSING, fields, is_dataclass
from datetime import UTC, datetime
from enum import Enum
from functools import cache
from types import UnionType
from typing import Any, TypeVar, get_args, get_origin, get_type_hints

T = TypeVar("T")


@cache
def _layout(cls: type) -> list[tuple[str, str, object, object]]:
    """Return the attribute, the key, the type and the default of each field."""
    hints = get_type_hints(cls)
    layout = []
    for each in fields(cls):
        first, *others = each.name.split("_")
        default = each.default if each.default_factory is MISSING else each.default_factory()
        layout.append((each.name, first + "".join(map(str.title, others)), hints[each.name], default))
    return layout


def encode(value: object) -> object:
    """Return the JSON value of a dataclass."""
    cls: type = type(value)
    if is_dataclass(cls):
        return {key: encode(it) for name, key, _, default in _layout(cls) if (it := getattr(value, name)) != default}
    if isinstance(value, tuple):
        return [encode(each) for each in value]
    if isinstance(value, datetime):
        return value.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    return value.value if isinstance(value, Enum) else value


def decode(cls: type[T], data: Mapping[str, object]) -> T:
    """Return a dataclass, and ignore unknown keys. Raises ValueError for a missing key or an unknown state."""
    plain: type = cls
    try:
        return cls(**{name: _value(hint, data[key]) for name, key, hint, _ in _layout(plain) if key in data})
    except TypeError as error:
        raise ValueError(f"invalid {cls.__name__}: {error}") from error


def _value(hint: object, data: Any) -> object:
    if get_origin(hint) is UnionType:
        return _value(get_args(hint)[0], data)
    if get_origin(hint) is tuple:
        return tuple(_value(get_args(hint)[0], each) for each in data)
    if hint is datetime:
        return datetime.fromisoformat(data)
    if isinstance(hint, type) and issubclass(hint, Enum):
        return hint(data)
    return decode(hint, data) if isinstance(hint, type) and is_dataclass(hint) else data
