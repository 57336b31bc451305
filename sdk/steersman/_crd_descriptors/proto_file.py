"""The proto file of a version: messages made from its schema, and the service.

A field keeps its number for ever, and shares it with the same field of the other versions. So every version reads the
bytes of every stored object:

    schema                               fields
    v1: size: integer                    size = 1
    v1: size: integer, color: string     size = 1, color = 2     a new field
    v2: size: integer                    size = 1                the same field as in v1
    v2: size: string                     size = 3                another type, so another field (`field_history.py`)
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, count
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto, FileDescriptorProto
from google.protobuf.message import DecodeError

from steersman._crd_descriptors import service_names
from steersman.errors import FieldViolation
from steersman.messages import exact_values
from steersman.meta.v1 import annotations_pb2
from steersman.rules.crd_schema.schema import LIST_TYPE, MAP_KEYS, MAP_TYPE, PRESERVE, Form, Schema, form

if TYPE_CHECKING:
    from steersman.apiextensions.v1 import CustomResourceDefinitionSpec, CustomResourceDefinitionVersion

_F = FieldDescriptorProto
_META = ".steersman.meta.v1."
_IMPORTS = ("annotations", "list_meta", "object_meta", "requests", "values")
# Numbers of the fields that most kinds have, as in built-in kinds.
METADATA, SPEC, STATUS = 1, 2, 3
OTHER_FIELDS = "otherFields*"
_AT_ROOT = {"spec": SPEC, "status": STATUS}
# Numbers that protobuf keeps for itself.
_UNUSABLE = range(19000, 20000)
_NUMBER_END = 2**29
_WORDS = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z0-9]+")


class _Type(NamedTuple):
    """The type of a field: "", "list" or "map", and the type of its values. Messages of the file have no name here."""

    shape: str
    type: int
    name: str = ""

    def widened(self) -> _Type:
        """Return the type without the width of integers, which their encoding does not show."""
        return self._replace(type=_F.TYPE_INT64) if self.type == _F.TYPE_INT32 else self


_VALUES: dict[Form, tuple[int, str]] = {
    Form.INT_OR_STRING: (_F.TYPE_MESSAGE, f"{_META}IntOrString"),
    Form.JSON: (_F.TYPE_MESSAGE, f"{_META}RawExtension"),
    Form.MESSAGE: (_F.TYPE_MESSAGE, ""),
    Form.STRING: (_F.TYPE_STRING, ""),
    Form.INTEGER: (_F.TYPE_INT64, ""),
    Form.NUMBER: (_F.TYPE_DOUBLE, ""),
    Form.BOOLEAN: (_F.TYPE_BOOL, ""),
}


def proto_file(
    spec: CustomResourceDefinitionSpec, version: str, schema: Schema, previous: Sequence[FileDescriptorProto]
) -> FileDescriptorProto:
    """Return the file of a version.

    Args:
        spec: the spec of the CustomResourceDefinition.
        version: name of the version.
        schema: its schema, without violations.
        previous: files whose field numbers it keeps: its own earlier one, and those of the other versions.
    """
    kind = service_names.message(spec.names.kind)
    made = FileDescriptorProto(
        name=f"{spec.group}/{version}/{spec.names.plural}.proto",
        package=service_names.package(spec.group, version),
        syntax="proto3",
        dependency=[f"steersman/meta/v1/{name}.proto" for name in _IMPORTS],
    )
    root = _Message(kind, [each for file in previous for each in file.message_type if each.name == kind], at_root=True)
    root.add_properties(schema)
    made.message_type.append(root.finish())
    _add_envelopes(made, kind)
    _add_service(made, spec, version, kind)
    return made


def numbers_of(version: CustomResourceDefinitionVersion) -> FileDescriptorProto:
    """Return the file with the numbers that a version's fields must have."""
    return FileDescriptorProto.FromString(version.schema.field_numbers)


