"""Messages as plain data in Kubernetes' JSON form, and back.

The descriptors define the form: `json_name` contains the names, the `inline` option merges a message's fields into its
parent, `google.protobuf.Timestamp` is an RFC 3339 string, `StringValue` a quantity, and `IntOrString` an integer or a
string. Decoding reports all errors with their paths, not only the first.

For custom kinds `encode(decode(cls, document))` equals the document, with its `[]`, `{}`, `null` and whole numbers;
only `metadata` is treated as in built-in kinds. Their messages have a hidden field for that
(`messages/exact_values.py`). It is in the descriptor and in `ListFields()`, but `field_named` never returns it, and
documents never contain it.
"""

from __future__ import annotations

import base64
import binascii
import json
import re
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cache
from typing import TYPE_CHECKING, Any, TypeVar

from google.protobuf.descriptor import Descriptor, EnumDescriptor, FieldDescriptor
from google.protobuf.message import Message
from typing_extensions import override

from steersman import kinds
from steersman.messages import exact_values, older_versions
from steersman.messages.conversion import is_inline as is_inline
from steersman.messages.conversion import semantics as semantics

if TYPE_CHECKING:
    from google.protobuf.timestamp_pb2 import Timestamp

    from steersman.messages.types import Time

M = TypeVar("M", bound=Message)
Path = tuple[str | int, ...]

_INTEGER_RANGES = {
    FieldDescriptor.CPPTYPE_INT32: (-(2**31), 2**31 - 1),
    FieldDescriptor.CPPTYPE_INT64: (-(2**63), 2**63 - 1),
    FieldDescriptor.CPPTYPE_UINT32: (0, 2**32 - 1),
    FieldDescriptor.CPPTYPE_UINT64: (0, 2**64 - 1),
}
_ZEROS = {FieldDescriptor.CPPTYPE_STRING: "", FieldDescriptor.CPPTYPE_BOOL: False}
_TIMESTAMP = "google.protobuf.Timestamp"
_STRING_VALUE = "google.protobuf.StringValue"
_INT_OR_STRING = "steersman.meta.v1.IntOrString"
_OBJECT_META = "steersman.meta.v1.ObjectMeta"
# Messages that Kubernetes writes as the list in their field `items`. Both forms are read.
STRING_LISTS = frozenset(
    {
        *(f"steersman.{area}.v1.ExtraValue" for area in ("authentication", "authorization", "certificates")),
        "steersman.authentication.v1.AttestationValue",
    }
)
# Messages that hold JSON of any form as bytes.
_JSON = frozenset({"steersman.meta.v1.FieldsV1", "steersman.meta.v1.RawExtension"})


@dataclass(frozen=True)
class DataProblem:
    """An error in plain data: its path, of names and indexes, and the message."""

    path: Path
    text: str

    def __str__(self) -> str:
        return f"{show_path(self.path)}: {self.text}" if self.path else self.text


class DecodeError(ValueError):
    """Plain data is not an object of the kind.

    Attributes:
        problems: all errors, at least one.
    """

    def __init__(self, problems: list[DataProblem]) -> None:
        super().__init__("; ".join(map(str, problems)))
        self.problems = problems


class UnknownObjectKindError(DecodeError):
    """The data is an object of an unknown kind."""


def show_path(path: Path) -> str:
    """Return the text form of a path, such as `spec.containers[0].image`."""
    text = ""
    for part in path:
        if isinstance(part, int):
            text += f"[{part}]"
        elif part and all(c.isalnum() or c in "_-" for c in part):
            text += f".{part}" if text else part
        else:
            text += f"[{part}]"
    return text


def read_path(text: str) -> Path:
    """Parse the text form of a path, such as `spec.containers[0].image`. The inverse of `show_path`."""
    parts: list[str | int] = []
    for index, name in re.findall(r"\[([^\]]*)\]|([^.\[\]]+)", text):
        if name:
            parts.append(name)
        else:
            parts.append(int(index) if index.isdecimal() else index)
    return tuple(parts)


