"""The topology of values for server-side apply, from the options of their fields."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from functools import cache, cached_property
from typing import Any, TypeAlias, cast

from google.protobuf.descriptor import Descriptor, FieldDescriptor
from steersman.messages import codec
from steersman.meta.v1 import annotations_pb2

# A value in Kubernetes' JSON form.
Json: TypeAlias = Any
Document: TypeAlias = dict[str, Json]

# Messages that are one value in JSON.
_SCALARS = frozenset(
    {
        "google.protobuf.Timestamp",
        "google.protobuf.StringValue",
        "steersman.meta.v1.IntOrString",
        "steersman.meta.v1.FieldsV1",
    }
)
_RAW = "steersman.meta.v1.RawExtension"
OBJECT_META = "steersman.meta.v1.ObjectMeta"
# Fields of an object's metadata that identify it, or that the apiserver sets. They have no owner.
SYSTEM_FIELDS = frozenset(
    {
        *("name", "namespace", "generateName", "uid", "resourceVersion", "generation", "selfLink"),
        *("creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "managedFields"),
    }
)


class Form(Enum):
    """The way in which a value consists of parts with owners of their own."""

    ATOMIC = auto()
    """No parts: a scalar, or a value that is replaced as a whole."""
    STRUCT = auto()
    MAP = auto()
    SET = auto()
    """A list of scalars."""
    KEYED = auto()
    """A list whose elements are identified by key fields."""
    UNTYPED = auto()
    """Preserved JSON of a custom resource: mappings are maps, all else is atomic."""


@dataclass(frozen=True, eq=False)
class Schema:
    """The topology of one value.

    Attributes:
        form: its form.
        message: the message of a STRUCT.
        item: the schema of the values of a MAP, or of the elements of a KEYED list.
        keys: JSON names of the key fields of a KEYED list.
        null_removes: a null in the MAP is not a value, and removes the entry.
        is_object: the STRUCT is a whole object.
        hidden: fields of the STRUCT that have no owner.
    """

    form: Form
    message: Descriptor | None = None
    item: Schema | None = None
    keys: tuple[str, ...] = ()
    null_removes: bool = False
    is_object: bool = False
    hidden: frozenset[str] = frozenset()

    def has_members(self, value: Json) -> bool:
        """Return whether a value is a mapping whose members have separate owners."""
        return isinstance(value, dict) and self.form in (Form.STRUCT, Form.MAP, Form.UNTYPED)

    def has_elements(self, value: Json) -> bool:
        """Return whether a value is a list whose elements have separate owners."""
        return isinstance(value, list) and self.form in (Form.SET, Form.KEYED)

    def member(self, name: str) -> Schema | None:
        """Return the schema of a member of a mapping; None if it is unknown or has no owner."""
        if self.message is None:
            return self.item or self
        if name in self.hidden:
            return None
        found = codec.field_named(self.message, name)
        if found is None:
            return UNTYPED if self._preserves_unknown_fields else None
        return _metadata(found[1]) if self.is_object and name == "metadata" else of_field(found[1])

    @cached_property
    def _preserves_unknown_fields(self) -> bool:
        return self.message is not None and any(codec.semantics(field).other_fields for field in self.message.fields)


ATOMIC, UNTYPED = Schema(Form.ATOMIC), Schema(Form.UNTYPED)


@cache
def of_object(message: Descriptor) -> Schema:
    """Return the schema of the objects of a kind."""
    return Schema(Form.STRUCT, message, is_object=True, hidden=frozenset({"apiVersion", "kind"}))


@cache
def of_field(field: FieldDescriptor) -> Schema:
    """Return the schema of a field's value."""
    semantics = codec.semantics(field)
    if semantics.atomic:
        return ATOMIC
    if codec.is_map(field):
        return Schema(Form.MAP, item=_single(codec.value_of_map(field)), null_removes=_is_built_in(field))
    if not field.is_repeated:
        return _single(field)
    if semantics.list_map_key:
        return Schema(Form.KEYED, item=_single(field), keys=tuple(sorted(semantics.list_map_key)))
    return Schema(Form.SET, item=ATOMIC) if semantics.list_set else ATOMIC


def _is_built_in(field: FieldDescriptor) -> bool:
    return not field.full_name.startswith("steersman.custom.")


def _single(field: FieldDescriptor) -> Schema:
    message = field.message_type
    if message is None or message.full_name in _SCALARS:
        return ATOMIC
    if message.full_name == _RAW:
        return ATOMIC if _is_built_in(field) else UNTYPED
    is_whole = message.GetOptions().Extensions[cast(Any, annotations_pb2.message)].whole
    return ATOMIC if is_whole and not codec.semantics(field).granular else Schema(Form.STRUCT, message)


@cache
def _metadata(field: FieldDescriptor) -> Schema:
    return Schema(Form.STRUCT, field.message_type, hidden=SYSTEM_FIELDS)
