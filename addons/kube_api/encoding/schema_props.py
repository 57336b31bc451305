"""The schema of a CustomResourceDefinition, from the protobuf form in which Go clients send it to JSON."""

from __future__ import annotations

import json
import struct
from collections.abc import Callable
from typing import Any, NamedTuple

from addons.kube_api.encoding import wire

# JSON readers of the apiserver stop at about this depth too.
DEPTH_MAX = 100
Reader = Callable[[Any, int], object]


class _Field(NamedTuple):
    """A field. Go writes all that are not pointers, so their zero values are left out."""

    name: str
    read: Reader
    is_pointer: bool = False
    container: type[list[Any]] | type[dict[str, Any]] | None = None


def to_json(message: bytes) -> bytes:
    """Convert a JSONSchemaProps. Raises ValueError if it is damaged or too deep."""
    try:
        return json.dumps(_schema(message, 0), separators=(",", ":"), allow_nan=False).encode()
    except (TypeError, AttributeError, struct.error) as error:
        raise ValueError("invalid protobuf: a field of the schema has another type") from error


def _read(table: dict[int, _Field], message: bytes, depth: int) -> dict[str, Any]:
    if depth > DEPTH_MAX:
        raise ValueError(f"the schema is nested deeper than {DEPTH_MAX} levels")
    document: dict[str, Any] = {}
    for number, raw in wire.fields(message):
        field = table.get(number)
        if field is None:
            continue
        if field.container is dict and isinstance(raw, bytes):
            document.setdefault(field.name, {})[wire.first(raw, 1).decode()] = field.read(wire.first(raw, 2), depth + 1)
        elif field.container is list:
            document.setdefault(field.name, []).append(field.read(raw, depth + 1))
        elif (value := field.read(raw, depth + 1)) or field.is_pointer:
            document[field.name] = value
    return document


def _schema(message: bytes, depth: int) -> object:
    return _read(_SCHEMA, message, depth)


def _text(raw: bytes, _: int) -> object:
    return raw.decode()


def _flag(raw: int, _: int) -> object:
    return bool(raw)


def _integer(raw: int, _: int) -> object:
    return raw - 2**64 if raw >= 2**63 else raw


def _number(raw: bytes, _: int) -> object:
    [value] = struct.unpack("<d", raw)
    return int(value) if value.is_integer() else value


def _json(message: bytes, _: int) -> object:
    return json.loads(wire.first(message, 1) or b"null")


def _either(schema: int, other: int, field: _Field, absent: object) -> Reader:
    """Return the reader of a message that stands for a schema, or else for another value."""
    table = {schema: _Field("schema", _schema, True), other: field}

    def read(message: bytes, depth: int) -> object:
        parts = _read(table, message, depth - 1)
        return parts.get("schema", parts.get(field.name, absent))

    return read


_OR_SCHEMAS = _either(1, 2, _Field("list", _schema, container=list), [])
_OR_BOOLEAN = _either(2, 1, _Field("allows", _flag), False)
_OR_NAMES = _either(1, 2, _Field("names", _text, container=list), [])
_DOCUMENTATION = {1: _Field("description", _text), 2: _Field("url", _text)}
_RULE = {
    1: _Field("rule", _text, True),
    2: _Field("message", _text),
    3: _Field("messageExpression", _text),
    4: _Field("reason", _text, True),
    5: _Field("fieldPath", _text),
    6: _Field("optionalOldSelf", _flag, True),
}
_SCHEMA = {
    1: _Field("id", _text),
    2: _Field("$schema", _text),
    3: _Field("$ref", _text, True),
    4: _Field("description", _text),
    5: _Field("type", _text),
    6: _Field("format", _text),
    7: _Field("title", _text),
    8: _Field("default", _json, True),
    9: _Field("maximum", _number, True),
    10: _Field("exclusiveMaximum", _flag),
    11: _Field("minimum", _number, True),
    12: _Field("exclusiveMinimum", _flag),
    13: _Field("maxLength", _integer, True),
    14: _Field("minLength", _integer, True),
    15: _Field("pattern", _text),
    16: _Field("maxItems", _integer, True),
    17: _Field("minItems", _integer, True),
    18: _Field("uniqueItems", _flag),
    19: _Field("multipleOf", _number, True),
    20: _Field("enum", _json, container=list),
    21: _Field("maxProperties", _integer, True),
    22: _Field("minProperties", _integer, True),
    23: _Field("required", _text, container=list),
    24: _Field("items", _OR_SCHEMAS, True),
    25: _Field("allOf", _schema, container=list),
    26: _Field("oneOf", _schema, container=list),
    27: _Field("anyOf", _schema, container=list),
    28: _Field("not", _schema, True),
    29: _Field("properties", _schema, container=dict),
    30: _Field("additionalProperties", _OR_BOOLEAN, True),
    31: _Field("patternProperties", _schema, container=dict),
    32: _Field("dependencies", _OR_NAMES, container=dict),
    33: _Field("additionalItems", _OR_BOOLEAN, True),
    34: _Field("definitions", _schema, container=dict),
    35: _Field("externalDocs", lambda message, depth: _read(_DOCUMENTATION, message, depth), True),
    36: _Field("example", _json, True),
    37: _Field("nullable", _flag),
    38: _Field("x-kubernetes-preserve-unknown-fields", _flag, True),
    39: _Field("x-kubernetes-embedded-resource", _flag),
    40: _Field("x-kubernetes-int-or-string", _flag),
    41: _Field("x-kubernetes-list-map-keys", _text, container=list),
    42: _Field("x-kubernetes-list-type", _text, True),
    43: _Field("x-kubernetes-map-type", _text, True),
    44: _Field("x-kubernetes-validations", lambda message, depth: _read(_RULE, message, depth), container=list),
}
