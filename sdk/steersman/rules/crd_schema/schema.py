"""Schemas of custom resources: OpenAPI v3 as Kubernetes restricts it ("structural schemas").

A schema is plain data, as its JSON has it.
"""

from __future__ import annotations

import difflib
import json
from collections.abc import Iterator, Mapping
from enum import Enum
from itertools import islice
from typing import Any

from steersman.errors import FieldViolation

Schema = Mapping[str, Any]

# Protobuf decodes at most 100 nested messages, and lists, events and requests add some.
DEPTH_MAX = 50
FIELDS_MAX = 30_000
PATTERN_CHARACTERS_MAX = 2000
VIOLATIONS_MAX = 50
NAME_CHARACTERS_MAX = 250

TYPES = ("object", "array", "string", "integer", "number", "boolean")
INT_OR_STRING = "x-kubernetes-int-or-string"
PRESERVE = "x-kubernetes-preserve-unknown-fields"
EMBEDDED = "x-kubernetes-embedded-resource"
LIST_TYPE, MAP_KEYS, MAP_TYPE = "x-kubernetes-list-type", "x-kubernetes-list-map-keys", "x-kubernetes-map-type"
VALIDATIONS = "x-kubernetes-validations"

_JUNCTORS = ("allOf", "anyOf", "oneOf")
_LIMITS = (
    *("maxLength", "minLength", "maxItems", "minItems", "maxProperties", "minProperties"),
    *("maximum", "minimum", "exclusiveMaximum", "exclusiveMinimum", "multipleOf"),
)
_KNOWN = frozenset(
    {
        *(
            "type",
            "format",
            "title",
            "description",
            "default",
            "example",
            "externalDocs",
            "nullable",
            "enum",
            "pattern",
        ),
        *("properties", "additionalProperties", "items", "required", "not", "uniqueItems", *_JUNCTORS, *_LIMITS),
        *(INT_OR_STRING, PRESERVE, EMBEDDED, LIST_TYPE, MAP_KEYS, MAP_TYPE, VALIDATIONS),
    }
)
_FORBIDDEN = {
    "$ref": "references are not supported: write the schema out",
    "definitions": "not supported: write the schemas out",
    "dependencies": "not supported: use x-kubernetes-validations",
    "patternProperties": "not supported: use additionalProperties",
    "additionalItems": "not supported",
    "id": "not supported",
    "$schema": "not supported",
}


class Form(Enum):
    """The form that protobuf has for a value."""

    MESSAGE = "message"
    MAP = "map"
    LIST = "list"
    INT_OR_STRING = "int or string"
    JSON = "JSON"
    STRING = "string"
    INTEGER = "integer"
    NUMBER = "number"
    BOOLEAN = "boolean"


_SCALARS = {
    "string": Form.STRING,
    "integer": Form.INTEGER,
    "number": Form.NUMBER,
    "boolean": Form.BOOLEAN,
}


def parse(raw: bytes) -> Any:
    """Return the schema in a JSON text. A keyword that is `null` is absent, as in Kubernetes.

    Raises:
        ValueError: the text is not JSON.
        RecursionError: it is nested too deeply.
    """
    return _without_null_keywords(json.loads(raw or b"null"))


def _without_null_keywords(schema: Any) -> Any:
    if not isinstance(schema, dict):
        return schema
    made = {keyword: value for keyword, value in schema.items() if value is not None}
    for keyword, value in made.items():
        if keyword == "properties" and isinstance(value, dict):
            made[keyword] = {name: _without_null_keywords(inner) for name, inner in value.items()}
        elif keyword in _JUNCTORS and isinstance(value, list):
            made[keyword] = [_without_null_keywords(inner) for inner in value]
        elif keyword in ("items", "additionalProperties", "not"):
            made[keyword] = _without_null_keywords(value)
    return made


def form(schema: Schema) -> Form:
    """Return the form of the values of a schema. What protobuf has no type for is JSON."""
    if schema.get(INT_OR_STRING):
        return Form.INT_OR_STRING
    kind = schema.get("type")
    if kind in _SCALARS:
        return _SCALARS[kind]
    if kind == "array":
        # A list of lists has no type in protobuf.
        return Form.JSON if form(schema["items"]) in (Form.LIST, Form.MAP) else Form.LIST
    if schema.get(EMBEDDED) or kind != "object":
        return Form.JSON
    if schema.get("properties"):
        return Form.MESSAGE
    if isinstance(schema.get("additionalProperties"), Mapping):
        return Form.MAP
    return Form.JSON if schema.get(PRESERVE) or schema.get("additionalProperties") else Form.MESSAGE


def schema_of_entry(schema: Schema, name: str) -> Schema | None:
    """Return the schema of a property or of a map's value; None if the schema has none for the name."""
    found = (schema.get("properties") or {}).get(name, schema.get("additionalProperties"))
    return found if isinstance(found, Mapping) else None


def has_expressions(schema: Schema) -> bool:
    """Return whether a schema has rules in CEL anywhere."""
    if schema.get(VALIDATIONS):
        return True
    parts = [*(schema.get("properties") or {}).values(), schema.get("items"), schema.get("additionalProperties")]
    return any(has_expressions(part) for part in parts if isinstance(part, Mapping))


