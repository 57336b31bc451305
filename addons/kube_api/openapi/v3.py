"""OpenAPI v3, which has one document for each version of a group."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable

import steersman
from steersman.custom_resources.kind import CustomKind
from steersman.proxy.v1 import AggregatedAPI

from addons.kube_api.encoding.json_form import Document
from addons.kube_api.openapi import schemas
from addons.kube_api.rest.resources import Groups, Resource

_PATCHES = ("apply-patch+yaml", "json-patch+json", "merge-patch+json")


def index(groups: Groups, aggregated: Iterable[AggregatedAPI] = ()) -> Document:
    """Return the paths of all documents. Clients cache a document under its hash."""
    hashes = {f"apis/{api.group}/{api.version}": "" for api in aggregated if api.has_openapi}
    for group, versions in groups.items():
        for version, resources in versions.items():
            hashes[f"apis/{group}/{version}" if group else f"api/{version}"] = f"?hash={_digest(resources.values())}"
    return {"paths": {path: {"serverRelativeURL": f"/openapi/v3/{path}{query}"} for path, query in hashes.items()}}


def _digest(resources: Iterable[Resource]) -> str:
    custom = (each.kind for each in resources if isinstance(each.kind, CustomKind))
    sources = [(kind.definition.metadata.uid, kind.definition.metadata.generation) for kind in custom]
    return hashlib.sha256(repr((steersman.__version__, sources)).encode()).hexdigest()[:32]


def document(resources: Iterable[Resource]) -> Document:
    """Return the document of some resources."""
    found: Document = {}
    paths: Document = {}
    for resource in resources:
        if resource.kind.service:
            schemas.add(resource, found)
            paths |= _paths(resource)
    info = {"title": "Steersman", "version": steersman.__version__}
    return {"openapi": "3.0.0", "info": info, "paths": paths, "components": {"schemas": found}}


def _paths(resource: Resource) -> Document:
    kind = resource.kind
    root = f"/apis/{kind.api_version}" if kind.group else "/api/v1"
    collection = f"{root}{'/namespaces/{namespace}' if kind.namespaced else ''}/{kind.plural}"
    operation = {schemas.KIND: schemas.names_of(kind), "responses": {}}
    if not resource.is_stored:
        return {collection: {"post" if "create" in resource.verbs else "get": operation}}
    types = _PATCHES if resource.objects.is_custom else (*_PATCHES, "strategic-merge-patch+json")
    # kubectl leaves validation to a server that has `fieldValidation`.
    names = ("dryRun", "fieldManager", "fieldValidation")
    patch = {
        **operation,
        "requestBody": {"content": {f"application/{each}": {} for each in types}},
        "parameters": [{"name": name, "in": "query", "schema": {"type": "string"}} for name in names],
    }
    return {collection: {"get": operation}, f"{collection}/{{name}}": {"get": operation, "patch": patch}}
