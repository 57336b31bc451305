"""CustomResourceDefinitions: warns before their objects are deleted, and protects the values that are stored."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from google.protobuf.descriptor_pb2 import FileDescriptorProto
from steersman._crd_descriptors.proto_file import reused_numbers
from steersman._crd_descriptors.status_files import files_of
from steersman.custom_resources.kind import readable_kind
from steersman.errors import FieldViolation
from steersman.rules.validation.custom_resource_definition import built_in_kind
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import DELETE, UPDATE, AdmissionPlugin, WriteAttributes
from apiserver.registry.registry import Registry
from apiserver.watchcache.watcher import WatchSelector

if TYPE_CHECKING:
    from steersman.apiextensions.v1 import CustomResourceDefinition

_NAMED_MAX = 5


class CustomResourceDefinitions(AdmissionPlugin):
    """Checks changes of definitions against the objects that exist."""

    resources = ("customresourcedefinitions.apiextensions.k8s.io",)
    operations = (UPDATE, DELETE)

    def __init__(self, registries: Mapping[str, Registry]) -> None:
        self._registries = registries

    @override
    async def admit(self, write: WriteAttributes[CustomResourceDefinition]) -> None:
        assert write.old is not None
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