def number_problems(version: CustomResourceDefinitionVersion, path: str) -> Iterator[FieldViolation]:
    """Yield what is wrong with the numbers that a client has chosen."""
    try:
        file = numbers_of(version)
    except DecodeError:
        yield FieldViolation(path, "is not an encoded FileDescriptorProto")
        return
    waiting = list(file.message_type)
    if len(waiting) != 1:
        yield FieldViolation(path, "must have one message")
    while waiting:
        message = waiting.pop()
        numbers = [field.number for field in message.field]
        if message.reserved_range or len(set(numbers)) < len(numbers):
            yield FieldViolation(path, f"{message.name}: numbers must differ, and none can be reserved")
        if any(exact_values.NUMBER <= number < _NUMBER_END for number in numbers):
            yield FieldViolation(path, f"{message.name}: numbers must be less than {exact_values.NUMBER}")
        if any(not 0 < number < _NUMBER_END or number in _UNUSABLE for number in numbers):
            yield FieldViolation(path, f"{message.name}: a number is not possible in protobuf")
        waiting += message.nested_type


def retyped_fields(old: FileDescriptorProto, new: FileDescriptorProto) -> Iterator[str]:
    """Yield the paths of the fields that have another type, and therefore another number, in a new file."""
    yield from _retyped(old.message_type[0], new.message_type[0], "")


def _retyped(old: DescriptorProto, new: DescriptorProto, path: str) -> Iterator[str]:
    known = {field.json_name: field for field in old.field}
    for field in new.field:
        before = known.get(field.json_name)
        if before is None:
            continue
        if before.number != field.number:
            yield f"{path}{field.json_name}"
            continue
        inside = [_values_message(message, each) for message, each in ((old, before), (new, field))]
        if inside[0] is not None and inside[1] is not None:
            yield from _retyped(inside[0], inside[1], f"{path}{field.json_name}.")


def reused_numbers(old: DescriptorProto, new: DescriptorProto, path: str = "") -> Iterator[str]:
    """Yield the paths of the fields that have another type with the same number, as a proto file can ask for."""
    known = {field.number: field for field in old.field}
    for field in new.field:
        before = known.get(field.number)
        if before is None:
            continue
        if _type_of(old, before).widened() != _type_of(new, field).widened():
            yield f"{path}{field.json_name}"
        elif (was := _values_message(old, before)) and (now := _values_message(new, field)):
            yield from reused_numbers(was, now, f"{path}{field.json_name}.")


def widen_integers(messages: Sequence[DescriptorProto]) -> None:
    """Give an integer 64 bits in all messages if it has them in one, so that none cuts a stored value off."""
    held: dict[int, list[FieldDescriptorProto]] = {}
    inner: dict[int, list[DescriptorProto]] = {}
    for message in messages:
        nested = {each.name: each for each in message.nested_type}
        for field in message.field:
            held.setdefault(field.number, []).append(value_field(nested, field))
            if (values := values_message(nested, field)) is not None:
                inner.setdefault(field.number, []).append(values)
    for fields in held.values():
        if {field.type for field in fields} == {_F.TYPE_INT32, _F.TYPE_INT64}:
            for field in fields:
                field.type = _F.TYPE_INT64
    for several in inner.values():
        if any(each != several[0] for each in several[1:]):
            widen_integers(several)


def value_field(nested: Mapping[str, DescriptorProto], field: FieldDescriptorProto) -> FieldDescriptorProto:
    """Return the field that describes the values of a map; another field itself. `nested` has the types by name."""
    found = nested.get(field.type_name)
    return found.field[1] if found is not None and found.options.map_entry else field


def values_message(nested: Mapping[str, DescriptorProto], field: FieldDescriptorProto) -> DescriptorProto | None:
    """Return the message of a field's values, if the file defines it."""
    return nested.get(value_field(nested, field).type_name)


def _values_message(message: DescriptorProto, field: FieldDescriptorProto) -> DescriptorProto | None:
    return values_message({each.name: each for each in message.nested_type}, field)