def violations(schema: Any, path: str) -> list[FieldViolation]:
    """Return the violations in the schema of a version's objects."""
    if not isinstance(schema, Mapping):
        return [FieldViolation(path, "required: a schema of type object")]
    if schema.get("type") != "object":
        return [FieldViolation(f"{path}.type", "must be 'object' at the root")]
    checker = _Checker()
    found = list(islice(checker.check(schema, path, 0), VIOLATIONS_MAX))
    if checker.fields > FIELDS_MAX:
        text = f"more than {FIELDS_MAX} fields: use {PRESERVE} for parts that the apiserver need not know"
        return [FieldViolation(path, text)]
    return found


def warnings(schema: Schema, path: str) -> list[str]:
    """Return a warning for each unknown keyword. It has no effect, as in Kubernetes."""
    checker = _Checker()
    return [*map(str, islice(checker.check(schema, path, 0), VIOLATIONS_MAX)), *checker.unknown]


class _Checker:
    """Walks over a schema. Stops at the limits, so that hostile schemas cost little."""

    def __init__(self) -> None:
        self.fields = 0
        self.unknown: list[str] = []

    def check(self, schema: Any, path: str, depth: int, *, in_junctor: bool = False) -> Iterator[FieldViolation]:
        if depth > DEPTH_MAX:
            yield FieldViolation(path, f"nested deeper than {DEPTH_MAX} levels")
            return
        if not isinstance(schema, Mapping):
            yield FieldViolation(path, "must be a schema")
            return
        for key in schema:
            if key in _FORBIDDEN:
                yield FieldViolation(f"{path}.{key}", _FORBIDDEN[key])
            elif key not in _KNOWN and len(self.unknown) < VIOLATIONS_MAX:
                close = difflib.get_close_matches(key[:100], _KNOWN, n=1)
                self.unknown.append(f"{path}.{key[:100]}: unknown" + (f"; did you mean {close[0]!r}?" if close else ""))
        yield from self._check_type(schema, path, in_junctor=in_junctor)
        yield from self._check_limits(schema, path)
        yield from self._check_parts(schema, path, depth, in_junctor=in_junctor)

    def _check_type(self, schema: Schema, path: str, *, in_junctor: bool) -> Iterator[FieldViolation]:
        kind = schema.get("type")
        if kind is None or kind == "":
            if not (in_junctor or schema.get(INT_OR_STRING) or schema.get(PRESERVE)):
                yield FieldViolation(f"{path}.type", f"required: one of {', '.join(TYPES)}")
        elif kind not in TYPES:
            yield FieldViolation(f"{path}.type", f"{str(kind)[:60]!r} is not one of {', '.join(TYPES)}")
        elif kind == "array" and "items" not in schema and not in_junctor:
            yield FieldViolation(f"{path}.items", "required for an array")
        if schema.get(LIST_TYPE) == "map" and not schema.get(MAP_KEYS):
            yield FieldViolation(f"{path}.{MAP_KEYS}", f"required for {LIST_TYPE}: map")

    def _check_limits(self, schema: Schema, path: str) -> Iterator[FieldViolation]:
        for name in _LIMITS:
            value = schema.get(name)
            is_flag = name.startswith("exclusive") and isinstance(value, bool)
            if value is not None and not is_flag and (isinstance(value, bool) or not isinstance(value, (int, float))):
                yield FieldViolation(f"{path}.{name}", "must be a number")
        pattern = schema.get("pattern")
        if pattern is not None and (not isinstance(pattern, str) or len(pattern) > PATTERN_CHARACTERS_MAX):
            yield FieldViolation(f"{path}.pattern", f"must be a string of at most {PATTERN_CHARACTERS_MAX} characters")
        required = schema.get("required")
        if required is not None and not _is_list_of_strings(required):
            yield FieldViolation(f"{path}.required", "must be a list of names")
        if "enum" in schema and not isinstance(schema["enum"], list):
            yield FieldViolation(f"{path}.enum", "must be a list of values")

    def _check_parts(self, schema: Schema, path: str, depth: int, *, in_junctor: bool) -> Iterator[FieldViolation]:
        properties = schema["properties"] if schema.get("properties") is not None else {}
        if not isinstance(properties, Mapping):
            yield FieldViolation(f"{path}.properties", "must be a mapping from names to schemas")
            properties = {}
        for name, inner in properties.items():
            self.fields += 1
            if self.fields > FIELDS_MAX:
                return
            if not (0 < len(name) <= NAME_CHARACTERS_MAX and name.isprintable()):
                text = f"{name[:60]!r} is not a name of 1 to {NAME_CHARACTERS_MAX} printable characters"
                yield FieldViolation(f"{path}.properties", text)
                continue
            yield from self.check(inner, f"{path}.properties[{name}]", depth + 1, in_junctor=in_junctor)
        additional = schema.get("additionalProperties")
        if isinstance(additional, Mapping):
            if properties:
                yield FieldViolation(f"{path}.additionalProperties", "excludes properties")
            yield from self.check(additional, f"{path}.additionalProperties", depth + 1, in_junctor=in_junctor)
        if "items" in schema:
            yield from self.check(schema["items"], f"{path}.items", depth + 1, in_junctor=in_junctor)
        if "not" in schema:
            yield from self.check(schema["not"], f"{path}.not", depth + 1, in_junctor=True)
        for junctor in _JUNCTORS:
            parts = schema.get(junctor, [])
            if not isinstance(parts, list):
                yield FieldViolation(f"{path}.{junctor}", "must be a list of schemas")
                continue
            for index, part in enumerate(parts):
                yield from self.check(part, f"{path}.{junctor}[{index}]", depth + 1, in_junctor=True)


def _is_list_of_strings(value: object) -> bool:
    return isinstance(value, list) and all(isinstance(each, str) for each in value)