@dataclass(frozen=True)
class _Shape:
    """The plain form of a message type: each name with the path to its field."""

    fields: Mapping[str, tuple[tuple[FieldDescriptor, ...], FieldDescriptor]]
    """JSON name -> (inline messages to go through, the field)."""

    others: FieldDescriptor | None = None
    """The map for the fields that the message does not define."""

    is_exact: bool = False
    """True if the message has notes for the values that its fields cannot hold."""


@cache
def _shape(descriptor: Descriptor) -> _Shape:
    fields: dict[str, tuple[tuple[FieldDescriptor, ...], FieldDescriptor]] = {}
    others = None
    for field in descriptor.fields:
        if _holds_other_fields(field):
            others = field
        elif is_inline(field):
            for name, (way, inner) in _shape(field.message_type).fields.items():
                fields[name] = ((field, *way), inner)
        elif not exact_values.is_hidden(field):
            fields[field.json_name] = ((), field)
    return _Shape(fields, others, exact_values.has_notes(descriptor))


def value_of_map(field: FieldDescriptor) -> FieldDescriptor:
    """Return the field that describes a map's values."""
    assert field.message_type is not None
    return field.message_type.fields_by_name["value"]


@cache
def _holds_other_fields(field: FieldDescriptor) -> bool:
    """Return whether the field is a map of the fields that its message does not define."""
    return semantics(field).other_fields


@cache
def is_map(field: FieldDescriptor) -> bool:
    """Return whether the field is a protobuf map."""
    entry = field.message_type
    return bool(field.is_repeated and entry is not None and entry.GetOptions().map_entry)


def field_named(descriptor: Any, name: str) -> tuple[tuple[FieldDescriptor, ...], FieldDescriptor] | None:
    """Return the field with a JSON name, and the inline fields that lead to it; None if there is none."""
    return _shape(descriptor).fields.get(name)


def describe(value: object) -> str:
    """Describe a value for messages: its type, and the value if it is short."""
    if value is None:
        return "null"
    if isinstance(value, bool):
        return f"the boolean {str(value).lower()}"
    if isinstance(value, (int, float)):
        return f"the number {value}"
    if isinstance(value, str):
        return f"the string {value!r}" if len(value) <= 60 else "a string"
    if isinstance(value, Mapping):
        return "a mapping"
    if isinstance(value, list):
        return "a list"
    return type(value).__name__


# --- plain data -> message ------------------------------------------------------------------------------------------


def decode(
    message_class: type[M],
    data: object,
    *,
    on_unknown: Callable[[DataProblem], None] | None = None,
    is_part: bool = False,
    keeps_misfits: bool = False,
) -> M:
    """Convert plain data to a message.

    Ignores `apiVersion` and `kind` at the top.

    Args:
        message_class: class of the message.
        data: a mapping.
        on_unknown: called with each unknown field; without it, unknown fields are errors.
        is_part: whether it is a part of an object, where `apiVersion` and `kind` are fields like others.
        keeps_misfits: in a custom kind, keep values of another type as notes, for the schema to judge.

    Raises:
        DecodeError: the data is invalid; it lists all errors.
    """
    decoder = (_MisfitDecoder if keeps_misfits and _shape(message_class.DESCRIPTOR).is_exact else _Decoder)(on_unknown)
    message = message_class()
    if not isinstance(data, Mapping):
        raise DecodeError([DataProblem((), f"expected a mapping, got {describe(data)}")])
    ignored = () if is_part else ("apiVersion", "kind")
    decoder.message(message, {k: v for k, v in data.items() if k not in ignored}, ())
    if decoder.problems:
        raise DecodeError(decoder.problems)
    return message


