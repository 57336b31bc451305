"""Messages, fields, enums, services and methods in proto/.

Programs in many languages were generated from them, so none may be removed, renumbered, renamed, changed in type, or
moved to another file.
"""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from pathlib import Path

from google.protobuf.descriptor_pb2 import (
    DescriptorProto,
    EnumDescriptorProto,
    FieldDescriptorProto,
    FileDescriptorProto,
    FileDescriptorSet,
)
from grpc_tools import protoc

from tools.compat.surface import Surface, collect

Forms = Iterator[tuple[str, str]]


def read(tree: Path) -> Surface:
    """Return the surface of the sources below `proto/steersman`.

    Raises:
        SystemExit: the compiler rejected a source, and printed the reason.
    """
    proto = tree / "proto"
    sources = sorted(str(path.relative_to(proto)) for path in (proto / "steersman").rglob("*.proto"))
    include = Path(protoc.__file__).parent / "_proto"
    with tempfile.TemporaryDirectory() as folder:
        output = Path(folder) / "all.pb"
        if protoc.main(["protoc", f"-I{proto}", f"-I{include}", f"--descriptor_set_out={output}", *sources]) != 0:
            raise SystemExit("the protobuf compiler refused a source (see above)")
        files = FileDescriptorSet.FromString(output.read_bytes()).file
    return collect((f"proto {name}", form) for file in files for name, form in _file(file))


def compare(old: str, new: str) -> Iterator[str]:
    """Yield the change: generated clients tolerate none."""
    yield f"was {old}, is {new}"


def _file(file: FileDescriptorProto) -> Forms:
    place = Path(file.name).name
    for message in file.message_type:
        yield from _message(file.package, message, place)
    for enum in file.enum_type:
        yield from _enum(file.package, enum, place)
    for extension in file.extension:
        yield f"{file.package}.{extension.name}", f"extends {extension.extendee[1:]}: {_field(extension, {})}"
    for service in file.service:
        yield f"{file.package}.{service.name}", f"service in {place}"
        for rpc in service.method:
            request = ("stream " if rpc.client_streaming else "") + rpc.input_type.lstrip(".")
            response = ("stream " if rpc.server_streaming else "") + rpc.output_type.lstrip(".")
            yield f"{file.package}.{service.name}/{rpc.name}", f"({request}) returns ({response})"


def _message(outside: str, message: DescriptorProto, place: str) -> Forms:
    this = f"{outside}.{message.name}"
    yield this, f"message in {place}"
    entries = {f".{this}.{inner.name}": inner for inner in message.nested_type if inner.options.map_entry}
    for field in message.field:
        yield f"{this}.{field.name}", _field(field, entries)
    for inner in message.nested_type:
        if not inner.options.map_entry:
            yield from _message(this, inner, place)
    for enum in message.enum_type:
        yield from _enum(this, enum, place)


def _enum(outside: str, enum: EnumDescriptorProto, place: str) -> Forms:
    yield f"{outside}.{enum.name}", f"enum in {place}"
    for value in enum.value:
        yield f"{outside}.{enum.name}.{value.name}", str(value.number)


def _type(field: FieldDescriptorProto) -> str:
    name = FieldDescriptorProto.Type.Name(field.type).removeprefix("TYPE_").lower()
    return field.type_name.lstrip(".") or name


def _field(field: FieldDescriptorProto, entries: dict[str, DescriptorProto]) -> str:
    """Return number and type, and the name in JSON where it is not made of the name."""
    if field.type_name in entries:
        key, value = entries[field.type_name].field
        kind = f"map<{_type(key)},{_type(value)}>"
    else:
        repeated = field.label == FieldDescriptorProto.LABEL_REPEATED
        in_choice = field.HasField("oneof_index") and not field.proto3_optional
        label = "repeated " if repeated else "optional " if field.proto3_optional else "oneof " if in_choice else ""
        kind = label + _type(field)
    first, *rest = field.name.split("_")
    expected = first + "".join(part[:1].upper() + part[1:] for part in rest)
    return f"{field.number} {kind}" + (f" {field.json_name}" if field.json_name != expected else "")
