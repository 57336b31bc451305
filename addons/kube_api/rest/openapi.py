"""OpenAPI v3 from the descriptors and their comments: for `kubectl explain`, and for the patches of `kubectl apply`."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator
from typing import cast

import orjson
import steersman
from google.protobuf.descriptor import Descriptor, FieldDescriptor
from steer.output import schema as documentation
from steersman.custom_resources.kind import CustomKind
from steersman.messages import codec
from steersman.meta.v1.object_meta_pb2 import ObjectMeta

from addons.kube_api.encoding import wire
from addons.kube_api.encoding.json_form import Document
from addons.kube_api.rest.resources import Groups, Resource

V2_PROTOBUF = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
# Clients fall back to version 2 for kinds that version 3 lacks, such as List. Without schemas they validate nothing.
EMPTY_V2 = wire.field(1, "2.0") + wire.field(2, wire.field(1, "Steersman")) + wire.field(8, b"") + wire.field(9, b"")

_STRING = {"type": "string"}
_VALUES: dict[str, Document] = {
    "google.protobuf.Timestamp": {"type": "string", "format": "date-time"},
    "google.protobuf.Duration": _STRING,
    "google.protobuf.StringValue": {"oneOf": [_STRING, {"type": "number"}]},
    "steersman.meta.v1.IntOrString": {"format": "int-or-string", "oneOf": [{"type": "integer"}, _STRING]},
    "steersman.meta.v1.RawExtension": {"type": "object"},
    "steersman.meta.v1.FieldsV1": {"type": "object"},
    **{name: {"type": "array", "items": _STRING} for name in codec.STRING_LISTS},
}
_SCALARS: dict[int, Document] = {
    FieldDescriptor.TYPE_STRING: _STRING,
    FieldDescriptor.TYPE_BYTES: {"type": "string", "format": "byte"},
    FieldDescriptor.TYPE_BOOL: {"type": "boolean"},
    FieldDescriptor.TYPE_INT32: {"type": "integer", "format": "int32"},
    FieldDescriptor.TYPE_INT64: {"type": "integer", "format": "int64"},
}
_PATCHES = ("apply-patch+yaml", "json-patch+json", "merge-patch+json")


def index(groups: Groups) -> Document:
    """Return the paths of all documents. Clients cache a document under its hash."""
    paths = {}
    for group, versions in groups.items():
        for version, resources in versions.items():
            path = f"apis/{group}/{version}" if group else f"api/{version}"
            paths[path] = {"serverRelativeURL": f"/openapi/v3/{path}?hash={_digest(resources.values())}"}
    return {"paths": paths}


def _digest(resources: Iterable[Resource]) -> str:
    custom = (each.kind for each in resources if isinstance(each.kind, CustomKind))
    sources = [(kind.definition.metadata.uid, kind.definition.metadata.generation) for kind in custom]
    return hashlib.sha256(repr((steersman.__version__, sources)).encode()).hexdigest()[:32]


def document(resources: Iterable[Resource]) -> Document:
    """Return the document of one version of a group."""
    schemas: Document = {}
    paths: Document = {}
    for resource in resources:
        kind = resource.kind
        if not kind.service:
            continue
        names = {"group": kind.group, "version": kind.version, "kind": kind.kind}
        root = _root(resource, schemas)
        root["properties"] = {**root.get("properties", {}), "apiVersion": _STRING, "kind": _STRING}
        root["x-kubernetes-group-version-kind"] = [names]
        paths |= _paths(resource, names)
    info = {"title": "Steersman", "version": steersman.__version__}
    return {"openapi": "3.0.0", "info": info, "paths": paths, "components": {"schemas": schemas}}


def _root(resource: Resource, schemas: Document) -> Document:
    kind = resource.kind
    if not isinstance(kind, CustomKind):
        descriptor = cast(Descriptor, resource.objects.message.DESCRIPTOR)
        _reference(descriptor, schemas)
        built_in: Document = schemas[_name_of(descriptor)]
        return built_in
    root: Document = orjson.loads(kind.version_spec.schema.open_api_v3_schema.raw)
    root.setdefault("properties", {})["metadata"] = _reference(ObjectMeta.DESCRIPTOR, schemas)
    schemas[".".join((*reversed(kind.group.split(".")), kind.version, kind.kind))] = root
    return root


def _paths(resource: Resource, names: Document) -> Document:
    kind = resource.kind
    root = f"/apis/{kind.api_version}" if kind.group else "/api/v1"
    collection = f"{root}{'/namespaces/{namespace}' if kind.namespaced else ''}/{kind.plural}"
    operation = {"x-kubernetes-group-version-kind": names, "responses": {}}
    if not resource.is_stored:
        return {collection: {"post" if "create" in resource.verbs else "get": operation}}
    types = _PATCHES if resource.objects.is_custom else (*_PATCHES, "strategic-merge-patch+json")
    patch = {
        **operation,
        "requestBody": {"content": {f"application/{each}": {} for each in types}},
        # kubectl leaves validation to a server that has this parameter.
        "parameters": [{"name": name, "in": "query", "schema": _STRING} for name in ("dryRun", "fieldValidation")],
    }
    return {collection: {"get": operation}, f"{collection}/{{name}}": {"get": operation, "patch": patch}}


def _name_of(message: Descriptor) -> str:
    """Return the name of a schema, in the style of Kubernetes, whose tools read group and version from it."""
    area = message.full_name.removeprefix("steersman.")
    return f"io.k8s.apimachinery.pkg.apis.{area}" if area.startswith("meta.") else f"io.k8s.api.{area}"


def _reference(message: Descriptor, schemas: Document) -> Document:
    """Add the schema of a message and of all messages in it; return a reference to it."""
    if message.full_name in _VALUES:
        return dict(_VALUES[message.full_name])
    name = _name_of(message)
    if name not in schemas:
        made = schemas[name] = {"type": "object", "description": documentation.documentation(message)}
        texts = {each.name: each.text for each in documentation.fields_of(message)}
        made["properties"] = {
            field.json_name: {**_property(field, schemas), "description": texts[field.json_name]}
            for field in _fields_of(message)
        }
    return {"allOf": [{"$ref": f"#/components/schemas/{name}"}]}


def _fields_of(message: Descriptor) -> Iterator[FieldDescriptor]:
    for field in message.fields:
        if field.message_type is not None and codec.is_inline(field):
            yield from _fields_of(field.message_type)
        else:
            yield field


def _value(field: FieldDescriptor, schemas: Document) -> Document:
    return _reference(field.message_type, schemas) if field.message_type else dict(_SCALARS.get(field.type, {}))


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
        "list-map-keys": list(rules.list_map_key),
    }
    return made | {f"x-kubernetes-{name}": value for name, value in extensions.items() if value}
