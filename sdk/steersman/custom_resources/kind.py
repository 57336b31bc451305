"""The kinds of a CustomResourceDefinition, with messages that are made when they are first used."""

from __future__ import annotations

import hashlib
import importlib
import threading
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Any

from google.protobuf import descriptor_pool
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.message import Message
from google.protobuf.message_factory import GetMessageClass
from typing_extensions import override

from steersman import messages
from steersman._crd_descriptors import service_names, status_files
from steersman.kinds import Kind
from steersman.messages import exact_values
from steersman.rules.crd_schema import schema

if TYPE_CHECKING:
    from steersman.apiextensions.v1 import CustomResourceDefinition, CustomResourceDefinitionVersion

# The messages of different clusters, and of one kind over time, have the same names. Here they also have a package.
PACKAGE = "steersman.custom"
_SCALE = "steersman/autoscaling/v1/scale.proto"
_adding = threading.Lock()


@dataclass(frozen=True)
class CustomKind(Kind):
    """One version of a custom kind.

    Attributes:
        definition: the CustomResourceDefinition.
        index: index of the version in it.
        file: the encoded FileDescriptorProto of the version.
    """

    definition: CustomResourceDefinition = field(repr=False, compare=False)
    index: int = field(repr=False, compare=False)
    file: bytes = field(repr=False, compare=False)

    @property
    def version_spec(self) -> CustomResourceDefinitionVersion:
        """The version in the definition: schema, subresources and columns."""
        return self.definition.spec.versions[self.index]

    @cached_property
    def schema(self) -> Any:
        """The schema of the version as plain data."""
        return schema.parse(self.version_spec.schema.open_api_v3_schema.raw)

    @property
    @override
    def message_name(self) -> str:
        return f"{self.module}.{service_names.message(self.kind)}"

    @property
    @override
    def proto_name(self) -> str:
        return f"{self.service.rpartition('.')[0]}.{service_names.message(self.kind)}"

    @override
    def _message(self, name: str) -> type[Message]:
        pool = descriptor_pool.Default()
        full_name = self.message_name + name.removeprefix(self.kind)
        with _adding:
            try:
                descriptor = pool.FindMessageTypeByName(full_name)
            except KeyError:
                pool.AddSerializedFile(self._renamed())
                descriptor = pool.FindMessageTypeByName(full_name)
                messages.extend(descriptor.file)
        message: type[Message] = GetMessageClass(descriptor)
        return message

    def _renamed(self) -> bytes:
        """Return the file with hidden fields and the package of this process. Names in it are relative to that."""
        file = FileDescriptorProto.FromString(self.file)
        file.name, file.package = f"{self.module}.proto", self.module
        if _SCALE in file.dependency:
            # Adds the file to the pool; a client may not have needed it so far.
            importlib.import_module("steersman.autoscaling.v1.scale_pb2")
        exact_values.add_field(file.message_type[0])
        return file.SerializeToString()

    @cached_property
    @override
    def has_status(self) -> bool:
        return self.version_spec.subresources.HasField("status")


def kinds_of(definition: CustomResourceDefinition) -> list[CustomKind]:
    """Return the kind of each served version, the preferred one first. Empty if the definition is not established."""
    return [kind for kind in versions_of(definition) if kind.version_spec.served]


def readable_kind(definition: CustomResourceDefinition) -> CustomKind | None:
    """Return the served version in which all objects can be read; None without a served definition.

    That is the storage version, if it is served: a conversion webhook that fails makes the others unreadable.
    """
    served = kinds_of(definition)
    return next((kind for kind in served if kind.version_spec.storage), served[0] if served else None)


def versions_of(definition: CustomResourceDefinition) -> list[CustomKind]:
    """Return the kind of each version, also of those that are not served; otherwise as `kinds_of`."""
    if not any(each.type == "Established" and each.status == "True" for each in definition.status.conditions):
        return []
    files = status_files.files_of(definition)
    spec, names = definition.spec, definition.status.accepted_names
    found = []
    for index, version in enumerate(spec.versions):
        file = files.get(version.name)
        if file is None:
            continue
        found.append(
            CustomKind(
                group=spec.group,
                version=version.name,
                kind=names.kind,
                plural=names.plural,
                singular=names.singular,
                short_names=tuple(names.short_names),
                namespaced=spec.scope == "Namespaced",
                categories=tuple(names.categories),
                module=f"{PACKAGE}.s{hashlib.sha256(file).hexdigest()[:20]}",
                service=f"{service_names.package(spec.group, version.name)}.{service_names.service(names)}",
                definition=definition,
                index=index,
                file=file,
            )
        )
    return sorted(found, key=lambda kind: version_rank(kind.version))


def version_rank(version: str) -> tuple[int, ...] | tuple[int, str]:
    """Return the sort key of a version: v2, v1, v1beta2, v1alpha1, then others by name."""
    import re

    match = re.fullmatch(r"v(\d+)(?:(alpha|beta)(\d+))?", version)
    if match is None:
        return 3, version
    stability = {None: 0, "beta": 1, "alpha": 2}[match[2]]
    return stability, -int(match[1]), -int(match[3] or 0)