def decode_object(data: object, *, on_unknown: Callable[[DataProblem], None] | None = None) -> Message:
    """Convert plain data with apiVersion and kind to a message of that kind.

    Raises:
        DecodeError: the kind is missing or unknown, or the data is invalid.
    """
    if not isinstance(data, Mapping):
        raise DecodeError([DataProblem((), f"expected an object with apiVersion and kind, got {describe(data)}")])
    data = older_versions.converted(data)
    missing = [
        DataProblem((name,), "required: it says which kind of object this is")
        for name in ("apiVersion", "kind")
        if not isinstance(data.get(name), str) or not data[name]
    ]
    if missing:
        raise DecodeError(missing)
    try:
        kind = kinds.by_api(data["apiVersion"], data["kind"])
    except kinds.UnknownKindError:
        others = [k.api_version for k in kinds.every() if k.kind == data["kind"]]
        if others:
            text = f"{data['kind']} is served as {', '.join(others)}, not as {data['apiVersion']}"
            raise DecodeError([DataProblem(("apiVersion",), text)]) from None
        text = f"unknown kind {data['kind']!r} in {data['apiVersion']}{_meant(data['kind'])}"
        if kinds.discovery_failure():
            text = f"{data['kind']!r} is not built in, and custom kinds cannot be read: {kinds.discovery_failure()}"
        raise UnknownObjectKindError([DataProblem(("kind",), text)]) from None
    return decode(kind.message, data, on_unknown=on_unknown)


