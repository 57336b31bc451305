"""Patch and Apply, the verbs that write parts of an object."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from google.protobuf.message import Message
from steersman.autoscaling.v1.scale_pb2 import Scale
from steersman.certificates.v1 import CertificateSigningRequest
from steersman.messages import codec
from steersman.meta.v1.requests_pb2 import IGNORE, STRICT, PatchRequest
from steersman.rules.defaults.pod import pod as fill_in

from apiserver import errors
from apiserver.apply import manifest
from apiserver.apply.schema import Document, Json
from apiserver.authn.user import User
from apiserver.authz.attributes import Attributes
from apiserver.patch import patches
from apiserver.registry.applier import UPDATE_KINDS, ApplyRequest
from apiserver.registry.registry import Registry
from apiserver.registry.updater import INTERNAL_UPDATE
from apiserver.registry.write_steps import WriteResult
from apiserver.rpc.certificates import with_decision
from apiserver.rpc.pipeline import RequestPipeline
from apiserver.rpc.pods.subresources import PARTS, CopyPart, with_part
from apiserver.rpc.scale import fields_of, scale_of, with_scale


class Patcher:
    """Serves the patches and applies of one kind."""

    def __init__(self, registry: Registry, pipeline: RequestPipeline) -> None:
        self._registry = registry
        self._pipeline = pipeline
        # The parts of an object that only a subresource changes.
        self._parts: Mapping[str, CopyPart] = PARTS if registry.resource == "pods" else {}

    async def apply(self, user: User, request: Any) -> WriteResult:
        """Apply the fields that are set in a message."""
        metadata = request.object.metadata
        if not metadata.name:
            raise errors.BadRequest("object.metadata.name", "required: Apply cannot generate a name")
        metadata.ClearField("managed_fields")
        try:
            fields = manifest.of_message(request.object)
        except (ValueError, RecursionError) as error:
            raise errors.BadRequest("object", f"a field has a value that JSON cannot hold: {error}") from error
        may_create = partial(self.authorize_create, user, metadata.namespace)
        return await self._registry.apply(
            ApplyRequest(user, metadata.namespace, metadata.name, fields, request.options, "", may_create, adopts=True)
        )

    async def patch(self, user: User, request: PatchRequest) -> WriteResult:
        """Apply a patch or a manifest."""
        self._check_subresource(request)
        if request.patch and request.manifest:
            raise errors.BadRequest("manifest", "must not be set together with patch")
        field = "manifest" if request.manifest else "patch"
        warnings: list[str] = []
        document = patches.parse(request.manifest or request.patch, warnings.append, field)
        validation = request.options.field_validation
        if warnings and validation == STRICT:
            raise errors.BadRequest(field, warnings[0])
        write = self._apply_manifest if request.manifest else self._apply_patch
        written = await write(user, request, document, warnings)
        if validation != IGNORE:
            written.warnings[:0] = warnings
        return written

    async def _apply_patch(self, user: User, request: PatchRequest, document: Json, warnings: list[str]) -> WriteResult:
        duplicates = list(warnings)
        scale = fields_of(self._registry) if request.subresource == "scale" else None
        part = self._parts.get(request.subresource)
        # They are most of a small object, and the stored ones are kept when a write has none.
        needs_managers = bool(request.subresource) or b"managedFields" in request.patch

        async def change(old: Any) -> Any:
            warnings[:] = duplicates
            if not needs_managers:
                old.metadata.ClearField("managed_fields")
            patched = await patches.apply_patch(
                scale_of(old, int(old.metadata.resource_version), scale) if scale is not None else old,
                document,
                request.type,
                kind=self._registry.kind,
                strict=request.options.field_validation == STRICT,
                warn=warnings.append,
                pause=partial(asyncio.sleep, 0),
            )
            old.metadata.resource_version = patched.metadata.resource_version
            if request.subresource == "approval":
                return with_decision(self._pipeline.authorizer, user, old, patched, self._registry.now())
            if part is not None:
                fill_in(patched.spec)
                return with_part(old, patched, part)
            return with_scale(old, patched, scale) if scale is not None else patched

        return await self._registry.modify(
            user,
            request.namespace,
            request.name,
            change,
            request.options,
            resource_version=patches.expected_version(document),
            update_kind=UPDATE_KINDS.get(request.subresource)
            or replace(INTERNAL_UPDATE, subresource=request.subresource),
        )

    async def _apply_manifest(
        self, user: User, request: PatchRequest, document: Json, warnings: list[str]
    ) -> WriteResult:
        if not isinstance(document, dict):
            raise errors.BadRequest("manifest", f"expected a mapping, got {codec.describe(document)}")
        scale = fields_of(self._registry) if request.subresource == "scale" else None
        message = Scale if scale is not None else self._registry.kind.message
        self._check_type(document, message)
        warn = None if request.options.field_validation == STRICT else warnings.append
        obj = patches.decode_result(message, document, request.name, warn)
        for name, requested in (("name", request.name), ("namespace", request.namespace)):
            given = getattr(obj.metadata, name)
            if given and requested and given != requested:
                raise errors.BadRequest("manifest", f"metadata.{name} is {given!r}, but the request has {requested!r}")
        if scale is not None:
            document = _replicas_of(document, scale.spec)
        may_create = partial(self.authorize_create, user, request.namespace)
        return await self._registry.apply(
            ApplyRequest(
                user, request.namespace, request.name, document, request.options, request.subresource, may_create
            )
        )

    def authorize_create(self, user: User, namespace: str) -> None:
        """Raise `Forbidden` unless the user may create objects of the kind."""
        kind = self._registry.kind
        self._pipeline.authorizer.authorize(user, Attributes("create", kind.plural, kind.group, namespace=namespace))

    def _check_type(self, document: Document, message: type[Message]) -> None:
        for name, expected in patches.type_of(message, self._registry.kind).items():
            if document.get(name) not in (None, expected):
                raise errors.BadRequest(
                    "manifest", f"{name}: expected {expected!r}, got {codec.describe(document[name])}"
                )

    def _check_subresource(self, request: PatchRequest) -> None:
        registry = self._registry
        supported = {"": True, "status": registry.kind.has_status, "scale": fields_of(registry) is not None}
        supported |= dict.fromkeys(self._parts, not request.manifest)
        supported["approval"] = registry.kind.message is CertificateSigningRequest and not request.manifest
        if not supported.get(request.subresource):
            names = ", ".join(each for each, is_supported in supported.items() if is_supported and each)
            what = " that can be applied" if request.manifest else ""
            text = (
                f"{registry.resource} have no subresource {request.subresource!r}{what}; supported: {names or 'none'}"
            )
            raise errors.BadRequest("subresource", text)


def _replicas_of(scale: Document, path: tuple[str, ...]) -> Document:
    """Return the manifest of a Scale as a manifest of the scaled object, which has its replicas at `path`."""
    value = manifest.value_at(("spec", "replicas"), scale)
    if value is None:
        raise errors.BadRequest("manifest", "spec.replicas: required")
    for name in reversed(path):
        value = {name: value}
    identity = {name: manifest.value_at(("metadata", name), scale) for name in ("uid", "resourceVersion")}
    return {**value, "metadata": identity}
