"""Values of custom resources that protobuf's fields cannot hold: `[]`, `{}`, `null` and very large whole numbers.

Each message of a custom kind has a hidden map from field numbers to notes. The field itself holds the closest value
that it can, so typed access and clients that do not know the map keep working:

    document                       field                    note
    hosts: []                      empty                    {}
    owner: null                    unset                    null
    ratio: 9007199254740993        9007199254740992.0       9007199254740993
    names: [a, null]               ["a", ""]                {"1":null}
    limits: {a: 1, b: null}        {"a": 1}                 {"b":null}
    size: 3, and now a string      unset                    =3
    (a required list is missing)   empty                    the empty string

The last row exists because a required list or map without a note is `[]` or `{}`: generated clients cannot say more.
A note counts only while its field holds the value of the table, so a client that sets the field overrides the note.

The map is added when a file is loaded, and is not part of `status.protos`. To other programs it is an unknown field.
"""

from __future__ import annotations

import json
from functools import cache
from typing import Any, Final

from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto

NAME, NUMBER = "steersman_exact_values", 499_999_990
ABSENT: Final = object()
"""The value of a field that a document lacks."""

EMPTY, MISSING, _NULL = "{}", "", "null"
# Begins the note for a value of another type, which was stored before the schema changed.
MISFIT = "="
# A double holds every whole number up to here.
WHOLE_MAX = 2**53
_ENTRY = "SteersmanExactValuesEntry"
_INT_OR_STRING = "steersman.meta.v1.IntOrString"
_RAW = "steersman.meta.v1.RawExtension"
_F = FieldDescriptorProto


def add_field(message: DescriptorProto) -> None:
    """Add the hidden map to a message and to the messages nested in it."""
    for nested in message.nested_type:
        if not nested.options.map_entry:
            add_field(nested)
    names = {name for field in message.field for name in (field.name, field.json_name)}
    names |= {nested.name for nested in message.nested_type}
    if not message.field or names & {NAME, _ENTRY} or any(field.number == NUMBER for field in message.field):
        return
    entry = message.nested_type.add(name=_ENTRY)
    entry.options.map_entry = True
    entry.field.add(name="key", json_name="key", number=1, label=_F.LABEL_OPTIONAL, type=_F.TYPE_INT64)
    entry.field.add(name="value", json_name="value", number=2, label=_F.LABEL_OPTIONAL, type=_F.TYPE_STRING)
    message.field.add(
        name=NAME, json_name=f"{NAME}*", number=NUMBER, label=_F.LABEL_REPEATED, type=_F.TYPE_MESSAGE, type_name=_ENTRY
    )


def is_hidden(field: FieldDescriptor) -> bool:
    """Return whether a field is the hidden map."""
    return field.number == NUMBER and field.name == NAME


@cache
def has_notes(descriptor: Descriptor) -> bool:
    """Return whether a message type has the hidden map."""
    field = descriptor.fields_by_number.get(NUMBER)
    return field is not None and is_hidden(field)


def notes_of(message: Any) -> Any:
    """Return the notes of a message that has the hidden map, by field number. Changing them changes the message."""
    return getattr(message, NAME)


def split(field: FieldDescriptor, value: Any) -> tuple[Any, str | None]:
    """Return the value that a field can hold for a value of a document, and the note if one is needed."""
    if value is None:
        return None, _NULL
    held = _held(field)
    if not field.is_repeated:
        return (_closest(held, value), str(value)) if _is_inexact(held, value) else (value, None)
    is_map = held is not field
    if not isinstance(value, dict if is_map else list):
        return value, None
    entries = value.items() if isinstance(value, dict) else enumerate(value)
    special = {key: item for key, item in entries if _is_inexact(held, item)}
    if not special:
        return value, None if value else EMPTY
    closest = value.copy()
    for key, item in special.items():
        if is_map and item is None:
            del closest[key]
        else:
            closest[key] = _closest(held, item)
    return closest, json.dumps({str(key): item for key, item in special.items()}, sort_keys=True, separators=(",", ":"))


def misfit_note(value: object) -> str:
    """Return the note for a value that its field cannot hold. Raises TypeError or ValueError unless it is JSON."""
    text = json.dumps(value, sort_keys=True, separators=(",", ":"), allow_nan=False, ensure_ascii=False)
    # Encoding refuses half of a surrogate pair.
    return MISFIT + text.encode().decode()


def joined(field: FieldDescriptor, value: Any, note: str) -> Any:
    """Return the value of a document for a field's plain value and its note. `ABSENT` stands for none, in and out.

    Notes come from clients; an invalid or outdated one is ignored.
    """
    if note in (_NULL, MISSING):
        return value if value is not ABSENT or note == MISSING else None
    try:
        noted = json.loads(note.removeprefix(MISFIT))
    except (ValueError, RecursionError):
        return value
    if note.startswith(MISFIT):
        return noted if value is ABSENT else value
    held = _held(field)
    if not field.is_repeated:
        return noted if noted is not None and _stands_for(held, value, noted) else value
    if not isinstance(noted, dict):
        return value
    if held is field:
        items = [] if value is ABSENT else value
        return [
            noted[str(index)] if str(index) in noted and _stands_for(held, item, noted[str(index)]) else item
            for index, item in enumerate(items)
        ]
    entries = {} if value is ABSENT else dict(value)
    for key, item in noted.items():
        if key not in entries if item is None else _stands_for(held, entries.get(key), item):
            entries[key] = item
    return dict(sorted(entries.items()))


@cache
def _held(field: FieldDescriptor) -> FieldDescriptor:
    """Return the field that describes the values of a map; another field itself."""
    entry = field.message_type
    return entry.fields_by_name["value"] if entry is not None and entry.GetOptions().map_entry else field


def _type_name(field: FieldDescriptor) -> str:
    return field.message_type.full_name if field.message_type is not None else ""


def _is_inexact(held: FieldDescriptor, value: object) -> bool:
    if value is None:
        return _type_name(held) != _RAW
    # Beyond 64 bits, Kubernetes has doubles too.
    if type(value) is not int or not -(2**63) <= value < 2**63:
        return False
    if held.cpp_type == FieldDescriptor.CPPTYPE_DOUBLE:
        return abs(value) > WHOLE_MAX
    return not -(2**31) <= value < 2**31 and _type_name(held) == _INT_OR_STRING


def _closest(held: FieldDescriptor, value: int | None) -> Any:
    """Return the plain value that a field holds in place of a null or a large number."""
    if _type_name(held) == _INT_OR_STRING:
        return 0 if value is None else str(value)
    if value is not None:
        return float(value)
    if held.message_type is not None:
        return {}
    return {FieldDescriptor.CPPTYPE_STRING: "", FieldDescriptor.CPPTYPE_BOOL: False}.get(held.cpp_type, 0)


def _stands_for(held: FieldDescriptor, value: Any, noted: Any) -> bool:
    return _is_inexact(held, noted) and bool(value == _closest(held, noted))
