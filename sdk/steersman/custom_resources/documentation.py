"""Descriptions of custom resources, from the schema of their definition."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from steersman import kinds
from steersman.custom_resources.kind import CustomKind
from steersman.messages import codec
from steersman.rules.validation.custom_resource_definition import schema_of


def texts_of(descriptor: Any) -> tuple[str, dict[str, str]]:
    """Return the description of a message and those of its fields by name; empty if it is not of a custom kind."""
    way: list[str] = []
    root = descriptor
    while root.containing_type is not None:
        name = root.full_name
        root = root.containing_type
        # Map entries are messages, too, but no field has them as its values.
        way += [each.json_name for each in root.fields if getattr(_message_of(each), "full_name", "") == name][:1]
    try:
        kind = kinds.by_message_name(root.full_name)
    except kinds.UnknownKindError:
        return "", {}
    schema: Any = schema_of(kind.version_spec) if isinstance(kind, CustomKind) else {}
    for name in reversed(way):
        schema = _values(schema)["properties"][name]
    properties = _values(schema).get("properties") or {}
    texts = {
        field.name: str(properties[field.json_name].get("description") or "")
        for field in descriptor.fields
        if field.json_name in properties
    }
    return str(schema.get("description") or ""), texts


def _message_of(field: Any) -> Any:
    """Return the message type of a field's values."""
    return codec.value_of_map(field).message_type if codec.is_map(field) else field.message_type


def _values(schema: Any) -> Any:
    """Return the schema of the objects in a list or map."""
    while "properties" not in schema:
        inner = schema.get("items") or schema.get("additionalProperties")
        if not isinstance(inner, Mapping):
            return schema
        schema = inner
    return schema
