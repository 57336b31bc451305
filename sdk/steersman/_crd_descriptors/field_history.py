"""The history of a definition: one message with every field that any version has had.

A number is never used twice, so this message reads every stored object. A property has several fields in it if its
type has changed, and therefore each name has the number:

    size: integer, later size: string      int64 f1 = 1 [json_name = "size*1"]; string f2 = 2 [json_name = "size*2"]
"""

from __future__ import annotations

import zlib
from collections.abc import Iterable, Sequence

from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto, FileDescriptorProto

from steersman._crd_descriptors.proto_file import OTHER_FIELDS, value_field, values_message

ROOT = "History"
_F = FieldDescriptorProto


def property_of(json_name: str) -> str:
    """Return the property that a field of the history holds."""
    return json_name.rpartition("*")[0]


def decode(history: bytes) -> DescriptorProto:
    """Return the message in `status.fieldHistory`."""
    return DescriptorProto.FromString(zlib.decompress(history))


def extended(history: bytes, files: Iterable[FileDescriptorProto]) -> bytes:
    """Return a history with the fields of files, the newest last; empty if each file alone reads all objects."""
    roots = [file.message_type[0] for file in files]
    if not history and all(each == roots[0] for each in roots):
        return b""
    known = decode(history) if history else DescriptorProto(name=ROOT)
    made = _union(ROOT, known, roots)
    return history if made == known else zlib.compress(made.SerializeToString(deterministic=True))


def _union(name: str, known: DescriptorProto, messages: Sequence[DescriptorProto]) -> DescriptorProto:
    made = DescriptorProto(name=name)
    fields = {field.number: field for field in known.field}
    nested = {each.name: each for each in known.nested_type}
    inner: dict[str, list[DescriptorProto]] = {}
    for message in messages:
        types = {each.name: each for each in message.nested_type}
        for field in message.field:
            number = field.number
            held = value_field(types, field)
            type_name = held.type_name or None
            if (values := values_message(types, field)) is not None:
                type_name = f"M{number}"
                inner.setdefault(type_name, []).append(values)
            copy = _F(
                name=f"f{number}",
                json_name=f"{field.json_name}*{number}",
                number=number,
                label=field.label,
                type=field.type,
                type_name=type_name,
            )
            if held is not field:
                entry = DescriptorProto(name=f"F{number}Entry")
                entry.options.map_entry = True
                entry.field.add(name="key", number=1, label=_F.LABEL_OPTIONAL, type=_F.TYPE_STRING)
                entry.field.add(name="value", number=2, label=_F.LABEL_OPTIONAL, type=held.type, type_name=type_name)
                copy.type_name = entry.name
                nested[entry.name] = entry
            if field.json_name == OTHER_FIELDS:
                copy.options.CopyFrom(field.options)
            fields[number] = copy
    for inner_name, several in inner.items():
        nested[inner_name] = _union(inner_name, nested.get(inner_name, DescriptorProto()), several)
    made.field.extend(fields[number] for number in sorted(fields))
    made.nested_type.extend(nested[each] for each in sorted(nested))
    return made
