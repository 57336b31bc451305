"""Validation of custom resources by their schema, as plain data."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping
from functools import lru_cache
from itertools import islice
from typing import Any

import jsonschema_rs

from steersman.errors import FieldViolation
from steersman.messages import codec
from steersman.meta.v1.object_meta_pb2 import ObjectMeta
from steersman.rules.crd_schema.patterns import scope_flags
from steersman.rules.crd_schema.schema import EMBEDDED, INT_OR_STRING, LIST_TYPE, MAP_KEYS, PRESERVE, Schema
from steersman.rules.patterns import compile_pattern

# Lists of errors take time and memory for each value and each schema that applies to it.
ERROR_CHECKS_MAX = 20_000
TEXT_CHARACTERS_MAX = 300
# Memory of a compiled pattern. Its engine takes linear time, and has no look-around or back-references.
PATTERN_BYTES_MAX = 1_000_000
_PATTERN_OPTIONS = jsonschema_rs.RegexOptions(size_limit=PATTERN_BYTES_MAX)
# The engine lacks parts of Go's syntax, such as `\pL` and `[[:alpha:]]`. Such a pattern is a format that RE2 checks.
_GO_PATTERN = "pattern:"
_PARTS = ("items", "additionalProperties", "not")
_SEVERAL = ("allOf", "anyOf", "oneOf")
_SAME = frozenset(
    {
        *("type", "enum", "pattern", "required", "multipleOf", "maxLength", "minLength", "maxItems", "minItems"),
        *("maxProperties", "minProperties", "maximum", "minimum", "exclusiveMaximum", "exclusiveMinimum"),
    }
)
_FORMATS = frozenset({"date", "date-time", "email", "hostname", "ipv4", "ipv6", "uri", "uuid"})


class SchemaValidator:
    """Validates objects by one schema."""

    def __init__(self, schema: Schema) -> None:
        """Compile a schema.

        Raises:
            ValueError: the schema is invalid; the message is for people.
        """
        self._schema = schema
        self._values_max = ERROR_CHECKS_MAX // _schemas_per_value(schema)
        self._validator = self._compile(json_schema(schema))

    @staticmethod
    def _compile(schema: dict[str, Any]) -> jsonschema_rs.Draft4Validator:
        try:
            return jsonschema_rs.Draft4Validator(
                schema,
                validate_formats=True,
                formats={name: _matcher(name) for name in set(_go_patterns(schema))},
                pattern_options=_PATTERN_OPTIONS,
            )
        except ValueError as error:
            raise ValueError(str(error).partition("\n")[0][:TEXT_CHARACTERS_MAX]) from None

    def is_valid(self, data: Any) -> bool:
        """Return whether a value matches."""
        return bool(self._validator.is_valid(data))

    def violations(self, data: Any) -> list[FieldViolation]:
        """Return the violations in a value; of a large one only the first."""
        if self.is_valid(data):
            return []
        if not _has_more_values(data, self._values_max):
            return [_violation(error) for error in self._validator.iter_errors(data)]
        # The error of an alternative contains those of all values below it.
        first = self._compile(json_schema(self._schema, is_reduced=True))
        try:
            first.validate(data)
        except jsonschema_rs.ValidationError as error:
            return [_violation(error)]
        return [FieldViolation("", "does not match anyOf or oneOf of its schema")]


def _schemas_per_value(schema: Schema) -> int:
    """Return how many schemas apply to the same value at most."""
    below = [*(schema.get("properties") or {}).values(), *(schema.get(name) for name in _PARTS)]
    several = [part for name in _SEVERAL for part in schema.get(name) or ()]
    deepest = max((_schemas_per_value(part) for part in below if isinstance(part, Mapping)), default=0)
    return max(deepest, 1) + sum(map(_schemas_per_value, several))


def _has_lists(schema: Schema) -> bool:
    """Return whether values can contain any number of others."""
    if schema.get(PRESERVE) or any(isinstance(schema.get(name), Mapping) for name in _PARTS[:2]):
        return True
    return any(map(_has_lists, (schema.get("properties") or {}).values()))


def _has_more_values(data: object, limit: int) -> bool:
    """Return whether plain data contains more values than a limit."""
    waiting, count = [data], 1
    while waiting and count <= limit:
        found = waiting.pop()
        inner = found.values() if isinstance(found, dict) else found if isinstance(found, list) else ()
        count += len(inner)
        waiting += islice(inner, limit)
    return count > limit


def _violation(error: Any) -> FieldViolation:
    path = tuple(error.instance_path)
    if list(error.schema_path)[-1:] == ["required"]:
        return FieldViolation(codec.show_path((*path, error.kind.property)), "required")
    text = str(error.message).replace(f'is not a "{_GO_PATTERN}', 'does not match "')
    return FieldViolation(codec.show_path(path), text if len(text) <= TEXT_CHARACTERS_MAX else text[:297] + "...")


def json_schema(schema: Schema, *, is_reduced: bool = False) -> dict[str, Any]:
    """Return a schema as JSON Schema has it, without Kubernetes' extensions.

    Args:
        schema: the schema.
        is_reduced: leave out the alternatives for values that can be large.
    """
    made: dict[str, Any] = {name: value for name, value in schema.items() if name in _SAME and value not in ("", [])}
    # JSON Schema forbids repetitions and flags without a limit, which mean nothing to Kubernetes.
    for name in made.keys() & {"enum", "required"}:
        made[name] = list({json.dumps(each, sort_keys=True): each for each in made[name]}.values())
    for limit, flag in (("minimum", "exclusiveMinimum"), ("maximum", "exclusiveMaximum")):
        if limit not in made:
            made.pop(flag, None)
    if made.get("type") == "integer" or schema.get(INT_OR_STRING):
        end = 2**31 if schema.get("format") == "int32" else 2**63
        made["minimum"] = max(made.get("minimum", -end), -end)
        made["maximum"] = min(made.get("maximum", end), end - 1)
    if "pattern" in made:
        pattern = made.pop("pattern")
        if _is_known_to_engine(scope_flags(pattern)):
            made["pattern"] = scope_flags(pattern)
        else:
            made["allOf"] = [{"format": _GO_PATTERN + pattern}]
    if schema.get("format") in _FORMATS:
        made["format"] = schema["format"]
    if schema.get("nullable") and "type" in made:
        made["type"] = [made["type"], "null"]
    if schema.get(INT_OR_STRING) and "type" not in made:
        made["type"] = ["integer", "string", *(["null"] if schema.get("nullable") else [])]
    if "properties" in schema:
        made["properties"] = {
            name: json_schema(inner, is_reduced=is_reduced) for name, inner in schema["properties"].items()
        }
    for name in _PARTS:
        if isinstance(schema.get(name), Mapping):
            # Less in "not" would forbid more.
            made[name] = json_schema(schema[name], is_reduced=is_reduced and name != "not")
    for name in _SEVERAL if not (is_reduced and _has_lists(schema)) else ("allOf",):
        if schema.get(name):
            made[name] = [*made.get(name, ()), *(json_schema(inner, is_reduced=is_reduced) for inner in schema[name])]
    return made


@lru_cache(maxsize=1024)
def _is_known_to_engine(pattern: str) -> bool:
    try:
        jsonschema_rs.Draft4Validator({"pattern": pattern}, pattern_options=_PATTERN_OPTIONS)
    except ValueError:
        return False
    return True


def _go_patterns(schema: Any) -> Iterator[str]:
    """Yield the formats in a JSON Schema that stand for patterns."""
    if isinstance(schema, dict):
        found = schema.get("format")
        if isinstance(found, str) and found.startswith(_GO_PATTERN):
            yield found
    if isinstance(schema, (dict, list)):
        for inner in schema.values() if isinstance(schema, dict) else schema:
            yield from _go_patterns(inner)


def _matcher(name: str) -> Callable[[str], bool]:
    pattern = name.removeprefix(_GO_PATTERN)
    try:
        compiled = compile_pattern(pattern)
    except ValueError as error:
        raise ValueError(f"{pattern[:100]!r} is not a regex: {error}") from None
    return lambda text: compiled.search(text) is not None


def schema_problems(schema: Schema, path: str) -> Iterator[FieldViolation]:
    """Yield the violations that only a compiler finds: patterns, limits, and defaults that do not match.

    Args:
        schema: a schema without structural violations.
        path: path of the schema in the definition.
    """
    try:
        SchemaValidator(schema)
    except ValueError as error:
        yield FieldViolation(path, str(error))
        return
    yield from _defaults(schema, path)


def _defaults(schema: Schema, path: str) -> Iterator[FieldViolation]:
    if schema.get("default") is not None and not SchemaValidator(schema).is_valid(schema["default"]):
        yield FieldViolation(f"{path}.default", f"does not match its schema: {codec.describe(schema['default'])}")
    for name, inner in (schema.get("properties") or {}).items():
        yield from _defaults(inner, f"{path}.properties[{name}]")
    for name in _PARTS[:2]:
        if isinstance(schema.get(name), Mapping):
            yield from _defaults(schema[name], f"{path}.{name}")


def needs_inspection(schema: Schema) -> bool:
    """Return whether a schema has rules that JSON Schema lacks; see `inspect`."""
    if schema.get(LIST_TYPE) in ("set", "map") or schema.get(EMBEDDED):
        return True
    parts = [*(schema.get("properties") or {}).values(), schema.get("items"), schema.get("additionalProperties")]
    return any(needs_inspection(part) for part in parts if isinstance(part, Mapping))


def inspect(schema: Schema, data: Any, path: codec.Path = ()) -> Iterator[FieldViolation]:
    """Yield duplicates in lists of the types "set" and "map", and errors in the metadata of embedded objects."""
    if isinstance(data, dict):
        if schema.get(EMBEDDED):
            yield from _embedded(data, path)
        properties, additional = schema.get("properties") or {}, schema.get("additionalProperties")
        for name, value in data.items():
            inner = properties.get(name, additional)
            if isinstance(inner, Mapping):
                yield from inspect(inner, value, (*path, name))
    elif isinstance(data, list):
        yield from _duplicates(schema, data, path)
        if isinstance(schema.get("items"), Mapping):
            for index, item in enumerate(data):
                yield from inspect(schema["items"], item, (*path, index))


def _embedded(data: dict[str, Any], path: codec.Path) -> Iterator[FieldViolation]:
    for name in ("apiVersion", "kind"):
        if not isinstance(data.get(name), str) or not data[name]:
            yield FieldViolation(codec.show_path((*path, name)), "required")
    try:
        codec.decode(ObjectMeta, data.get("metadata", {}))
    except codec.DecodeError as error:
        for problem in error.problems:
            yield FieldViolation(codec.show_path((*path, "metadata", *problem.path)), problem.text)


def _duplicates(schema: Schema, data: list[Any], path: codec.Path) -> Iterator[FieldViolation]:
    kind, keys = schema.get(LIST_TYPE), schema.get(MAP_KEYS, [])
    if kind not in ("set", "map"):
        return
    seen: set[str] = set()
    for index, item in enumerate(data):
        identity = [item.get(key) for key in keys] if kind == "map" and isinstance(item, dict) else item
        text = json.dumps(identity, sort_keys=True)
        if text in seen:
            yield FieldViolation(codec.show_path((*path, index)), f"duplicate: {text[:TEXT_CHARACTERS_MAX]}")
        seen.add(text)