class _Message:
    """A message in the making."""

    def __init__(self, name: str, previous: Sequence[DescriptorProto], *, at_root: bool = False) -> None:
        self._made = DescriptorProto(name=name)
        self._previous = previous
        self._earlier: dict[str, list[tuple[DescriptorProto, FieldDescriptorProto]]] = {}
        for message in previous:
            for field in message.field:
                self._earlier.setdefault(field.json_name, []).append((message, field))
        self._at_root = at_root
        self._properties: frozenset[str] = frozenset()
        self._used = {number for message in previous for number in _numbers(message)}
        # Without underscores, since names that differ only in them are equal in some languages.
        self._names = {field.name.replace("_", "") for message in previous for field in message.field}
        if at_root:
            self._used |= {METADATA, *_AT_ROOT.values()}
            self._names.add("metadata")
            self._made.field.add(
                name="metadata",
                json_name="metadata",
                number=METADATA,
                label=_F.LABEL_OPTIONAL,
                type=_F.TYPE_MESSAGE,
                type_name=f"{_META}ObjectMeta",
            )

    def add_properties(self, schema: Schema) -> None:
        """Add a field for each property, and one for all others if the schema preserves them."""
        required = frozenset(schema.get("required") or ())
        self._properties = frozenset(schema.get("properties") or ())
        for name, inner in (schema.get("properties") or {}).items():
            if not (self._at_root and name in ("apiVersion", "kind", "metadata")):
                self._add(name, inner, is_required=name in required)
        if schema.get(PRESERVE) or schema.get("additionalProperties") is True:
            others = self._field(OTHER_FIELDS, _Type("map", *_VALUES[Form.JSON]))
            self._add_entry(others, _VALUES[Form.JSON], None)
            _semantics(others).other_fields = True

    def _add(self, name: str, schema: Schema, *, is_required: bool) -> None:
        shape = {Form.LIST: "list", Form.MAP: "map"}.get(form(schema), "")
        inner = {"list": schema.get("items"), "map": schema.get("additionalProperties")}.get(shape) or schema
        inside = form(inner)
        if inside in (Form.LIST, Form.MAP):
            # Protobuf has no lists or maps as values of a map.
            inside = Form.JSON
        value = _VALUES[inside]
        if inside is Form.INTEGER and inner.get("format") == "int32":
            value = (_F.TYPE_INT32, "")
        field = self._field(name, _Type(shape, *value))
        nested = self._add_nested(field, inner) if inside is Form.MESSAGE else None
        if shape == "map":
            self._add_entry(field, value, nested)
        elif nested is not None:
            field.type_name = nested
        elif not shape and field.type != _F.TYPE_MESSAGE:
            field.proto3_optional = True
        _set_options(field, schema, shape, is_required=is_required)

    def _field(self, name: str, wanted: _Type) -> FieldDescriptorProto:
        """Add a field, with the number of the same field in an earlier file if there is one."""
        field = self._made.field.add(
            json_name=name, label=_F.LABEL_REPEATED if wanted.shape else _F.LABEL_OPTIONAL, type=cast(Any, wanted.type)
        )
        if wanted.name:
            field.type_name = wanted.name
        earlier = self._earlier.get(name, [])
        for message, known in earlier:
            if _type_of(message, known).widened() == wanted.widened():
                field.number = known.number
                field.name = known.name if self._is_free(known.name, name) else self._new_name(name)
                return field
        kept = next((known.name for _, known in earlier if self._is_free(known.name, name)), "")
        field.name = kept or self._new_name(name)
        number = _AT_ROOT.get(name, 0) if self._at_root else 0
        if not number or any(number in _numbers(message) for message in self._previous):
            number = max(self._used, default=0) + 1
            number = _UNUSABLE.stop if number in _UNUSABLE else number
        self._used.add(number)
        field.number = number
        return field

    def _new_name(self, name: str) -> str:
        """Return a name for a property that has no field yet: "cronSpec" -> "cron_spec"."""
        base = "_".join(_WORDS.findall(name)).lower() or "field"
        base = f"x{base}" if base[0].isdigit() else base
        for chosen in chain([base], (f"{base}_x{number}" for number in count(2))):
            plain = chosen.replace("_", "")
            if plain not in self._names and self._is_free(chosen, name):
                self._names.add(plain)
                return chosen
        raise AssertionError("unreachable")

    def _is_free(self, chosen: str, name: str) -> bool:
        """Return whether no other property is called like this. Clients accept both names of a field in JSON."""
        return chosen == name or chosen not in self._properties

    def _add_nested(self, field: FieldDescriptorProto, schema: Schema) -> str:
        """Add the message of a field's values and return its name."""
        name = _camel(field.name)
        taken = {*self._properties, *(each.name for each in self._made.nested_type)}
        # Names that end like this belong to the entries of maps. Expressions have fields with the names of properties.
        while name.endswith("Entry") or name in taken:
            name = f"{name}Value"
        nested = _Message(name, [*self._earlier_nested(field.number)])
        nested.add_properties(schema)
        self._made.nested_type.append(nested.finish())
        return name

    def _earlier_nested(self, number: int) -> Iterator[DescriptorProto]:
        """Yield the messages that the values of a field had in earlier files."""
        for message in self._previous:
            for field in message.field:
                found = _values_message(message, field) if field.number == number else None
                if found is not None:
                    yield found

    def _add_entry(self, field: FieldDescriptorProto, value: tuple[int, str], nested: str | None) -> None:
        """Add the entry message by which protobuf represents a map."""
        entry = self._made.nested_type.add(name=f"{_camel(field.name)}Entry")
        entry.options.map_entry = True
        entry.field.add(name="key", json_name="key", number=1, label=_F.LABEL_OPTIONAL, type=_F.TYPE_STRING)
        made = entry.field.add(
            name="value", json_name="value", number=2, label=_F.LABEL_OPTIONAL, type=cast(Any, value[0])
        )
        if nested or value[1]:
            made.type_name = nested or value[1]
        field.type, field.type_name = _F.TYPE_MESSAGE, entry.name

    def finish(self) -> DescriptorProto:
        """Return the message. It reserves the numbers of all fields that it has lost."""
        made = self._made
        for field in made.field:
            if field.proto3_optional:
                field.oneof_index = len(made.oneof_decl)
                made.oneof_decl.add(name=f"_{field.name}")
        present = {field.number for field in made.field}
        lost = {number for message in self._previous for number in _numbers(message)} - present
        for start, end in _spans(sorted(lost)):
            made.reserved_range.add(start=start, end=end)
        return made


