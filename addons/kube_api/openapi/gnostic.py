"""An OpenAPI v2 document in protobuf, the only form that Go clients read. It has the fields that they use."""

from __future__ import annotations

import re
from collections.abc import Iterator

import orjson

from addons.kube_api.encoding.json_form import Document
from addons.kube_api.encoding.wire import field

# The field numbers come from the package openapi.v2 of the project gnostic.
_METHODS = {"get": 2, "post": 4, "patch": 8}
_TEXTS = {"$ref": 1, "format": 2, "title": 3, "description": 4, "pattern": 13}
_NOT_IN_YAML = re.compile("[\x7f-\x9f\ufffe\uffff]")


def encode(document: Document) -> bytes:
    """Return a document in protobuf."""
    info = field(1, document["info"]["title"]) + field(2, document["info"]["version"])
    paths = b"".join(field(2, _named(path, _path_item(item))) for path, item in document["paths"].items())
    return (
        field(1, document["swagger"]) + field(2, info) + field(8, paths) + field(9, _schemas(document["definitions"]))
    )


def _named(name: str, value: bytes) -> bytes:
    return field(1, name) + field(2, value)


def _any(value: object) -> bytes:
    """Return a value as text that a YAML parser reads."""
    return field(2, _NOT_IN_YAML.sub(lambda found: f"\\u{ord(found[0]):04x}", orjson.dumps(value).decode()))


def _extensions(number: int, owner: Document) -> bytes:
    return b"".join(field(number, _named(name, _any(value))) for name, value in owner.items() if name.startswith("x-"))


def _path_item(item: Document) -> bytes:
    return b"".join(field(_METHODS[method], b"".join(_operation(each))) for method, each in item.items())


def _operation(operation: Document) -> Iterator[bytes]:
    for media_type in operation["consumes"]:
        yield field(7, media_type)
    for each in operation["parameters"]:
        in_query = field(2, each["in"]) + field(4, each["name"]) + field(6, each["type"])
        # Inside a ParametersItem, a Parameter and a NonBodyParameter.
        yield field(8, field(1, field(2, field(3, in_query))))
    yield _extensions(13, operation)


def _schemas(by_name: Document) -> bytes:
    return b"".join(field(1, _named(name, _schema(each))) for name, each in by_name.items())


def _schema(schema: Document) -> bytes:
    parts = [field(number, schema[name]) for name, number in _TEXTS.items() if name in schema]
    parts += [field(19, name) for name in schema.get("required", ())]
    parts += [field(20, _any(value)) for value in schema.get("enum", ())]
    if (values := schema.get("additionalProperties")) is not None:
        parts.append(field(21, field(2, values) if isinstance(values, bool) else field(1, _schema(values))))
    if schema.get("type"):
        parts.append(field(22, field(1, schema["type"])))
    if "items" in schema:
        parts.append(field(23, field(1, _schema(schema["items"]))))
    if schema.get("properties"):
        parts.append(field(25, _schemas(schema["properties"])))
    return b"".join((*parts, _extensions(31, schema)))
