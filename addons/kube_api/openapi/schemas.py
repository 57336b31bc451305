"""The schemas of OpenAPI v3, under Kubernetes' names, which tools rely on.

constraints.json has the required fields, enums, defaults and atomic structs, as kube-apiserver publishes them.
`tests/parity/test_documents.py` checks it, and rewrites it with STEER_REWRITE=1.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from importlib.resources import files
from typing import Any, cast

import orjson
from google.protobuf.descriptor import Descriptor, FieldDescriptor
from steer.output import schema as documentation
from steersman.custom_resources.kind import CustomKind
from steersman.kinds import Kind
from steersman.messages import codec
from steersman.meta.v1 import annotations_pb2
from steersman.meta.v1.list_meta_pb2 import ListMeta
from steersman.meta.v1.object_meta_pb2 import ObjectMeta

from addons.kube_api.encoding.json_form import Document
from addons.kube_api.rest.resources import Resource

PREFIX = "#/components/schemas/"
KIND = "x-kubernetes-group-version-kind"
_STRING = {"type": "string"}
_TYPE_FIELDS = {
    "apiVersion": {**_STRING, "description": "APIVersion defines the group and version of the object's kind."},
    "kind": {**_STRING, "description": "The kind of the object."},
}
_KEYWORDS: dict[str, tuple[type, ...]] = {
    **dict.fromkeys(("description", "title", "format", "pattern", "type"), (str,)),
    **dict.fromkeys(("enum", "required"), (list,)),
    **dict.fromkeys(("items", "properties", "externalDocs"), (dict,)),
    "additionalProperties": (bool, dict),
}
_MACHINERY = "io.k8s.apimachinery.pkg"
_PACKAGES = {
    "meta": f"{_MACHINERY}.apis",
    "apiextensions": "io.k8s.apiextensions-apiserver.pkg.apis",
    "apiregistration": "io.k8s.kube-aggregator.pkg.apis",
}
# Messages that are single values in JSON.
_VALUES: dict[str, tuple[str, Document]] = {
    "google.protobuf.Timestamp": ("apis.meta.v1.Time", {**_STRING, "format": "date-time"}),
    "google.protobuf.Duration": ("apis.meta.v1.Duration", _STRING),
    "google.protobuf.StringValue": ("api.resource.Quantity", {"oneOf": [_STRING, {"type": "number"}]}),
    "steersman.meta.v1.IntOrString": (
        "util.intstr.IntOrString",
        {"format": "int-or-string", "oneOf": [{"type": "integer"}, _STRING]},
    ),
    "steersman.meta.v1.RawExtension": ("runtime.RawExtension", {"type": "object"}),
    "steersman.meta.v1.FieldsV1": ("apis.meta.v1.FieldsV1", {"type": "object"}),
}
_SCALARS: dict[int, Document] = {
    FieldDescriptor.TYPE_STRING: _STRING,
    FieldDescriptor.TYPE_BYTES: {"type": "string", "format": "byte"},
    FieldDescriptor.TYPE_BOOL: {"type": "boolean"},
    FieldDescriptor.TYPE_INT32: {"type": "integer", "format": "int32"},
    FieldDescriptor.TYPE_INT64: {"type": "integer", "format": "int64"},
}


def names_of(kind: Kind, suffix: str = "") -> Document:
    """Return group, version and kind."""
    return {"group": kind.group, "version": kind.version, "kind": kind.kind + suffix}


def add(resource: Resource, schemas: Document) -> None:
    """Add the schemas of a resource, of its list, and of all messages in them."""
    kind = resource.kind
    if isinstance(kind, CustomKind):
        name = ".".join((*reversed(kind.group.split(".")), kind.version, kind.kind))
        schemas[name] = orjson.loads(kind.version_spec.schema.open_api_v3_schema.raw)
        _normalise(schemas[name], schemas)
    else:
        name = _add_message(cast(Descriptor, resource.objects.message.DESCRIPTOR), schemas)
    _add_object_fields(schemas[name], schemas)
    schemas[name][KIND] = [names_of(kind)]
    if "list" in resource.verbs:
        metadata = _reference(_add_message(ListMeta.DESCRIPTOR, schemas))
        fields = {**_TYPE_FIELDS, "metadata": metadata, "items": {"type": "array", "items": _reference(name)}}
        listed = {"type": "object", "required": ["items"], "properties": fields, KIND: [names_of(kind, "List")]}
        schemas.setdefault(f"{name}List", listed)


def _add_object_fields(schema: Document, schemas: Document) -> None:
    metadata = {
        **_reference(_add_message(ObjectMeta.DESCRIPTOR, schemas)),
        "description": "Standard object's metadata.",
    }
    schema["properties"] = {**(schema.get("properties") or {}), **_TYPE_FIELDS, "metadata": metadata}


def _normalise(schema: Document, schemas: Document) -> None:
    """Drop keywords of the wrong type, which would spoil a whole document, and complete embedded objects."""
    for name, expected in _KEYWORDS.items():
        if not isinstance(schema.get(name), expected):
            schema.pop(name, None)
    for inner in (*(schema.get("properties") or {}).values(), schema.get("items"), schema.get("additionalProperties")):
        if isinstance(inner, dict):
            _normalise(inner, schemas)
    if schema.get("x-kubernetes-embedded-resource"):
        _add_object_fields(schema, schemas)


@cache
def _constraints() -> Document:
    loaded: Document = orjson.loads(files(__package__).joinpath("constraints.json").read_bytes())
    return loaded


def _reference(name: str) -> Document:
    return {"allOf": [{"$ref": PREFIX + name}]}


def _add_message(message: Descriptor, schemas: Document) -> str:
    """Add the schema of a message and of all messages in it; return its name."""
    if message.full_name in _VALUES:
        short, schema = _VALUES[message.full_name]
        schemas[f"{_MACHINERY}.{short}"] = schema
        return f"{_MACHINERY}.{short}"
    short = message.full_name.removeprefix("steersman.")
    name = f"{_PACKAGES.get(short.partition('.')[0], 'io.k8s.api')}.{short}"
    if name not in schemas:
        known = _constraints()
        made = schemas[name] = {
            "type": "object",
            "description": documentation.documentation(message),
            **known.get(name, {}),
        }
        if message.GetOptions().Extensions[cast(Any, annotations_pb2.message)].whole:
            made["x-kubernetes-map-type"] = "atomic"
        texts = {each.name: each.text for each in documentation.fields_of(message)}
        fields = {field.json_name: _property(field, schemas) for field in _fields_of(message)}
        made["properties"] = {
            key: {**each, "description": texts[key], **known.get(f"{name}.{key}", {})} for key, each in fields.items()
        }
    return name


def _fields_of(message: Descriptor) -> Iterator[FieldDescriptor]:
    for field in message.fields:
        if field.message_type is not None and codec.is_inline(field):
            yield from _fields_of(field.message_type)
        else:
            yield field


def _value(field: FieldDescriptor, schemas: Document) -> Document:
    if field.message_type is None:
        return dict(_SCALARS.get(field.type, {}))
    if field.message_type.full_name in codec.STRING_LISTS:
        return {"type": "array", "items": _STRING}
    return _reference(_add_message(field.message_type, schemas))


def _property(field: FieldDescriptor, schemas: Document) -> Document:
    if codec.is_map(field):
        made = {"type": "object", "additionalProperties": _value(codec.value_of_map(field), schemas)}
    else:
        made = {"type": "array", "items": _value(field, schemas)} if field.is_repeated else _value(field, schemas)
    rules = codec.semantics(field)
    strategies = {
        "merge": rules.merge_key or rules.merge_list,
        "retainKeys": rules.retain_keys,
        "replace": rules.replace,
    }
    is_list = field.is_repeated and not codec.is_map(field)
    extensions = {
        "patch-strategy": ",".join(name for name, applies in strategies.items() if applies),
        "patch-merge-key": rules.merge_key,
        "list-type": is_list and ("map" if rules.list_map_key else "set" if rules.list_set else "atomic"),
        "map-type": not is_list and ("atomic" if rules.atomic else rules.granular and "granular"),
        "list-map-keys": list(rules.list_map_key),
    }
    return made | {f"x-kubernetes-{name}": value for name, value in extensions.items() if value}