class _Decoder:
    def __init__(self, on_unknown: Callable[[DataProblem], None] | None) -> None:
        self.problems: list[DataProblem] = []
        self._on_unknown = on_unknown

    def fail(self, path: Path, text: str) -> None:
        self.problems.append(DataProblem(path, text))

    def message(self, message: Message, data: Mapping[Any, Any], path: Path) -> None:
        shape = _shape(message.DESCRIPTOR)
        fields = shape.fields
        for name, value in data.items():
            here = (*path, name if isinstance(name, str) else str(name))
            found = fields.get(name) if isinstance(name, str) else None
            if found is None and shape.others is not None:
                self.field(message, shape.others, {name: value}, path)
                continue
            if found is None:
                problem = DataProblem(here, unknown_field(str(name), list(fields)))
                if self._on_unknown is not None:
                    self._on_unknown(problem)
                else:
                    self.problems.append(problem)
                continue
            way, field = found
            if shape.is_exact and not _is_metadata(field):
                value, note = exact_values.split(field, value)
                if note is not None:
                    exact_values.notes_of(message)[field.number] = note
            if value is None:
                continue
            target = message
            for step in way:
                target = getattr(target, step.name)
                target.SetInParent()
            self.field(target, field, value, here)
        if shape.is_exact:
            for field in _always(message.DESCRIPTOR):
                if field.json_name not in data:
                    exact_values.notes_of(message)[field.number] = exact_values.MISSING

    def field(self, target: Message, field: FieldDescriptor, value: object, path: Path) -> None:
        if is_map(field):
            if not isinstance(value, Mapping):
                self.fail(path, f"expected a mapping, got {describe(value)}")
                return
            container = getattr(target, field.name)
            value_field = value_of_map(field)
            for key, item in value.items():
                key = _key(key)
                here = (*path, str(key))
                if not isinstance(key, str):
                    self.fail(here, f"expected a string as the key, got {describe(key)}; put it in quotes")
                elif value_field.message_type is not None:
                    self.element(container.get_or_create(key), item, here)
                else:
                    scalar = self.scalar(value_field, "" if item is None else item, here)
                    if scalar is not None:
                        container[key] = scalar
            return
        if field.is_repeated:
            if not isinstance(value, list):
                self.fail(path, f"expected a list, got {describe(value)}")
                return
            container = getattr(target, field.name)
            for index, item in enumerate(value):
                here = (*path, index)
                if field.message_type is not None:
                    self.element(container.add(), item, here)
                else:
                    scalar = self.scalar(field, _ZEROS.get(field.cpp_type, 0) if item is None else item, here)
                    if scalar is not None:
                        container.append(scalar)
            return
        if field.message_type is not None:
            inner = getattr(target, field.name)
            inner.SetInParent()
            self.value_message(inner, value, path)
            return
        scalar = self.scalar(field, value, path)
        if scalar is not None:
            setattr(target, field.name, scalar)

    def element(self, message: Message, value: object, path: Path) -> None:
        """Decode an element of a list or map. As in Go, null is the zero value, which templates often produce."""
        if value is not None or message.DESCRIPTOR.full_name in _JSON:
            self.value_message(message, value, path)

    def value_message(self, message: Any, value: Any, path: Path) -> None:
        name = message.DESCRIPTOR.full_name
        if name == _STRING_VALUE:
            if isinstance(value, bool) or not isinstance(value, (str, int, float)):
                self.fail(path, f'expected a quantity such as "500m" or "1Gi", got {describe(value)}')
            else:
                message.value = str(value)
        elif name == _INT_OR_STRING:
            if isinstance(value, str):
                message.type, message.str_val = 1, value
            elif isinstance(value, int) and not isinstance(value, bool) and -(2**31) <= value < 2**31:
                message.type, message.int_val = 0, value
                message.SetInParent()
            else:
                self.fail(path, f"expected an integer or a string, got {describe(value)}")
        elif name == _TIMESTAMP:
            try:
                message.FromDatetime(_moment(value))
            except (ValueError, OverflowError):
                self.fail(path, f'expected a time such as "2026-01-31T12:00:00Z", got {describe(value)}')
        elif name in _JSON:
            try:
                message.raw = json.dumps(value, separators=(",", ":"), allow_nan=False).encode()
            except (TypeError, ValueError):
                self.fail(path, "expected a value that JSON can hold")
        elif name in STRING_LISTS and isinstance(value, list):
            self.message(message, {"items": value}, path)
        elif isinstance(value, Mapping):
            self.message(message, self._without_type(message, value, path), path)
        else:
            self.fail(path, f"expected a mapping, got {describe(value)}")

    def _without_type(self, message: Message, data: Mapping[Any, Any], path: Path) -> Mapping[Any, Any]:
        """Return the data of a nested object without its apiVersion and kind, as in volumeClaimTemplates."""
        if "kind" not in data and "apiVersion" not in data:
            return data
        try:
            kind = kinds.of(message)
        except kinds.UnknownKindError:
            return data
        for name, wanted in (("apiVersion", kind.api_version), ("kind", kind.kind)):
            if data.get(name) not in (None, "", wanted):
                self.fail((*path, name), f"expected {wanted!r}, got {describe(data[name])}")
        return {name: value for name, value in data.items() if name not in ("apiVersion", "kind")}

    def scalar(self, field: FieldDescriptor, value: object, path: Path) -> Any:
        kind = field.cpp_type
        if field.type == FieldDescriptor.TYPE_BYTES:
            try:
                if isinstance(value, str):
                    return base64.b64decode("".join(value.split()), validate=True)
            except (binascii.Error, ValueError):
                pass
            self.fail(path, f"expected base64, got {describe(value)}")
            return None
        if kind == FieldDescriptor.CPPTYPE_STRING:
            if isinstance(value, str):
                if value.isascii() or _is_unicode(value):
                    return value
                self.fail(path, "expected text, got a string with half of a surrogate pair")
                return None
            hint = "; put it in quotes" if isinstance(value, (int, float, bool)) else ""
            self.fail(path, f"expected a string, got {describe(value)}{hint}")
            return None
        if kind == FieldDescriptor.CPPTYPE_BOOL:
            if isinstance(value, bool):
                return value
            self.fail(path, f"expected true or false, got {describe(value)}")
            return None
        if kind in _INTEGER_RANGES:
            low, high = _INTEGER_RANGES[kind]
            if isinstance(value, float) and value.is_integer():
                value = int(value)
            if isinstance(value, bool) or not isinstance(value, int):
                self.fail(path, f"expected an integer, got {describe(value)}")
                return None
            if not low <= value <= high:
                self.fail(path, f"expected an integer from {low} to {high}, got {value}")
                return None
            return value
        if field.enum_type is not None:
            return self.enum(field.enum_type, value, path)
        if isinstance(value, (int, float)) and not isinstance(value, bool) and abs(value) <= sys.float_info.max:
            return float(value)
        self.fail(path, f"expected a number, got {describe(value)}")
        return None

    def enum(self, enum: EnumDescriptor, value: object, path: Path) -> int | None:
        """Return the number of a value by its name. Only requests have enums; Kubernetes' objects have strings."""
        if isinstance(value, str) and value in enum.values_by_name:
            return int(enum.values_by_name[value].number)
        self.fail(path, f"expected one of {', '.join(enum.values_by_name)}; got {describe(value)}")
        return None


