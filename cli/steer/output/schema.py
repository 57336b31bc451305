"""Fields of kinds as named in manifests, with their documentation from the protos."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from typing import TYPE_CHECKING, Any

from steersman import kinds
from steersman.messages import codec, exact_values

from steer.selection.suggestions import did_you_mean

if TYPE_CHECKING:
    from google.protobuf.descriptor import Descriptor, FieldDescriptor

_SNAKE = re.compile(r"\b[a-z][a-z0-9]*(?:_[a-z0-9]+)+\b")
_SIMPLE = {
    "google.protobuf.Timestamp": "Time",
    "google.protobuf.StringValue": "Quantity",
    "steersman.meta.v1.IntOrString": "IntOrString",
    "steersman.meta.v1.FieldsV1": "Object",
    "steersman.meta.v1.RawExtension": "Object",
}


class NoSuchFieldError(LookupError):
    """A field path does not exist; the message names the closest match."""


@dataclass(frozen=True)
class Field:
    """A field as it appears in manifests.

    Attributes:
        name: name of the field in manifests.
        type: type for people: "string", "[]Container", "map[string]string".
        text: documentation; paragraphs are separated by newlines.
        message: descriptor of the message type; None for scalars.
    """

    name: str
    type: str
    text: str
    message: Any = None


@cache
def _docs() -> dict[str, Any]:
    loaded: dict[str, Any] = json.loads(files("steersman").joinpath("_docs.json").read_text(encoding="utf-8"))
    return loaded


def _texts_of(descriptor: Descriptor) -> tuple[str, dict[str, str]]:
    """Return the description of a message, and those of its fields by name."""
    from steersman.custom_resources import documentation as of_custom_kinds

    found: tuple[str, dict[str, str]] | None = _docs().get(descriptor.full_name)
    return found if found is not None else of_custom_kinds.texts_of(descriptor)


def documentation(descriptor: Any) -> str:
    """Return the documentation of a message."""
    text, _ = _texts_of(descriptor)
    return _in_names_of_manifests(text, descriptor)


def fields_of(descriptor: Any) -> Iterator[Field]:
    """Yield the fields of a message in proto order; fields of inlined messages are included in place."""
    _, texts = _texts_of(descriptor)
    for field in descriptor.fields:
        if codec.is_inline(field):
            yield from fields_of(field.message_type)
            continue
        if exact_values.is_hidden(field):
            continue
        text = _in_names_of_manifests(texts.get(field.name, ""), descriptor)
        yield Field(field.json_name, _type_of(field), text, _inside(field))


def root_of(kind: kinds.Kind) -> Field:
    """Return a kind as a field."""
    descriptor = kind.message.DESCRIPTOR
    return Field("", kind.kind, documentation(descriptor), descriptor)


def field_at(kind: kinds.Kind, path: list[str]) -> Field:
    """Return the field at a path.

    Raises:
        NoSuchFieldError: the field does not exist.
    """
    found = root_of(kind)
    way = kind.singular
    for name in path:
        if found.message is None:
            raise NoSuchFieldError(f"{way} has type {found.type} and no fields")
        known = {field.name: field for field in fields_of(found.message)}
        if not found.name:
            known |= {each.name: each for each in _OF_EVERY}
        if name not in known:
            hint = did_you_mean(name, known) or f"; available: {', '.join(known)}"
            raise NoSuchFieldError(f"{way} has no field {name!r}{hint}")
        found = known[name]
        way = f"{way}.{name}"
    return found


_OF_EVERY = (
    Field("apiVersion", "string", 'Group and version of the kind: "v1", "apps/v1".'),
    Field("kind", "string", 'Name of the kind: "Pod", "Deployment".'),
)


def all_fields(kind: kinds.Kind) -> list[Field]:
    """Return the top-level fields of a kind, including apiVersion and kind."""
    return [*_OF_EVERY, *fields_of(kind.message.DESCRIPTOR)]


def _inside(field: FieldDescriptor) -> Descriptor | None:
    if codec.is_map(field):
        return _inside(codec.value_of_map(field))
    message = field.message_type
    return None if message is None or message.full_name in _SIMPLE else message


def _type_of(field: FieldDescriptor) -> str:
    if codec.is_map(field):
        return f"map[string]{_type_of(codec.value_of_map(field))}"
    message = field.message_type
    if message is not None:
        name = _SIMPLE.get(message.full_name, message.name)
    else:
        name = {
            field.CPPTYPE_STRING: "string",
            field.CPPTYPE_BOOL: "boolean",
            field.CPPTYPE_DOUBLE: "number",
            field.CPPTYPE_FLOAT: "number",
            field.CPPTYPE_ENUM: "string",
        }.get(field.cpp_type, "integer")
        name = "base64" if field.type == field.TYPE_BYTES else name
    return f"[]{name}" if field.is_repeated else name


def _in_names_of_manifests(text: str, descriptor: Descriptor) -> str:
    """Replace proto field names in a comment by the names used in manifests."""

    def one(match: re.Match[str]) -> str:
        field = descriptor.fields_by_name.get(match[0])
        if field is not None:
            return str(field.json_name)
        head, *rest = match[0].split("_")
        return head + "".join(part.capitalize() for part in rest)

    return _SNAKE.sub(one, text)
