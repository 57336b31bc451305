"""Defaults of custom resources. They are set in messages, so that fields of other versions stay."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from google.protobuf.message import Message

from steersman.messages import codec, exact_values
from steersman.rules.crd_schema.schema import Form, Schema, form, schema_of_entry

if TYPE_CHECKING:
    pass


def has_defaults(schema: Schema) -> bool:
    """Return whether a schema has a default anywhere."""
    if "default" in schema:
        return True
    parts = [*(schema.get("properties") or {}).values(), schema.get("items"), schema.get("additionalProperties")]
    return any(has_defaults(part) for part in parts if isinstance(part, Mapping))


@dataclass(frozen=True)
class _Field:
    """A field with defaults in or below it.

    Attributes:
        name: name of the field in the message.
        is_map: whether it is a map.
        is_repeated: whether it is a list or a map.
        default: a message with only the default; None: the field has none.
        number: its number.
        present_notes: the starts of the notes that stand for a value, such as `[]`.
        inner: the defaults of its values; None: they have none.
        json: schema of the values, if they are JSON.
    """

    name: str
    is_map: bool
    is_repeated: bool
    default: Message | None
    number: int
    present_notes: tuple[str, ...]
    inner: Defaults | None
    json: Schema | None


class Defaults:
    """The defaults of one message."""

    def __init__(self, message: type[Message], schema: Schema) -> None:
        """Prepare the defaults of a schema for its message class."""
        self._fields = [
            field
            for name, inner in (schema.get("properties") or {}).items()
            if has_defaults(inner) and (field := _field(message, name, inner)) is not None
        ]

    def apply(self, message: Message) -> None:
        """Set the absent fields that have a default. `[]`, `{}` and a `null` that the schema allows are values."""
        for field in self._fields:
            value = getattr(message, field.name)
            if not (len(value) if field.is_repeated else message.HasField(field.name)):
                if field.default is None or _note(message, field.number).startswith(field.present_notes):
                    continue
                message.ClearField(field.name)
                message.MergeFrom(field.default)
                value = getattr(message, field.name)
            if field.inner is None and field.json is None:
                continue
            each = value.values() if field.is_map else value if field.is_repeated else [value]
            if field.inner is not None and field.is_repeated and not field.is_map:
                each = _without_nulls(each, _note(message, field.number))
            for item in each:
                if field.inner is not None:
                    field.inner.apply(item)
                elif field.json is not None:
                    data = completed(json.loads(item.raw or b"{}"), field.json)
                    item.raw = json.dumps(data, separators=(",", ":")).encode()


def _without_nulls(items: Any, note: str) -> Any:
    """Return the messages of a list, except for the ones that stand for `null`."""
    if not note.startswith('{"'):
        return items
    nulls = json.loads(note)
    return [item for index, item in enumerate(items) if str(index) not in nulls]


def _note(message: Message, number: int) -> str:
    return str(exact_values.notes_of(message).get(number, "")) if exact_values.has_notes(message.DESCRIPTOR) else ""


def _field(message: type[Message], name: str, schema: Schema) -> _Field | None:
    found = codec.field_named(message.DESCRIPTOR, name)
    if found is None:
        return None
    _, field = found
    default = None
    if schema.get("default") is not None:
        default = only_field(message, name, schema["default"])
    shape = form(schema)
    values = schema["items"] if shape is Form.LIST else schema["additionalProperties"] if shape is Form.MAP else schema
    inner, raw = None, None
    if form(values) is Form.MESSAGE:
        of_map = codec.value_of_map(field).message_type if codec.is_map(field) else field.message_type
        inner = Defaults(_class_of(of_map), values)
    elif has_defaults({key: value for key, value in values.items() if key != "default"}):
        # Protobuf has no type for these values, so they are JSON.
        raw = values
    present = ("{", exact_values.MISFIT, *(["null"] if schema.get("nullable") else []))
    return _Field(field.name, codec.is_map(field), field.is_repeated, default, field.number, present, inner, raw)


def only_field(message: type[Message], name: str, value: object) -> Message:
    """Return a message that sets one field when it is merged into another message."""
    made = codec.decode(message, {name: value}, on_unknown=lambda _: None, is_part=True, keeps_misfits=True)
    if exact_values.has_notes(made.DESCRIPTOR):
        notes = exact_values.notes_of(made)
        for number in [number for number, note in notes.items() if note == exact_values.MISSING]:
            del notes[number]
    return made


def _class_of(descriptor: Any) -> type[Message]:
    from google.protobuf.message_factory import GetMessageClass

    made: type[Message] = GetMessageClass(descriptor)
    return made


def completed(data: Any, schema: Schema) -> Any:
    """Return a copy of plain data with the defaults of its schema."""
    if isinstance(data, dict):
        absent = {
            name: inner["default"]
            for name, inner in (schema.get("properties") or {}).items()
            if name not in data and inner.get("default") is not None
        }
        return {name: completed(value, schema_of_entry(schema, name) or {}) for name, value in (data | absent).items()}
    if isinstance(data, list) and isinstance(schema.get("items"), Mapping):
        return [completed(item, schema["items"]) for item in data]
    return data