class _MisfitDecoder(_Decoder):
    """Notes a value of the wrong type in the innermost field that contains it."""

    _failures = 0

    @override
    def fail(self, path: Path, text: str) -> None:
        self._failures += 1
        super().fail(path, text)

    @override
    def field(self, target: Message, field: FieldDescriptor, value: object, path: Path) -> None:
        failures = self._failures
        problems = len(self.problems)
        super().field(target, field, value, path)
        if (
            self._failures == failures
            or not _shape(target.DESCRIPTOR).is_exact
            or _is_metadata(field)
            or _holds_other_fields(field)
        ):
            return
        notes = exact_values.notes_of(target)
        exact = exact_values.joined(field, value, notes[field.number]) if field.number in notes else value
        try:
            note = exact_values.misfit_note(exact)
        except (TypeError, ValueError):
            return
        target.ClearField(field.name)
        notes[field.number] = note
        self._failures = failures
        del self.problems[problems:]


def _is_metadata(field: FieldDescriptor) -> bool:
    return field.message_type is not None and field.message_type.full_name == _OBJECT_META


def _key(key: object) -> object:
    """Return a map's key as text, as Kubernetes converts numbers and booleans in YAML."""
    if isinstance(key, bool):
        return str(key).lower()
    return str(key) if isinstance(key, int) else key


def _is_unicode(text: str) -> bool:
    try:
        text.encode()
    except UnicodeEncodeError:
        return False
    return True


def unknown_field(name: str, known: list[str]) -> str:
    """Return the error for an unknown field, with the closest known name."""
    import difflib

    close = difflib.get_close_matches(name, known, n=1, cutoff=0.6)
    same = [k for k in known if k.lower() == name.lower()]
    if same or close:
        return f"unknown field; did you mean {(same or close)[0]!r}?"
    return "unknown field"


def _meant(kind: str) -> str:
    """Return the existing kind that is most similar to an unknown one."""
    import difflib

    close = difflib.get_close_matches(kind, sorted({each.kind for each in kinds.every()}), n=1, cutoff=0.6)
    return f"; did you mean {close[0]!r}?" if close else ""


def _moment(value: object) -> datetime:
    if not isinstance(value, str):
        raise ValueError(value)
    moment = datetime.fromisoformat(value)
    if moment.tzinfo is None:
        raise ValueError(value)
    return moment.astimezone(UTC)


# --- message -> plain data ------------------------------------------------------------------------------------------


def encode(message: Message) -> dict[str, Any]:
    """Return a message as plain data without unset fields, in the order of the descriptor."""
    data: dict[str, Any] = {}
    _encode_into(message, data)
    return data


def encode_object(message: Message) -> dict[str, Any]:
    """Return an object as plain data with its `apiVersion` and `kind` in front.

    Raises:
        UnknownKindError: the message is not an object.
    """
    kind = kinds.of(message)
    return {"apiVersion": kind.api_version, "kind": kind.kind, **encode(message)}


