"""Message types whose fields have Kubernetes' names, for the same bytes.

Expressions say `imagePullPolicy`, and our messages have `image_pull_policy`. So each descriptor gets a copy whose
fields are called by their JSON names. A stored object is decoded with the copy, and nothing is converted.

Two differences between manifests and messages remain. A manifest has the fields of an `inline` message in its parent
(`volumes[0].hostPath`), and an IntOrString is a number or a string there. For those the copy has additional fields,
which are never set. Expressions are checked against them, and `lowering.py` replaces them by the real ones.

Objects also have the fields `apiVersion` and `kind`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, struct_pb2
from google.protobuf.descriptor import Descriptor, FieldDescriptor, FileDescriptor
from google.protobuf.message import Message

from steersman import kinds
from steersman.messages import codec, exact_values
from steersman.meta.v1.object_meta_pb2 import ObjectMeta

INT_OR_STRING = "steersman.meta.v1.IntOrString"
STORED_SUFFIX = "__stored"
NOTES = f"__field{exact_values.NUMBER}__"
# Fields that exist only for the type checker have numbers that no schema reaches.
_FIRST_NUMBER = 500_000_000
# CEL has no fields with these names, so Kubernetes writes `self.__in__`.
_KEYWORDS = frozenset({"true", "false", "null", "in"})
# Names of fields in custom resources, such as "max-size", can have characters that names in CEL cannot.
_ESCAPES = (("__", "__underscores__"), (".", "__dot__"), ("-", "__dash__"), ("/", "__slash__"))


class _CopiedType:
    """The copy of a message type, with `apiVersion` and `kind` of its objects in their encoded form."""

    __slots__ = ("full_name", "message_class", "type_meta")

    def __init__(self, message_class: type[Message], type_meta: bytes) -> None:
        self.full_name: str = message_class.DESCRIPTOR.full_name
        self.message_class = message_class
        self.type_meta = type_meta


class EncodedMessage:
    """A message for the engine, which takes any object with these two members of messages, and decodes the bytes.

    So each object is decoded only once, and only if an expression uses it.
    """

    __slots__ = ("DESCRIPTOR", "_data")

    def __init__(self, copied: _CopiedType, data: bytes) -> None:
        self.DESCRIPTOR = copied
        self._data = data

    def SerializePartialToString(self) -> bytes:
        """Return the encoded message."""
        return self._data

    def decode(self) -> Message:
        """Return the message with JSON names."""
        return self.DESCRIPTOR.message_class.FromString(self._data)


class FieldNames:
    """Copies of message types with JSON names.

    Attributes:
        pool: contains the copies, under the names of the originals.
        runtime: evaluates expressions with these types; `environment.py` creates it.
    """

    def __init__(self) -> None:
        self.pool = descriptor_pool.DescriptorPool()
        self.pool.AddSerializedFile(struct_pb2.DESCRIPTOR.serialized_pb)
        self.runtime: Any = None
        self._files = {struct_pb2.DESCRIPTOR.name}
        self._classes: dict[str, type[Message]] = {}
        self._copied: dict[type[Message], _CopiedType] = {}
        self._inline: dict[tuple[str, str], tuple[str, ...]] = {}
        self._objects: set[str] = set()
        self._originals: dict[str, Descriptor] = {}

    def message_class(self, descriptor: Any) -> type[Message]:
        """Return the copy of a message type."""
        found = self._classes.get(descriptor.full_name)
        if found is None:
            self.add(descriptor.file)
            copied = self.pool.FindMessageTypeByName(descriptor.full_name)
            found = self._classes[descriptor.full_name] = message_factory.GetMessageClass(copied)
        return found

    def convert(self, message: Message) -> EncodedMessage:
        """Return a message as its copy."""
        copied = self._copied.get(type(message)) or self._copied_type(message)
        return EncodedMessage(copied, message.SerializeToString() + copied.type_meta)

    def _copied_type(self, message: Message) -> _CopiedType:
        type_meta: Any = self.message_class(message.DESCRIPTOR)()
        if message.DESCRIPTOR.full_name in self._objects:
            try:
                kind = kinds.of(message)
            except kinds.UnknownKindError:
                # It can become known.
                return _CopiedType(type(type_meta), b"")
            type_meta.apiVersion, type_meta.kind = kind.api_version, kind.kind
        found = self._copied[type(message)] = _CopiedType(type(type_meta), type_meta.SerializeToString())
        return found

    def restore(self, copied: Message) -> Message:
        """Return a copy as the message that it was made of. Messages of other kinds stay as they are."""
        original = self._originals.get(copied.DESCRIPTOR.full_name)
        if original is None:
            return copied
        return message_factory.GetMessageClass(original).FromString(copied.SerializeToString())

    def noted_field(self, message: str, name: str) -> FieldDescriptor | None:
        """Return the original of a list or map whose `[]` or `{}` is a note; see `messages/exact_values.py`."""
        original = self._originals.get(message)
        if original is None or not exact_values.has_notes(original):
            return None
        return next((each for each in original.fields if each.is_repeated and identifier(each.json_name) == name), None)

    def inline_path(self, message: str, field: str) -> tuple[str, ...]:
        """Return the inline fields that lead to a field of a manifest; empty: the message has it itself."""
        return self._inline.get((message, field), ())

    def add(self, file: FileDescriptor) -> None:
        """Add the messages of a file, and of the files that it imports."""
        if file.name in self._files:
            return
        self._files.add(file.name)
        for dependency in file.dependencies:
            self.add(dependency)
        copied = descriptor_pb2.FileDescriptorProto()
        file.CopyToProto(copied)
        if not file.package.startswith("google."):
            needed: set[str] = set()
            for message in copied.message_type:
                self._rename(message, file.message_types_by_name[message.name], needed)
                if _is_object(file.message_types_by_name[message.name]):
                    self._objects.add(f"{file.package}.{message.name}")
                    for number, name in enumerate(("apiVersion", "kind"), _FIRST_NUMBER - 2):
                        message.field.add(name=name, number=number, type=FieldDescriptor.TYPE_STRING, label=1)
            copied.dependency.extend(sorted(needed - {*copied.dependency, file.name}))
            copied.ClearField("service")
            copied.ClearField("extension")
        self.pool.AddSerializedFile(copied.SerializeToString())

    def _rename(self, copied: descriptor_pb2.DescriptorProto, original: Descriptor, needed: set[str]) -> None:
        """Give the fields of a message their JSON names; add the files of additional fields to `needed`."""
        self._originals[original.full_name] = original
        # Otherwise, fields whose names differ only in underscores would be an error.
        copied.options.deprecated_legacy_json_field_conflicts = True
        checked: list[tuple[FieldDescriptor, tuple[str, ...]]] = []
        entries = {nested.name: nested for nested in copied.nested_type if nested.options.map_entry}
        maps: list[tuple[descriptor_pb2.FieldDescriptorProto, descriptor_pb2.DescriptorProto]] = []
        for field in copied.field:
            source = original.fields_by_name[field.name]
            field.name = identifier(source.json_name) or f"__field{field.number}__"
            field.ClearField("json_name")
            field.ClearField("options")
            if codec.is_map(source):
                maps.append((field, entries[_message_of(source).name]))
            if codec.is_inline(source):
                checked += _fields_below(source, (field.name,))
            elif _is_int_or_string(source):
                field.name += STORED_SUFFIX
                checked.append((source, ()))
        _rename_entries(original.full_name, maps, {field.name for field in copied.field})
        taken = {field.name for field in copied.field}
        for source, path in checked:
            name = identifier(source.json_name)
            if name and name not in taken:
                copied.field.append(_for_checking(source, name, _FIRST_NUMBER + len(copied.field)))
                taken.add(name)
                needed |= {"google/protobuf/struct.proto"}
                if source.message_type is not None:
                    needed.add(source.message_type.file.name)
            if path:
                self._inline[original.full_name, name] = path
        for nested in copied.nested_type:
            if not nested.options.map_entry:
                self._rename(nested, original.nested_types_by_name[nested.name], needed)


def _rename_entries(
    message: str,
    maps: Sequence[tuple[descriptor_pb2.FieldDescriptorProto, descriptor_pb2.DescriptorProto]],
    used: set[str],
) -> None:
    """Give the entries of maps the names that protobuf demands for the new names of the fields.

    Args:
        message: full name of the message.
        maps: the fields that are maps, each with its entry.
        used: names that entries cannot have.
    """
    for field, entry in maps:
        name = _entry_name(field.name)
        if name in used:
            field.name = f"__field{field.number}__"
            name = _entry_name(field.name)
        used.add(name)
        entry.name, field.type_name = name, f".{message}.{name}"


def _entry_name(field: str) -> str:
    return "".join(part[:1].upper() + part[1:] for part in field.split("_")) + "Entry"


def _is_object(descriptor: Descriptor) -> bool:
    metadata = descriptor.fields_by_name.get("metadata")
    is_metadata = metadata is not None and _message_of(metadata).full_name == ObjectMeta.DESCRIPTOR.full_name
    return is_metadata and "kind" not in descriptor.fields_by_name


def identifier(name: str) -> str:
    """Return the name of a field in expressions, as Kubernetes escapes it; empty if it has none."""
    if name in _KEYWORDS:
        return f"__{name}__"
    for text, escaped in _ESCAPES:
        name = name.replace(text, escaped)
    return name if name.isascii() and name.isidentifier() else ""


def _is_int_or_string(field: FieldDescriptor) -> bool:
    message = field.message_type
    return message is not None and message.full_name == INT_OR_STRING and not field.is_repeated


def _fields_below(inline: FieldDescriptor, path: tuple[str, ...]) -> Sequence[tuple[FieldDescriptor, tuple[str, ...]]]:
    found: list[tuple[FieldDescriptor, tuple[str, ...]]] = []
    for field in _message_of(inline).fields:
        if codec.is_inline(field):
            found += _fields_below(field, (*path, field.json_name))
        else:
            found.append((field, path))
    return found


def _for_checking(source: FieldDescriptor, name: str, number: int) -> descriptor_pb2.FieldDescriptorProto:
    """Return a field that has another one's type and is never set."""
    containing = descriptor_pb2.DescriptorProto()
    _message_of(source, containing=True).CopyToProto(containing)
    field = next(each for each in containing.field if each.number == source.number)
    for part in ("options", "oneof_index", "proto3_optional", "json_name"):
        field.ClearField(part)
    field.name, field.number = name, number
    if _is_int_or_string(source):
        field.type_name = ".google.protobuf.Value"
    elif codec.is_map(source):
        field.type_name, field.label = ".google.protobuf.Struct", field.LABEL_OPTIONAL
    return field


def _message_of(field: FieldDescriptor, *, containing: bool = False) -> Any:
    return field.containing_type if containing else field.message_type
