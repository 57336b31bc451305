"""OpenAPI v2, one document for the whole cluster, converted from v3.

Clients validate against it. So a schema that v2 cannot express is loosened until it accepts every valid object. One
schema that a client cannot parse would make it refuse the whole document.
"""

from __future__ import annotations

import asyncio
import hashlib
from dataclasses import dataclass

import orjson

from addons.kube_api.encoding.json_form import Document
from addons.kube_api.openapi import gnostic, schemas, v3
from addons.kube_api.rest.resources import Groups

PROTOBUF = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
_PRESERVES = "x-kubernetes-preserve-unknown-fields"
_ONLY_IN_V3 = ("allOf", "anyOf", "oneOf", "not", "nullable", "default")


@dataclass(frozen=True)
class Encoded:
    """The document in one encoding, and its ETag."""

    body: bytes
    etag: str


class DocumentCache:
    """Keeps the document until a definition changes. With hundreds of definitions it takes seconds to make."""

    def __init__(self) -> None:
        self._groups: Groups | None = None
        self._made: dict[bool, asyncio.Future[Encoded]] = {}

    async def get(self, groups: Groups, *, is_protobuf: bool) -> Encoded:
        """Return the document of all resources."""
        # One at a time, however often the definitions change.
        while pending := [each for each in self._made.values() if not each.done()]:
            await asyncio.wait(pending)
        if groups is not self._groups:
            self._groups = groups
            self._made = {}
        if is_protobuf not in self._made:
            self._made[is_protobuf] = asyncio.ensure_future(asyncio.to_thread(_encode, groups, is_protobuf=is_protobuf))
        return await asyncio.shield(self._made[is_protobuf])


def _encode(groups: Groups, *, is_protobuf: bool) -> Encoded:
    made = document(groups)
    body = gnostic.encode(made) if is_protobuf else orjson.dumps(made)
    return Encoded(body, f'"{hashlib.sha256(body).hexdigest()}"')


def document(groups: Groups) -> Document:
    """Return the document of all resources."""
    newer = v3.document(each for versions in groups.values() for found in versions.values() for each in found.values())
    return {
        "swagger": "2.0",
        "info": newer["info"],
        "paths": {
            path: {method: _operation(each) for method, each in item.items()} for path, item in newer["paths"].items()
        },
        "definitions": {name: _definition(each) for name, each in newer["components"]["schemas"].items()},
    }


def _operation(newer: Document) -> Document:
    parameters = [{"name": each["name"], "in": "query", "type": "string"} for each in newer.get("parameters", ())]
    consumes = list(newer["requestBody"]["content"]) if "requestBody" in newer else ["*/*"]
    return {schemas.KIND: newer[schemas.KIND], "consumes": consumes, "parameters": parameters, "responses": {}}


def _definition(newer: Document) -> Document:
    if schemas.KIND not in newer:
        # Quantity and IntOrString, for which clients accept numbers too.
        return {**_schema(newer), "type": "string"} if "oneOf" in newer else _schema(newer)
    return {"type": "object", schemas.KIND: newer[schemas.KIND]} if newer.get(_PRESERVES) else _schema(newer)


def _schema(newer: Document) -> Document:
    made = {name: value for name, value in newer.items() if name not in _ONLY_IN_V3 and value is not None}
    match newer:
        case {"allOf": [{"$ref": str(reference)}]}:
            return {**made, "$ref": reference.replace(schemas.PREFIX, "#/definitions/")}
    if newer.get("nullable") or newer.get(_PRESERVES):
        made.pop("items", None)
        made.pop("properties", None)
        if newer.get("nullable") or newer.get("type") in ("array", "object"):
            made.pop("type", None)
    fields = made.get("properties", {})
    values = made.get("additionalProperties")
    # Clients take a null for a missing field.
    required = [name for name in made.pop("required", ()) if not fields.get(name, {}).get("nullable")]
    if required and not (isinstance(values, dict) and values.get("nullable")):
        made["required"] = required
    if fields:
        made["properties"] = {name: _schema(each) for name, each in fields.items()}
    for name in ("items", "additionalProperties"):
        if isinstance(made.get(name), dict):
            made[name] = _schema(made[name])
    return made
