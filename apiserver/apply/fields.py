"""The fields that a value has, and the fields in which two values differ.

Values are messages or their JSON form. Every write is compared with the stored object, so messages are not converted:
protobuf compares them, and only the parts that differ are visited.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import cache
from typing import Any, TypeAlias

from google.protobuf.descriptor import FieldDescriptor
from google.protobuf.message import Message
from steersman.messages import codec
from steersman.messages.memo import by_content

from apiserver.apply import fieldset
from apiserver.apply.fieldset import Field, FieldSet
from apiserver.apply.schema import ATOMIC, Form, Json, Schema

# A message, one of its maps, lists or scalars, or the same in JSON form.
Value: TypeAlias = Any
Parts: TypeAlias = dict[str, tuple[Value, Schema]]

# Lists with large elements that many objects have.
_SHARED_LISTS = frozenset({"f:containers", "f:initContainers", "f:volumes"})
_COLLECTIONS = (Form.MAP, Form.SET, Form.KEYED)


@dataclass
class Difference:
    """The fields that a write has added or changed, and the fields that it has removed."""

    written: set[Field] = field(default_factory=set)
    removed: set[Field] = field(default_factory=set)


def fields_of(value: Value, schema: Schema, path: Field = ()) -> FieldSet:
    """Return the fields of a value that is at `path`."""
    found: set[Field] = set()
    _collect(value, schema, path, found)
    found.discard(())
    found.discard(("f:metadata",))
    return frozenset(found)


def difference(old: Value, new: Value, schema: Schema) -> Difference:
    """Return the fields in which two objects differ."""
    found = Difference()
    _compare(old, new, schema, (), found)
    return found


def _collect(value: Value, schema: Schema, path: Field, found: set[Field]) -> None:
    parts = parts_of(value, schema)
    if not parts or (path and path[-1][0] == "k"):
        found.add(path)
    for key, (inner, inner_schema) in (parts or {}).items():
        if inner_schema is ATOMIC:
            found.add((*path, key))
        elif path and path[-1] in _SHARED_LISTS and isinstance(inner, Message):
            found |= _fields_of_shared(inner, inner_schema, (*path, key))
        else:
            _collect(inner, inner_schema, (*path, key), found)


@by_content
def _fields_of_shared(element: Message, schema: Schema, path: Field) -> FieldSet:
    return fields_of(element, schema, path)


def _compare(old: Value, new: Value, schema: Schema, path: Field, found: Difference) -> None:
    before, after = parts_of(old, schema), parts_of(new, schema)
    if before is None or after is None:
        _collect(old, schema, path, found.removed)
        _collect(new, schema, path, found.written)
        return
    for key, (value, inner_schema) in after.items():
        if key not in before:
            _collect(value, inner_schema, (*path, key), found.written)
        elif (known := before.pop(key)[0]) != value:
            _compare(known, value, inner_schema, (*path, key), found)
    for key, (value, inner_schema) in before.items():
        _collect(value, inner_schema, (*path, key), found.removed)


def parts_of(value: Value, schema: Schema) -> Parts | None:
    """Return the parts of a value by their keys; None if it has one owner as a whole."""
    form, item = schema.form, schema.item or ATOMIC
    if form is Form.ATOMIC or value is None:
        return None
    if isinstance(value, Message):
        layout = _layout(schema)
        if layout is None:
            return _parts_in_json(value, schema)
        parts: Parts = {}
        _add_fields(value, layout, parts)
        return parts
    # A custom object can have a value of another type than its schema has now.
    if isinstance(value, (str, int, float, list if form is Form.MAP else dict)) and form in _COLLECTIONS:
        return None
    if form is Form.MAP:
        return {f"f:{name}": (value[name], item) for name in value}
    if form in (Form.SET, Form.KEYED):
        return {key: (element, item) for key, element in zip(element_keys(value, schema), value, strict=True)}
    if not isinstance(value, dict):
        return None
    return {f"f:{name}": (inner, known) for name, inner in value.items() if (known := schema.member(name))}


def _parts_in_json(message: Message, schema: Schema) -> Parts | None:
    try:
        return parts_of(codec.encode_value(message), schema)
    except (ValueError, RecursionError):
        # It holds invalid JSON, which validation reports.
        return None


def element_keys(elements: Iterable[Value], schema: Schema) -> list[str]:
    """Return the key of each element of a set or a list with keys."""
    if schema.form is Form.SET:
        return [fieldset.value_key(_as_json(element)) for element in elements]
    names = schema.keys
    return [fieldset.element_key(names, [_key_field(element, name) for name in names]) for element in elements]


def _key_field(element: Value, name: str) -> Json:
    if not isinstance(element, Message):
        return element.get(name) if isinstance(element, dict) else None
    found = codec.field_named(element.DESCRIPTOR, name)
    if found is None:
        return None
    for step in (*found[0], found[1]):
        element = getattr(element, step.name)
    return _as_json(element)


def _as_json(value: Value) -> Json:
    return codec.encode_value(value) if isinstance(value, Message) else value


# The key and schema of each field that has an owner. An inline field has an empty key.
_Layout: TypeAlias = dict[FieldDescriptor, tuple[str, Schema]]


@cache
def _layout(schema: Schema) -> _Layout | None:
    """Return the layout of a message; None if only its JSON form shows its fields."""
    if schema.message is None:
        return None
    layout: _Layout = {}
    pending = list(schema.message.fields)
    for each in pending:
        if codec.is_inline(each) and each.message_type is not None:
            layout[each] = ("", ATOMIC)
            pending += each.message_type.fields
            continue
        found = codec.field_named(schema.message, each.json_name)
        if found is None or found[1] != each:
            return None
        member = schema.member(each.json_name)
        if member is not None:
            layout[each] = (f"f:{each.json_name}", member)
    return layout


def _add_fields(message: Message, layout: _Layout, parts: Parts) -> None:
    for each, value in message.ListFields():
        if each in layout:
            key, schema = layout[each]
            if key:
                parts[key] = (value, schema)
            else:
                _add_fields(value, layout, parts)
