"""Simple JSON paths, such as ".spec.replicas", in definitions."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

from google.protobuf.message import Message

from steersman.messages import codec

if TYPE_CHECKING:
    from google.protobuf.descriptor import FieldDescriptor

_RAW = "steersman.meta.v1.RawExtension"
_PATH = re.compile(r"(?:\.[A-Za-z_][\w-]*)+")


def is_simple(path: str) -> bool:
    """Return whether a path only names fields."""
    return _PATH.fullmatch(path) is not None


def parse(path: str) -> tuple[str, ...]:
    """Return the names of a simple path."""
    return tuple(path.split(".")[1:])


def value_at(names: tuple[str, ...], obj: Any) -> Any:
    """Return the value of a field in a message; None if it is not set."""
    for index, name in enumerate(names):
        found = codec.field_named(obj.DESCRIPTOR, name) if isinstance(obj, Message) else None
        if isinstance(obj, Message) and _is_free(obj, found):
            return _plain_at(names[index:], codec.encode(obj))
        if found is None or (found[1].has_presence and not obj.HasField(found[1].name)):
            return None
        obj = getattr(obj, found[1].name)
    return obj


def _is_free(obj: Message, found: tuple[object, FieldDescriptor] | None) -> bool:
    """Return whether the rest of a path leads into JSON or a map, where fields have no descriptors."""
    if found is None:
        return any(codec.semantics(field).other_fields for field in obj.DESCRIPTOR.fields)
    return codec.is_map(found[1]) or getattr(found[1].message_type, "full_name", "") == _RAW


def _plain_at(names: tuple[str, ...], data: object) -> Any:
    for name in names:
        data = data.get(name) if isinstance(data, dict) else None
    return data


def count_at(names: tuple[str, ...], obj: Message) -> int:
    """Return a number of replicas; 0 if the field is not set, or holds something else."""
    value = value_at(names, obj)
    return value if type(value) is int and -(2**31) <= value < 2**31 else 0


def text_at(names: tuple[str, ...], obj: Message) -> str:
    """Return the value of a field as field selectors compare it; empty if it is not set."""
    value = value_at(names, obj)
    if value is None:
        return ""
    return str(value).lower() if isinstance(value, bool) else str(value)


def set_at(names: tuple[str, ...], obj: Message, value: object) -> None:
    """Set a field of a message.

    Raises:
        LookupError: the messages have no such field.
    """
    name, *rest = names
    found = codec.field_named(obj.DESCRIPTOR, name)
    if _is_free(obj, found):
        part = codec.decode(type(obj), {name: _with(codec.encode(obj).get(name), rest, value)}, is_part=True)
        field = (
            found[1] if found else next(each for each in obj.DESCRIPTOR.fields if codec.semantics(each).other_fields)
        )
        getattr(obj, field.name).MergeFrom(getattr(part, field.name))
    elif found is None:
        raise LookupError(name)
    elif rest:
        set_at(tuple(rest), getattr(obj, found[1].name), value)
    else:
        setattr(obj, found[1].name, value)


def _with(data: object, names: list[str], value: object) -> object:
    if not names:
        return value
    known = data if isinstance(data, dict) else {}
    return {**known, names[0]: _with(known.get(names[0]), names[1:], value)}


def schema_at(names: tuple[str, ...], schema: Any) -> Any:
    """Return the schema of a field; None if there is none."""
    for name in names:
        schema = (schema.get("properties") or {}).get(name)
        if schema is None:
            return None
    return schema