def encode_field(message: Message, field: FieldDescriptor) -> Any:
    """Return one field of a message as `encode` has it; `exact_values.ABSENT` if it has none."""
    value = getattr(message, field.name)
    found: Any = exact_values.ABSENT
    if len(value) if field.is_repeated else message.HasField(field.name):
        found = _encode_field(field, value)
    note = exact_values.notes_of(message).get(field.number) if _shape(message.DESCRIPTOR).is_exact else None
    if note is None and field.is_repeated and semantics(field).always:
        note = exact_values.EMPTY
    return found if note is None else exact_values.joined(field, found, note)


def _encode_field(field: FieldDescriptor, value: Any) -> Any:
    if is_map(field):
        value_field = value_of_map(field)
        return {key: _encode_value(value_field, value[key]) for key in sorted(value)}
    return [_encode_value(field, item) for item in value] if field.is_repeated else _encode_value(field, value)


@cache
def _always(descriptor: Descriptor) -> tuple[FieldDescriptor, ...]:
    """Return the fields that are written even if they are zero."""
    return tuple(field for field in descriptor.fields if semantics(field).always)


def _encode_into(message: Message, data: dict[str, Any]) -> None:
    for field in _always(message.DESCRIPTOR):
        if field.is_repeated:
            data[field.json_name] = {} if is_map(field) else []
        else:
            data[field.json_name] = (
                {} if field.message_type is not None else _encode_value(field, getattr(message, field.name))
            )
    for field, value in message.ListFields():
        if is_map(field):
            if exact_values.is_hidden(field):
                _join_notes(message, value, data)
            elif _holds_other_fields(field):
                data.update(_encode_field(field, value))
            else:
                data[field.json_name] = _encode_field(field, value)
        elif field.is_repeated:
            data[field.json_name] = [_encode_value(field, item) for item in value]
        elif is_inline(field):
            _encode_into(value, data)
        else:
            data[field.json_name] = _encode_value(field, value)


def _join_notes(message: Message, notes: Mapping[int, str], data: dict[str, Any]) -> None:
    """Put the exact values into the data of a message, whose other fields are in it: the notes come last."""
    fields: Any = message.DESCRIPTOR.fields_by_number
    for number in sorted(notes):
        field = fields.get(number)
        # Other versions of the kind have further fields.
        if field is None or _is_metadata(field) or field.json_name not in _shape(message.DESCRIPTOR).fields:
            continue
        is_set = len(getattr(message, field.name)) if field.is_repeated else message.HasField(field.name)
        value = exact_values.joined(field, data[field.json_name] if is_set else exact_values.ABSENT, notes[number])
        if value is exact_values.ABSENT:
            data.pop(field.json_name, None)
        else:
            data[field.json_name] = value


def _encode_value(field: FieldDescriptor, value: Any) -> Any:
    if field.enum_type is not None:
        known = field.enum_type.values_by_number.get(value)
        return known.name if known is not None else value
    if field.message_type is None:
        if type(value) is float:
            # JSON has one type of number, and Kubernetes writes whole ones without a fraction.
            return int(value) if value.is_integer() and abs(value) <= exact_values.WHOLE_MAX else value
        return base64.b64encode(value).decode() if field.type == FieldDescriptor.TYPE_BYTES else value
    return encode_value(value)


def encode_value(message: Any) -> Any:
    """Return a message as its field in a manifest has it: quantities, ports and times are text or numbers.

    Raises:
        ValueError: a field that holds JSON holds something else.
    """
    name = message.DESCRIPTOR.full_name
    if name == _STRING_VALUE:
        return message.value
    if name == _INT_OR_STRING:
        return message.str_val if message.type == 1 else message.int_val
    if name == _TIMESTAMP:
        return show_time(message)
    if name in _JSON:
        return json.loads(message.raw or b"{}")
    return encode(message)


def show_time(stamp: Timestamp | Time) -> str:
    """Return a timestamp in Kubernetes' form: whole seconds, or microseconds if there are any."""
    moment = stamp.ToDatetime(tzinfo=UTC)
    return moment.isoformat(timespec="microseconds" if stamp.nanos else "seconds").replace("+00:00", "Z")
