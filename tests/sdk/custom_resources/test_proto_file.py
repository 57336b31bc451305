"""Messages made from schemas, and the numbers of their fields over time."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest
from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto, FileDescriptorProto
from hypothesis import given
from hypothesis import strategies as st
from steersman import kinds
from steersman._crd_descriptors.proto_file import proto_file
from steersman.custom_resources.kind import CustomKind, kinds_of
from steersman.messages import codec
from steersman.rules.validation import custom_resource_definition as rules

from tests.apiserver.custom_resources.definitions import definition, version

STRING, INTEGER = {"type": "string"}, {"type": "integer"}
JSON = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}


def spec_of(properties: dict[str, Any], previous: Sequence[FileDescriptorProto] = ()) -> DescriptorProto:
    return file_of(properties, previous).message_type[0].nested_type[0]


def file_of(properties: dict[str, Any], previous: Sequence[FileDescriptorProto] = ()) -> FileDescriptorProto:
    schema = {"type": "object", "properties": {"spec": {"type": "object", "properties": properties}}}
    return proto_file(definition().spec, "v1", schema, previous)


def numbers(message: DescriptorProto) -> dict[str, int]:
    return {field.json_name: field.number for field in message.field}


def kind_of(properties: dict[str, Any]) -> CustomKind:
    """Return the kind with these fields in its spec."""
    made = definition(version(spec={"type": "object", "properties": properties}))
    rules.default(made)
    rules.complete_status(made)
    assert rules.validate(made) == []
    [kind] = kinds_of(made)
    return kind


def test_fields_keep_their_numbers_and_lost_numbers_are_reserved() -> None:
    first = file_of({"a": STRING, "b": STRING, "c": STRING})
    second = file_of({"d": STRING, "c": STRING, "a": STRING}, [first])
    spec = second.message_type[0].nested_type[0]
    assert numbers(spec) == {"d": 4, "c": 3, "a": 1}
    assert [(span.start, span.end) for span in spec.reserved_range] == [(2, 3)]
    third = spec_of({"b": STRING}, [second])
    assert numbers(third) == {"b": 5}
    assert [(span.start, span.end) for span in third.reserved_range] == [(1, 5)]


def test_another_type_is_another_field() -> None:
    first = file_of({"a": STRING, "b": {"type": "object", "properties": {"x": STRING}}})
    second = spec_of({"a": INTEGER, "b": {"type": "array", "items": STRING}}, [first])
    assert numbers(second) == {"a": 3, "b": 4}


def test_a_new_property_can_have_the_name_of_an_old_field() -> None:
    first = file_of({"cronSpec": STRING})
    assert [field.name for field in first.message_type[0].nested_type[0].field] == ["cron_spec"]
    second = spec_of({"cronSpec": STRING, "cron_spec": STRING}, [first])
    assert numbers(second) == {"cronSpec": 1, "cron_spec": 2}
    assert len({field.name for field in second.field}) == 2


def test_fields_of_fields_keep_their_numbers_when_the_field_gets_another_name() -> None:
    inner = {"type": "object", "properties": {"b": STRING, "c": STRING}}
    first = file_of({"cronSpec": inner})
    less = {"type": "object", "properties": {"c": STRING}}
    second = spec_of({"cronSpec": less, "cron_spec": STRING}, [first])
    assert numbers(second.nested_type[0]) == {"c": 2}


def test_root_fields_have_the_numbers_of_built_in_kinds() -> None:
    schema = {"type": "object", "properties": {"data": STRING, "status": JSON, "spec": JSON}}
    root = proto_file(definition().spec, "v1", schema, []).message_type[0]
    assert {field.name: field.number for field in root.field} == {"metadata": 1, "spec": 2, "status": 3, "data": 4}


@pytest.mark.parametrize(
    ("schema", "value"),
    [
        (STRING, ""),
        (INTEGER, 2**60),
        ({"type": "integer", "format": "int32"}, 0),
        ({"type": "number"}, 0.5),
        ({"type": "boolean"}, False),
        ({"x-kubernetes-int-or-string": True}, "50%"),
        ({"x-kubernetes-int-or-string": True}, 5),
        (JSON, {"a": [1, {"b": None}]}),
        ({"type": "array", "items": STRING}, ["a", ""]),
        ({"type": "array", "items": {"type": "array", "items": INTEGER}}, [[1, 2], []]),
        ({"type": "array", "items": {"type": "object", "properties": {"a": STRING}}}, [{"a": "b"}, {}]),
        ({"type": "object", "additionalProperties": INTEGER}, {"a/b": 1, "": 0}),
        ({"type": "object", "additionalProperties": {"type": "array", "items": STRING}}, {"a": ["b"], "c": []}),
        (
            {"type": "object", "additionalProperties": {"type": "object", "properties": {"a": STRING}}},
            {"x": {"a": "b"}},
        ),
        (
            {"type": "object", "properties": {"a": STRING}, "x-kubernetes-preserve-unknown-fields": True},
            {"a": "b", "c": [1]},
        ),
    ],
    ids=str,
)
def test_values_survive_in_messages(schema: dict[str, Any], value: Any) -> None:
    message = kind_of({"value": schema}).message
    made = codec.decode(message, {"spec": {"value": value}})
    assert codec.encode(message.FromString(made.SerializeToString())) == {"spec": {"value": value}}


PRINTABLE = st.characters(exclude_categories=["C", "Z"])


@given(st.lists(st.text(PRINTABLE, min_size=1, max_size=8), min_size=1, max_size=12, unique=True))
def test_any_names_of_properties_become_fields(names: list[str]) -> None:
    message = kind_of({name: {"type": "object", "additionalProperties": STRING} for name in names}).message
    data = {"spec": {name: {"a": name} for name in names}}
    assert codec.encode(codec.decode(message, data)) == data


def test_names_like_those_of_generated_entries_do_not_collide() -> None:
    inner = {"type": "object", "properties": {"a": STRING}}
    message = kind_of({"fooEntry": inner, "foo": {"type": "object", "additionalProperties": inner}}).message
    data = {"spec": {"fooEntry": {"a": "1"}, "foo": {"x": {"a": "2"}}}}
    assert codec.encode(codec.decode(message, data)) == data


def test_a_kind_is_found_by_its_messages() -> None:
    kind = kind_of({"a": STRING})
    kinds.add(kind)
    try:
        assert kinds.of(kind.message()) is kind
        assert kinds.by_name("ct" if "ct" in kind.short_names else "crontabs") is kind
    finally:
        kinds.remove(kind)
    with pytest.raises(kinds.UnknownKindError):
        kinds.by_name("crontabs")
    assert all(field.label != FieldDescriptorProto.LABEL_REQUIRED for field in spec_of({"a": STRING}).field)