def _set_options(field: FieldDescriptorProto, schema: Schema, shape: str, *, is_required: bool) -> None:
    """Set the options that manifests and server-side apply read."""
    if shape and is_required:
        _semantics(field).always = True
    if schema.get(LIST_TYPE) == "map":
        _semantics(field).list_map_key.extend(schema[MAP_KEYS])
    elif schema.get(LIST_TYPE) == "set" and field.type != _F.TYPE_MESSAGE:
        _semantics(field).list_set = True
    if schema.get(MAP_TYPE) == "atomic":
        _semantics(field).atomic = True


def _semantics(field: FieldDescriptorProto) -> annotations_pb2.FieldSemantics:
    extension: Any = annotations_pb2.field
    return cast(annotations_pb2.FieldSemantics, field.options.Extensions[extension])


def _type_of(message: DescriptorProto, field: FieldDescriptorProto) -> _Type:
    if field.label != _F.LABEL_REPEATED:
        return _Type("", field.type, _outside(field))
    for nested in message.nested_type:
        if nested.options.map_entry and nested.name == field.type_name:
            return _Type("map", nested.field[1].type, _outside(nested.field[1]))
    return _Type("list", field.type, _outside(field))


def _outside(field: FieldDescriptorProto) -> str:
    """Return the name of a type of another file; such names are absolute."""
    return field.type_name if field.type_name.startswith(".") else ""


