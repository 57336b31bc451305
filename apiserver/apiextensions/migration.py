"""Moves the values of an object into the fields that its schema has now.

A property gets another field when its type changes, when it is removed and comes back, and when it enters or leaves
the preserved unknown fields. Stored objects are not rewritten for that: they are migrated when they are read, so a
definition can be rolled back. A value that does not fit its new type becomes a note (`messages/exact_values.py`).
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable
from typing import cast

from google.protobuf import descriptor_pool
from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.message import Message
from google.protobuf.message_factory import GetMessageClass
from steersman._crd_descriptors import field_history
from steersman._crd_descriptors.field_history import property_of
from steersman.custom_resources.kind import PACKAGE, CustomKind
from steersman.messages import codec, exact_values
from steersman.rules.crd_schema.defaults import only_field


class Migration:
    """Migrates objects to one version of a kind.

    Attributes:
        is_needed: False if no property has ever had another field.
    """

    def __init__(self, kind: CustomKind) -> None:
        history = kind.definition.status.field_history
        self.is_needed = False
        if history:
            current = cast(Descriptor, kind.message.DESCRIPTOR)
            descriptor = _load(history)
            self._history: type[Message] = GetMessageClass(descriptor)
            self._moves = _Moves(descriptor, current)
            self.is_needed = self._moves.is_needed

    def apply(self, data: bytes, *, overwrites: bool = False) -> bytes:
        """Return a migrated object. With `overwrites` an earlier field wins, since an older client has just set it.

        Raises:
            DecodeError: the bytes are not an object.
            ValueError: a field that holds JSON holds something else, or a client overwrites values unseen.
        """
        if not self.is_needed:
            return data
        obj = self._history.FromString(data)
        return obj.SerializeToString() if self._moves.apply(obj, overwrites=overwrites) else data


def _load(history: bytes) -> Descriptor:
    pool = descriptor_pool.Default()
    package = f"{PACKAGE}.h{hashlib.sha256(history).hexdigest()[:20]}"
    try:
        pool.FindFileByName(f"{package}.proto")
    except KeyError:
        root = field_history.decode(history)
        exact_values.add_field(root)
        imports = [f"steersman/meta/v1/{name}.proto" for name in ("annotations", "object_meta", "values")]
        # In proto2, every field knows whether it is set.
        file = FileDescriptorProto(name=f"{package}.proto", package=package, dependency=imports, message_type=[root])
        pool.AddSerializedFile(file.SerializeToString())
    return pool.FindMessageTypeByName(f"{package}.{field_history.ROOT}")


class _Moves:
    """The moves in one message of the history, and below it."""

    def __init__(self, history: Descriptor, current: Descriptor) -> None:
        self._current: type[Message] = GetMessageClass(current)
        self._preserves = any(codec.semantics(field).other_fields for field in current.fields)
        self._targets: dict[str, FieldDescriptor] = {}
        self._former: list[FieldDescriptor] = []
        self._preserved: list[FieldDescriptor] = []
        self._inner: list[tuple[FieldDescriptor, _Moves]] = []
        for field in history.fields:
            same = current.fields_by_number.get(field.number)
            if exact_values.is_hidden(field):
                continue
            if codec.semantics(field).other_fields:
                self._preserved.append(field)
            elif same is not None:
                self._targets[same.json_name] = field
                if (was := _nested(field)) and (now := _nested(same)) and (moves := _Moves(was, now)).is_needed:
                    self._inner.append((field, moves))
            elif self._preserves or codec.field_named(current, property_of(field.json_name)):
                self._former.append(field)
        self.is_needed: bool = bool(self._former or self._preserved or self._inner)

    def apply(self, message: Message, *, overwrites: bool) -> bool:
        """Move the values; return whether there were any."""
        is_changed = False
        for field, moves in self._inner:
            for item in _values(message, field):
                is_changed |= moves.apply(item, overwrites=overwrites)
        for name, value in self._take(message).items():
            is_changed = True
            if (target := self._targets.get(name)) is not None:
                current = codec.encode_field(message, target)
                if not overwrites and current is not exact_values.ABSENT:
                    continue
                if isinstance(current, list | dict) and current and current != value:
                    # The client took the field for empty, and may have meant to add to it.
                    raise ValueError(f"{name} has values that this client cannot see; generate the client again")
                _clear(message, target)
            message.MergeFromString(only_field(self._current, name, value).SerializeToString())
        return is_changed

    def _take(self, message: Message) -> dict[str, object]:
        """Remove the values that belong elsewhere, and return them by property."""
        taken: dict[str, object] = {}
        for field in self._preserved:
            entries = getattr(message, field.name)
            is_replaced = self._preserves and field.number not in self._current.DESCRIPTOR.fields_by_number
            for name in [name for name in entries if (is_replaced or name in self._targets)]:
                # The metadata of an object has been authorized as it is.
                if name != "metadata" or message.DESCRIPTOR.containing_type is not None:
                    taken[name] = codec.encode_value(entries[name])
                    del entries[name]
        for field in self._former:
            value = codec.encode_field(message, field)
            if value is not exact_values.ABSENT:
                taken[property_of(field.json_name)] = _with_properties(field, value)
                _clear(message, field)
        return taken


def _nested(field: FieldDescriptor) -> Descriptor | None:
    """Return the message of a field's values, if it is made from the schema."""
    held = (codec.value_of_map(field) if codec.is_map(field) else field).message_type
    return held if held is not None and held.containing_type is not None else None


def _values(message: Message, field: FieldDescriptor) -> Iterable[Message]:
    value = getattr(message, field.name)
    if not field.is_repeated:
        return [value] if message.HasField(field.name) else []
    return list(value.values() if codec.is_map(field) else value)


def _clear(message: Message, field: FieldDescriptor) -> None:
    message.ClearField(field.name)
    exact_values.notes_of(message).pop(field.number, None)


def _with_properties(field: FieldDescriptor, value: object, *, is_element: bool = False) -> object:
    """Return the plain value of a field with the names of properties in place of the history's."""
    nested = _nested(field)
    if nested is not None and isinstance(value, list):
        return [_with_properties(field, each, is_element=True) for each in value]
    if nested is None or not isinstance(value, dict):
        return value
    if codec.is_map(field) and not is_element:
        return {key: _with_properties(field, each, is_element=True) for key, each in value.items()}
    renamed = {}
    for name, each in value.items():
        found = codec.field_named(nested, name)
        renamed[property_of(name) if found else name] = _with_properties(found[1], each) if found else each
    return renamed
