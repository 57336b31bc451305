"""The reason why protobuf refused the arguments of a constructor, with the path of the field."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.message_factory import GetMessageClass

from steersman.messages.conversion import converter_of, fields_of

_INTEGERS = {
    FieldDescriptor.CPPTYPE_INT32: (-(2**31), 2**31 - 1),
    FieldDescriptor.CPPTYPE_INT64: (-(2**63), 2**63 - 1),
    FieldDescriptor.CPPTYPE_UINT32: (0, 2**32 - 1),
    FieldDescriptor.CPPTYPE_UINT64: (0, 2**64 - 1),
}


def problem_of(descriptor: Descriptor, values: Mapping[str, object]) -> str | None:
    """Return the first problem of a message's fields, such as "spec.paused: expected True or False, got 'x'"."""
    from steersman.messages.codec import unknown_field

    fields = fields_of(descriptor)
    for name, value in values.items():
        found = fields.get(name)
        if found is None:
            return f"{name}: {unknown_field(str(name), sorted({field.name for field in fields.values()}))}"
        problem = _problem_of_field(found.descriptor, value) if value is not None else None
        if problem is not None:
            return f"{name}{problem}"
    return None


def _problem_of_field(field: FieldDescriptor, value: object) -> str | None:
    entry = field.message_type
    if not field.is_repeated:
        return _problem_of_value(field, value)
    parts: Iterable[tuple[Any, Any]]
    if entry is not None and entry.GetOptions().map_entry:
        if not hasattr(value, "items"):
            return f": expected a dictionary, got {value!r}"
        field, parts = entry.fields_by_name["value"], value.items()
    elif isinstance(value, (str, bytes, dict)) or not isinstance(value, Iterable):
        return f": expected a list, got {value!r}"
    else:
        parts = enumerate(value)
    for place, part in parts:
        problem = _problem_of_value(field, part)
        if problem is not None:
            return f"[{place!r}]{problem}"
    return None


def _problem_of_value(field: FieldDescriptor, value: object) -> str | None:
    if field.message_type is None:
        expected = _expected(field, value)
        return f": expected {expected}, got {value!r}" if expected is not None else None
    if isinstance(value, dict):
        inner = problem_of(field.message_type, value)
        return f".{inner}" if inner is not None else None
    # Quantities, for instance, become dictionaries.
    converted = converter_of(field.message_type)(value)
    accepted = isinstance(converted, (dict, GetMessageClass(field.message_type)))
    if accepted or field.message_type.file.package == "google.protobuf":
        return None
    return f": expected a {field.message_type.name} or a dictionary, got {value!r}"


def _expected(field: FieldDescriptor, value: object) -> str | None:
    """Return the expected type of a scalar if the value has another."""
    if field.type == FieldDescriptor.TYPE_BYTES:
        return None if isinstance(value, bytes) else "bytes"
    if field.cpp_type == FieldDescriptor.CPPTYPE_STRING:
        return None if isinstance(value, str) else "a string"
    if field.cpp_type == FieldDescriptor.CPPTYPE_BOOL:
        return None if isinstance(value, (bool, int)) else "True or False"
    if field.cpp_type in _INTEGERS:
        low, high = _INTEGERS[field.cpp_type]
        return None if isinstance(value, int) and low <= value <= high else f"an integer from {low} to {high}"
    return None if isinstance(value, (int, float)) else "a number"
