"""CustomResourceDefinitions: warns before their objects are deleted, and protects the values that are stored."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from google.protobuf.descriptor_pb2 import FileDescriptorProto
from steersman._crd_descriptors.proto_file import reused_numbers
from steersman._crd_descriptors.status_files import files_of
from steersman.custom_resources.kind import readable_kind
from steersman.errors import FieldViolation
from steersman.rules.crd_schema.schema import PRESERVE, Schema
from steersman.rules.validation.custom_resource_definition import FINALIZER, built_in_kind, schema_of
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CREATE, DELETE, UPDATE, AdmissionPlugin, WriteAttributes
from apiserver.apiserver_lease import unversioned_apiservers
from apiserver.registry.registry import Registry
from apiserver.watchcache.watcher import WatchSelector

if TYPE_CHECKING:
    from steersman.apiextensions.v1 import CustomResourceDefinition

_NAMED_MAX = 5
_LEASES = "steersman.coordination.v1.Leases"


class CustomResourceDefinitions(AdmissionPlugin):
    """Checks changes of definitions against the objects that exist."""

    resources = ("customresourcedefinitions.apiextensions.k8s.io",)
    operations = (CREATE, UPDATE, DELETE)

    def __init__(self, registries: Mapping[str, Registry]) -> None:
        self._registries = registries

    @override
    async def admit(self, write: WriteAttributes[CustomResourceDefinition]) -> None:
        if write.operation != DELETE and (older := unversioned_apiservers(self._registries[_LEASES])):
            _keep_readable(write, older[0])
        if write.old is None:
            return
        plural = write.old.spec.names.plural
        if write.operation == DELETE:
            if built_in_kind(write.old.spec) is not None:
                write.warnings.append(f"{plural} are built in, and stay without their definition")
            try:
                count = await self._count(write.old)
            except errors.ApiserverError as error:
                write.warnings.append(
                    f"all {plural} are deleted with their definition; they cannot be counted: {error}"
                )
            else:
                if count:
                    write.warnings.append(f"{count} {plural} are deleted with their definition")
            return
        retyped = _retyped(write.old, write.obj)
        count = await self._count(write.old) if retyped else 0
        if count:
            text = f"but {count} {plural} are stored: give the field another number"
            violations = [FieldViolation(path, f"has another type in {version}, {text}") for version, path in retyped]
            resource, name = write.kind.qualified_plural, write.obj.metadata.name
            raise errors.InvalidObject(resource, name, violations[:_NAMED_MAX])

    async def _count(self, definition: CustomResourceDefinition) -> int:
        """Return the number of objects of a definition's kind.

        Raises:
            ApiserverError: the objects cannot be read.
        """
        kind = readable_kind(definition)
        registry = self._registries.get(kind.service) if kind is not None else None
        if registry is None:
            return 0
        cached = await registry.read_all(WatchSelector(), since=None)
        return len(cached[0]) if cached is not None else len([stored async for stored in registry.scan("")])


def _keep_readable(write: WriteAttributes[CustomResourceDefinition], older: str) -> None:
    """Protect a definition's objects from an older apiserver, which drops the values of fields with new types."""
    if write.old is None:
        # It does not add the finalizer at the deletion either.
        if FINALIZER not in write.obj.metadata.finalizers:
            write.obj.metadata.finalizers.append(FINALIZER)
        return
    before = {version.name: schema_of(version) for version in write.old.spec.versions}
    stored = next(before[version.name] for version in write.old.spec.versions if version.storage)
    for version in write.obj.spec.versions:
        for path in _changed_types(before.get(version.name, stored), schema_of(version), version.name):
            raise errors.FailedPrecondition(
                f"{path} of {write.obj.metadata.name} cannot change its type while the apiserver {older} runs an "
                "earlier release, which would lose its values: upgrade all control planes first"
            )


def _changed_types(old: object, new: object, path: str) -> Iterator[str]:
    """Yield the paths at which two schemas, which are not validated yet, hold their values differently."""
    if not isinstance(old, Mapping) or not isinstance(new, Mapping):
        return
    if _shape(old) != _shape(new):
        yield path
    for name in ("items", "additionalProperties"):
        yield from _changed_types(old.get(name), new.get(name), path)
    if isinstance(fields := new.get("properties"), Mapping):
        for name, inner in (old.get("properties") or {}).items():
            yield from _changed_types(inner, fields.get(name), f"{path}.{name}")


def _shape(schema: Schema) -> tuple[object, ...]:
    parts = ("properties", "additionalProperties", PRESERVE)
    return schema.get("type"), schema.get("format") == "int32", *(bool(schema.get(name)) for name in parts)


def _retyped(old: CustomResourceDefinition, new: CustomResourceDefinition) -> list[tuple[str, str]]:
    """Return the fields whose type changes while a proto file keeps their number, each with its version."""
    files = files_of(old)
    return [
        (version, path)
        for version, file in files_of(new).items()
        if file != files.get(version, file)
        for path in reused_numbers(
            FileDescriptorProto.FromString(files[version]).message_type[0],
            FileDescriptorProto.FromString(file).message_type[0],
        )
    ]
