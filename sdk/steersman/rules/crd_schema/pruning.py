"""Removal of the values that a schema has no place for, before defaults are set.

A `null` that is not `nullable` becomes the default, if there is one. Otherwise a property or an entry of a map is
removed, and an element of a list stays for validation to reject. Inside values that are JSON, unknown fields are
removed too; messages cannot hold any.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from steersman.messages import codec, exact_values
from steersman.rules.crd_schema.defaults import only_field
from steersman.rules.crd_schema.schema import EMBEDDED, PRESERVE, Form, Schema, form, schema_of_entry

if TYPE_CHECKING:
    from google.protobuf.descriptor import FieldDescriptor
    from google.protobuf.message import Message

_OF_EVERY_OBJECT = ("apiVersion", "kind", "metadata")


def prune(obj: Message, schema: Schema) -> None:
    """Prune an object, and drop its outdated notes. Fields of other versions stay.

    Raises:
        ValueError: a field that holds JSON holds something else.
    """
    properties = schema.get("properties") or {}
    _prune(obj, {name: inner for name, inner in properties.items() if name not in _OF_EVERY_OBJECT})


def _prune(message: Message, properties: Mapping[str, Schema]) -> None:
    if exact_values.has_notes(message.DESCRIPTOR) and exact_values.notes_of(message):
        _prune_noted(message, properties)
    for field, value in message.ListFields():
        schema = properties.get(field.json_name) if field.message_type is not None else None
        if schema is None:
            continue
        is_map = codec.is_map(field)
        inner = schema["additionalProperties"] if is_map else schema["items"] if field.is_repeated else schema
        shape = form(inner)
        if shape is Form.MESSAGE:
            for item in value.values() if is_map else value if field.is_repeated else [value]:
                _prune(item, inner.get("properties") or {})
        elif shape in (Form.JSON, Form.LIST, Form.MAP):
            _prune_json(message, field, schema)


def _prune_noted(message: Message, properties: Mapping[str, Schema]) -> None:
    notes = exact_values.notes_of(message)
    for number in list(notes):
        field: Any = message.DESCRIPTOR.fields_by_number.get(number)
        if field is None:
            continue
        if field.json_name not in properties:
            del notes[number]
            continue
        value = codec.encode_field(message, field)
        schema = properties[field.json_name]
        kept = _without_nulls(value, schema) if value is not exact_values.ABSENT else value
        # A value that fits must be in its field, where policies and typed clients see it.
        if kept != value or notes[number].startswith(exact_values.MISFIT):
            _set(message, field, kept)
        else:
            _renew_note(message, field, value)


def _prune_json(message: Message, field: FieldDescriptor, schema: Schema) -> None:
    value = codec.encode_field(message, field)
    kept = pruned(value, schema)
    if kept != value:
        _set(message, field, kept)


def _set(message: Message, field: FieldDescriptor, value: object) -> None:
    message.ClearField(field.name)
    if value is not exact_values.ABSENT:
        message.MergeFrom(only_field(type(message), field.json_name, value))
    elif exact_values.has_notes(message.DESCRIPTOR):
        _renew_note(message, field, value)


def _renew_note(message: Message, field: FieldDescriptor, value: object) -> None:
    """Give a field the note that decoding its value gives it, so that equal documents are equal messages."""
    notes = exact_values.notes_of(message)
    if value is exact_values.ABSENT:
        note = exact_values.MISSING if codec.semantics(field).always else None
    else:
        note = exact_values.split(field, value)[1]
    if note is not None:
        notes[field.number] = note
    elif field.number in notes:
        del notes[field.number]


def _for_null(schema: Schema) -> object:
    """Return the value that takes the place of a null; `ABSENT` if there is none."""
    if schema.get("nullable"):
        return None
    return schema["default"] if schema.get("default") is not None else exact_values.ABSENT


def _without_nulls(value: Any, schema: Schema) -> Any:
    """Return a value, a list or a map with its own nulls pruned, and none further below."""
    if value is None:
        return _for_null(schema)
    if isinstance(value, list) and isinstance(schema.get("items"), Mapping):
        replacement = _for_null(schema["items"])
        return (
            value if replacement is exact_values.ABSENT else [replacement if each is None else each for each in value]
        )
    if not isinstance(value, dict):
        return value
    kept = {}
    for name, each in value.items():
        inner = schema_of_entry(schema, name) if each is None else None
        replacement = each if inner is None else _for_null(inner)
        if replacement is not exact_values.ABSENT:
            kept[name] = replacement
    return kept


def pruned(value: Any, schema: Schema, *, preserves: bool = False) -> Any:
    """Return a pruned copy of plain data; `ABSENT` if the value itself is removed."""
    preserves = preserves or bool(schema.get(PRESERVE))
    value = _without_nulls(value, schema)
    if isinstance(value, list):
        items = schema.get("items") or {}
        return [each if each is None else pruned(each, items, preserves=preserves) for each in value]
    if not isinstance(value, dict):
        return value
    kept = {}
    for name, each in value.items():
        inner = schema_of_entry(schema, name)
        if schema.get(EMBEDDED) and name in _OF_EVERY_OBJECT:
            kept[name] = each
        elif inner is not None:
            kept[name] = pruned(each, inner)
        elif preserves or schema.get("additionalProperties") is True:
            kept[name] = each
    return kept
