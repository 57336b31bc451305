"""Values of custom resources as their rules in CEL see them.

Properties have escaped names (`max__dash__size`), and a property that is `null` is absent. A `number` is a double even
if it is whole. Strings of the formats `date`, `date-time`, `duration` and `byte` are timestamps, durations and bytes.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from typing import Any

from google.protobuf.duration_pb2 import Duration
from google.protobuf.timestamp_pb2 import Timestamp

from steersman.rules.cel.field_names import identifier
from steersman.rules.crd_schema.schema import Form, Schema, form

_UNIT_S = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 604_800}
_PART = re.compile(r"(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h|d|w)")


def _time(text: str) -> Timestamp:
    made = Timestamp()
    made.FromDatetime(datetime.fromisoformat(text.upper()))
    return made


def _duration(text: str) -> Duration:
    digits = text.lstrip("+-")
    if digits != "0" and (not digits or len(digits) > 100 or _PART.sub("", digits)):
        raise ValueError(text)
    seconds = sum(float(count) * _UNIT_S[unit] for count, unit in _PART.findall(digits))
    made = Duration()
    made.FromTimedelta(timedelta(seconds=-seconds if text.startswith("-") else seconds))
    return made


_FORMATS: dict[str, Callable[[str], object]] = {
    "date": _time,
    "date-time": _time,
    "duration": _duration,
    "byte": base64.b64decode,
}


def converted(value: Any, schema: Schema) -> Any:
    """Return a value of a document as rules see it."""
    if isinstance(value, dict):
        properties, others = schema.get("properties") or {}, schema.get("additionalProperties")
        made = {}
        for name, each in value.items():
            if name not in properties:
                made[name] = converted(each, others) if isinstance(others, Mapping) else each
            elif each is not None:
                made[identifier(name) or name] = converted(each, properties[name])
        return made
    if isinstance(value, list):
        return [converted(each, schema.get("items") or {}) for each in value]
    if type(value) is int and schema.get("type") == "number":
        return float(value)
    if isinstance(value, str) and _is_converted(schema):
        try:
            return _FORMATS[schema["format"]](value)
        except (ValueError, OverflowError):
            # A rule that uses the value fails for its type.
            return value
    return value


def _is_converted(schema: Schema) -> bool:
    return schema.get("type") == "string" and str(schema.get("format")) in _FORMATS


def has_types_of_message(schema: Schema) -> bool:
    """Return whether rules see the types that the schema's message has, so that it can check them."""
    inner = schema.get("items") or schema.get("additionalProperties")
    if _is_converted(schema) or (form(schema) is Form.JSON and (inner or schema.get("properties"))):
        return False
    if isinstance(inner, Mapping):
        return form(inner) not in (Form.LIST, Form.MAP, Form.INT_OR_STRING) and has_types_of_message(inner)
    return all(map(has_types_of_message, (schema.get("properties") or {}).values()))
