"""Converts the arguments of messages to those of protobuf's constructors.

    Volume(name="v", config_map={"name": "y"})          fields of inlined messages, as in manifests
    ResourceRequirements(requests={"cpu": "250m"})      quantities
    ServicePort(port=80, target_port="http")            an integer or a string
    DeploymentSpec(selector={"matchLabels": labels})    names of manifests in dictionaries

Each descriptor is looked at once. The result of a conversion are dictionaries, from which protobuf makes the messages.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from decimal import Decimal
from functools import cache
from typing import Any, NamedTuple, cast

from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.message import Message
from google.protobuf.message_factory import GetMessageClass

from steersman.messages import exact_values
from steersman.meta.v1 import annotations_pb2

Convert = Callable[[Any], Any]
# protobuf refuses them for a list.
_NO_LIST = (str, bytes, dict, int, float)
# Adds a converted value to the arguments of protobuf's constructor.
Rule = Callable[[dict[str, Any], Any], None]

_QUANTITY = "google.protobuf.StringValue"
_INT_OR_STRING = "steersman.meta.v1.IntOrString"


class Field(NamedTuple):
    """A field by one of its names.

    Attributes:
        name: the field's own name.
        way: names of the inlined messages that lead to the field.
        descriptor: the field's descriptor.
    """

    name: str
    way: tuple[str, ...]
    descriptor: FieldDescriptor


@cache
def semantics(field: FieldDescriptor) -> annotations_pb2.FieldSemantics:
    """Return how manifests, patches and server-side apply treat a field."""
    extension: Any = annotations_pb2.field
    return cast(annotations_pb2.FieldSemantics, field.GetOptions().Extensions[extension])


@cache
def is_inline(field: FieldDescriptor) -> bool:
    """Return whether manifests have the fields of this message in its parent."""
    return field.message_type is not None and semantics(field).inline


@cache
def fields_of(descriptor: Descriptor) -> dict[str, Field]:
    """Return the fields of a message by their names in Python and in manifests, with those of inlined messages."""
    found: dict[str, Field] = {}
    for field in descriptor.fields:
        if is_inline(field):
            for name, inner in fields_of(field.message_type).items():
                found[name] = inner._replace(way=(field.name, *inner.way))
    # Own fields win over those of inlined messages.
    for field in descriptor.fields:
        if not exact_values.is_hidden(field):
            found[field.json_name] = found[field.name] = Field(field.name, (), field)
    return found


class _Inlined(dict[str, Any]):
    """The fields of an inlined message that were given one by one."""


class Converter:
    """Converts the arguments of one message class; most need nothing, and cost one look."""

    def __init__(self, descriptor: Descriptor) -> None:
        """Create a converter, which looks at the descriptor when it is first used."""
        self._descriptor = descriptor
        # Only the names whose values need something.
        self._rules: dict[str, Rule] | None = None

    def __call__(self, values: Any) -> Any:
        """Return the arguments of protobuf's constructor for those of a person; other values as they are."""
        if not isinstance(values, dict):
            return values
        rules = self._rules
        if rules is None:
            rules = self._rules = {name: rule for name, rule in self._rules_of_fields() if rule is not None}
        if rules.keys().isdisjoint(values):
            return values
        made: dict[str, Any] = {}
        for name, value in values.items():
            rule = rules.get(name)
            if rule is None:
                made[name] = value
            elif value is not None:
                rule(made, value)
        return made

    def _rules_of_fields(self) -> Iterator[tuple[str, Rule | None]]:
        for name, field in fields_of(self._descriptor).items():
            convert = _conversion(field.descriptor)
            if exact_values.has_notes(self._descriptor):
                yield name, _exact_rule(field.descriptor, convert)
            elif field.way or is_inline(field.descriptor):
                yield name, _inline_rule(field, convert)
            elif convert is not None:
                yield name, _rule(field.name, convert)
            elif name != field.name:
                yield name, _rule(field.name, lambda value: value)


@cache
def converter_of(descriptor: Descriptor) -> Convert:
    """Return the conversion of values for a message type."""
    special = {_QUANTITY: _quantity, _INT_OR_STRING: _int_or_string}
    return special.get(descriptor.full_name) or Converter(descriptor)


def _conversion(field: FieldDescriptor) -> Convert | None:
    """Return the conversion of a field's values; None if protobuf takes all that people write."""
    entry = field.message_type
    if entry is None:
        return _texts if field.is_repeated and field.cpp_type == FieldDescriptor.CPPTYPE_STRING else None
    if not field.is_repeated:
        return converter_of(entry)
    if not entry.GetOptions().map_entry:
        each = converter_of(entry)
        return lambda values: values if isinstance(values, _NO_LIST) else [each(value) for value in values]
    if entry.fields_by_name["value"].message_type is None:
        return None
    one = converter_of(entry.fields_by_name["value"].message_type)
    return lambda values: {key: one(value) for key, value in values.items()} if hasattr(values, "items") else values


def _rule(name: str, convert: Convert) -> Rule:
    def rule(made: dict[str, Any], value: Any) -> None:
        made[name] = convert(value)

    return rule


def _exact_rule(field: FieldDescriptor, convert: Convert | None) -> Rule:
    """Return the rule for a field of a custom kind, which keeps `[]`, `{}` and large numbers as a document does."""

    def rule(made: dict[str, Any], value: Any) -> None:
        value, note = (value, None) if semantics(field).other_fields else exact_values.split(field, value)
        if note is not None:
            made.setdefault(exact_values.NAME, {})[field.number] = note
        made[field.name] = value if convert is None else convert(value)

    return rule


def _inline_rule(field: Field, convert: Convert | None) -> Rule:
    """Return the rule for a field of an inlined message, or for that message itself. Only one of both can be given."""

    def rule(made: dict[str, Any], value: Any) -> None:
        for step in field.way:
            inner = made.setdefault(step, _Inlined())
            if not isinstance(inner, _Inlined):
                raise TypeError(f"{field.name} is a part of {step}: give only one of them")
            made = inner
        if field.name in made:
            raise TypeError(f"{field.name} is given beside its own fields: give only one of them")
        made[field.name] = value if convert is None else convert(value)

    return rule


def _texts(values: object) -> object:
    if isinstance(values, str):
        # protobuf would take each character.
        raise TypeError("expected a list")
    return values


def _quantity(value: object) -> object:
    if isinstance(value, str):
        return {"value": value}
    if isinstance(value, (int, float, Decimal)) and not isinstance(value, bool):
        return {"value": str(value)}
    return value


def _int_or_string(value: object) -> object:
    if isinstance(value, str):
        return {"type": 1, "str_val": value}
    if isinstance(value, int) and not isinstance(value, bool):
        return {"type": 0, "int_val": value}
    return value


def message_of(descriptor: Descriptor, value: object) -> Message:
    """Return a message of a type from a message of the same type or from what people write for it.

    Raises:
        TypeError: the value is something else.
    """
    converted = converter_of(descriptor)(value)
    message_class = GetMessageClass(descriptor)
    if isinstance(converted, message_class):
        return converted
    if isinstance(converted, dict):
        return message_class(**converted)
    raise TypeError(f"expected a {descriptor.name}, got {value!r}")