def _numbers(message: DescriptorProto) -> Iterator[int]:
    for field in message.field:
        yield field.number
    for span in message.reserved_range:
        yield from range(span.start, span.end)


def _spans(numbers: Sequence[int]) -> Iterator[tuple[int, int]]:
    """Yield sorted numbers as ranges, each with its end excluded."""
    start = 0
    for index, number in enumerate(numbers):
        if index + 1 == len(numbers) or numbers[index + 1] != number + 1:
            yield numbers[start], number + 1
            start = index + 1


def _camel(name: str) -> str:
    return "".join(part[:1].upper() + part[1:] for part in name.split("_"))


def _add_envelopes(made: FileDescriptorProto, kind: str) -> None:
    """Add the messages around objects: list, write request and watch event."""
    rows: dict[str, tuple[tuple[str, int, str], ...]] = {
        "List": (("metadata", _F.TYPE_MESSAGE, f"{_META}ListMeta"), ("items", _F.TYPE_MESSAGE, kind)),
        "WriteRequest": (("object", _F.TYPE_MESSAGE, kind), ("options", _F.TYPE_MESSAGE, f"{_META}WriteOptions")),
        "WatchEvent": (
            ("type", _F.TYPE_ENUM, f"{_META}WatchEventType"),
            ("object", _F.TYPE_MESSAGE, kind),
            ("resource_version", _F.TYPE_STRING, ""),
            ("initial_state_end", _F.TYPE_BOOL, ""),
        ),
    }
    for suffix, fields in rows.items():
        message = made.message_type.add(name=f"{kind}{suffix}")
        for number, (name, type_, type_name) in enumerate(fields, 1):
            label = _F.LABEL_REPEATED if name == "items" else _F.LABEL_OPTIONAL
            first, *rest = name.split("_")
            json_name = first + "".join(map(str.capitalize, rest))
            field = message.field.add(name=name, json_name=json_name, number=number, label=label, type=cast(Any, type_))
            if type_name:
                field.type_name = type_name


def _add_service(made: FileDescriptorProto, spec: CustomResourceDefinitionSpec, version: str, kind: str) -> None:
    service = made.service.add(name=service_names.service(spec.names))
    resource: Any = service.options.Extensions[cast(Any, annotations_pb2.resource)]
    resource.group, resource.version, resource.kind = spec.group, version, spec.names.kind
    resource.plural, resource.singular = spec.names.plural, spec.names.singular
    resource.namespaced = spec.scope == "Namespaced"
    write, several = f"{kind}WriteRequest", f"{kind}List"
    subresources = next(each.subresources for each in spec.versions if each.name == version)
    rows = {
        "Get": (f"{_META}GetRequest", kind),
        "List": (f"{_META}ListRequest", several),
        "Watch": (f"{_META}WatchRequest", f"{kind}WatchEvent"),
        "Create": (write, kind),
        "Update": (write, kind),
        "Patch": (f"{_META}PatchRequest", kind),
        "Apply": (write, kind),
        "Delete": (f"{_META}DeleteRequest", kind),
        "DeleteCollection": (f"{_META}DeleteCollectionRequest", several),
    }
    if subresources.HasField("status"):
        rows["UpdateStatus"] = (write, kind)
    if subresources.HasField("scale"):
        made.dependency.append("steersman/autoscaling/v1/scale.proto")
        scale = ".steersman.autoscaling.v1.Scale"
        rows["Scale"] = (f"{_META}ScaleRequest", kind)
        rows["GetScale"] = (f"{_META}GetRequest", scale)
        rows["UpdateScale"] = (f"{scale}WriteRequest", scale)
    for name, (request, response) in rows.items():
        service.method.add(name=name, input_type=request, output_type=response, server_streaming=name == "Watch")
