"""An API from one proto file: reads a kind's messages and its service, and makes the CustomResourceDefinition.

    service Backups {
      option (steersman.meta.v1.resource) = {group: "example.com" version: "v1" kind: "Backup" plural: "backups"};
    }
    message Backup {
      steersman.meta.v1.ObjectMeta metadata = 1;
      BackupSpec spec = 2;
    }

The service needs no methods: every kind has the same. The cluster keeps the numbers of the fields, so generated code of
the file works with it.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any, cast

from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto, FileDescriptorProto, FileDescriptorSet

from steersman import kinds
from steersman._base import file_tree
from steersman._crd_descriptors import service_names
from steersman.apiextensions.v1.custom_resource_definition_pb2 import CustomResourceDefinition
from steersman.custom_resources.kind import CustomKind, kinds_of
from steersman.messages import codec
from steersman.meta.v1 import annotations_pb2
from steersman.rules.crd_schema.schema import DEPTH_MAX
from steersman.rules.validation import custom_resource_definition as rules

_F = FieldDescriptorProto
_SCALARS: dict[int, dict[str, Any]] = {
    _F.TYPE_STRING: {"type": "string"},
    _F.TYPE_INT32: {"type": "integer", "format": "int32"},
    _F.TYPE_INT64: {"type": "integer"},
    _F.TYPE_DOUBLE: {"type": "number"},
    _F.TYPE_BOOL: {"type": "boolean"},
}
_FOREIGN = {
    ".steersman.meta.v1.IntOrString": {"x-kubernetes-int-or-string": True},
    ".steersman.meta.v1.RawExtension": {"x-kubernetes-preserve-unknown-fields": True},
}


class ProtoError(ValueError):
    """A proto file does not describe a kind. The message names the element."""


def kind(path: Path) -> CustomKind:
    """Return the kind that a proto file describes, for programs that know it before they are connected.

    Raises:
        ProtoError: the file is invalid.
    """
    made = definition(path.read_text(encoding="utf-8"), path.name)
    rules.default(made)
    violations = rules.validate(made)
    if violations:
        raise ProtoError(f"{path.name}: {violations[0]}")
    rules.complete_status(made)
    [found] = kinds_of(made)
    kinds.add(found)
    return found


def definition(source: str, name: str) -> CustomResourceDefinition:
    """Return the definition of the kind that a proto file describes.

    Args:
        source: the text of the file.
        name: its name, for errors.

    Raises:
        ProtoError: the file is invalid, or the compiler is not installed.
    """
    file = _compile(source, name)
    extension: Any = annotations_pb2.resource
    services = [each for each in file.service if each.options.HasExtension(extension)]
    if len(services) != 1:
        raise ProtoError(f"{name}: needs one service with the option (steersman.meta.v1.resource), has {len(services)}")
    resource = services[0].options.Extensions[extension]
    package = service_names.package(resource.group, resource.version)
    if file.package != package:
        raise ProtoError(f"{name}: the package must be {package}, as group and version say, and is {file.package}")
    reader = _Reader(file, name)
    root, schema = reader.message(f".{file.package}.{resource.kind}", 0)
    status = any(field.name == "status" for field in root.field)
    numbers = FileDescriptorProto(name=name, message_type=[root])
    made = {
        "metadata": {"name": f"{resource.plural}.{resource.group}"},
        "spec": {
            "group": resource.group,
            "scope": rules.NAMESPACED if resource.namespaced else rules.CLUSTER,
            "names": {
                "plural": resource.plural,
                "singular": resource.singular,
                "kind": resource.kind,
                "shortNames": list(resource.short_names),
                "categories": list(resource.categories),
            },
            "versions": [
                {
                    "name": resource.version,
                    "served": True,
                    "storage": True,
                    "schema": {"openAPIV3Schema": schema},
                    "subresources": {"status": {}} if status else {},
                }
            ],
        },
    }
    decoded = codec.decode(CustomResourceDefinition, made)
    decoded.spec.versions[0].schema.field_numbers = numbers.SerializeToString(deterministic=True)
    expected = service_names.service(decoded.spec.names)
    if services[0].name != expected:
        raise ProtoError(f"{name}: the service must be called {expected}, as kind and plural say")
    return decoded


def _compile(source: str, name: str) -> FileDescriptorProto:
    try:
        from grpc_tools import protoc
    except ImportError:
        raise ProtoError(f"{name}: proto files need the Python package grpcio-tools") from None
    api = Path(__file__).parent.parent / "_descriptors.binpb"
    with file_tree.temporary_directory() as folder:
        # The compiler writes its errors to standard error, with this name.
        file = Path(name).name
        (Path(folder) / file).write_text(source, encoding="utf-8")
        output = Path(folder) / "kind.binpb"
        arguments = ["protoc", f"--descriptor_set_in={api}", f"-I{folder}", "--include_source_info"]
        if protoc.main([*arguments, f"--descriptor_set_out={output}", file]) != 0:
            raise ProtoError(f"{name}: the protobuf compiler refuses the file (its reasons are above)")
        return FileDescriptorSet.FromString(output.read_bytes()).file[0]


class _Reader:
    """Converts the messages of a file to a schema, and to nested messages with the numbers of their fields."""

    def __init__(self, file: FileDescriptorProto, name: str) -> None:
        self._name = name
        self._messages = {f".{file.package}.{message.name}": message for message in file.message_type}
        self._comments = {
            tuple(at.path): " ".join(at.leading_comments.split()) for at in file.source_code_info.location
        }
        self._index = {f".{file.package}.{message.name}": index for index, message in enumerate(file.message_type)}

    def message(self, full_name: str, depth: int) -> tuple[DescriptorProto, dict[str, Any]]:
        """Return a message whose parts are nested in it, and its schema."""
        source = self._messages.get(full_name)
        if source is None:
            raise ProtoError(f"{self._name}: there is no message {full_name[1:]} in the file")
        if depth > DEPTH_MAX:
            raise ProtoError(f"{self._name}: {source.name} contains itself, which a kind cannot")
        made = DescriptorProto(name=source.name)
        properties: dict[str, Any] = {}
        place = (4, self._index[full_name])
        for index, field in enumerate(source.field):
            if depth == 0 and field.name == "metadata":
                continue
            copy = made.field.add()
            copy.CopyFrom(field)
            copy.ClearField("oneof_index")
            schema = self._field(source, made, copy, depth)
            text = self._comments.get((*place, 2, index), "")
            properties[field.json_name] = {**schema, **({"description": text} if text else {})}
        text = self._comments.get(place, "")
        return made, {"type": "object", "properties": properties, **({"description": text} if text else {})}

    def _field(self, source: Any, made: DescriptorProto, field: FieldDescriptorProto, depth: int) -> dict[str, Any]:
        """Return the schema of a field, and add the message of its values to `made`."""
        entry = next(
            (each for each in source.nested_type if field.type_name.endswith(f".{source.name}.{each.name}")), None
        )
        if entry is not None and entry.options.map_entry:
            copied = made.nested_type.add()
            copied.CopyFrom(entry)
            field.type_name = entry.name
            return {"type": "object", "additionalProperties": self._value(made, copied.field[1], depth)}
        schema = self._value(made, field, depth)
        return {"type": "array", "items": schema} if field.label == _F.LABEL_REPEATED else schema

    def _value(self, made: DescriptorProto, field: FieldDescriptorProto, depth: int) -> dict[str, Any]:
        if field.type in _SCALARS:
            return _SCALARS[field.type]
        if field.type_name in _FOREIGN:
            return cast(dict[str, Any], _FOREIGN[field.type_name])
        if field.type != _F.TYPE_MESSAGE or field.type_name not in self._messages:
            allowed = "string, int32, int64, double, bool, IntOrString, RawExtension and messages of the file"
            raise ProtoError(f"{self._name}: {made.name}.{field.name}: this type is not possible; {allowed} are")
        nested, schema = self.message(field.type_name, depth + 1)
        field.type_name = nested.name
        if all(each.name != nested.name for each in made.nested_type):
            made.nested_type.append(nested)
        return schema
