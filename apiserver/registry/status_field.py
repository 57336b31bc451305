"""The status of an object, wherever its message has it.

In a built-in kind it is a message. The schema of a custom kind may make it a map, leave it among the preserved unknown
fields, or lack it.
"""

from __future__ import annotations

from typing import Any

from google.protobuf.message import Message
from steersman.messages import codec, exact_values

_NAME = "status"


def _preserved(obj: Message) -> Any:
    """Return the map with the unknown fields of an object; an empty one if it keeps none."""
    fields = (field for field in obj.DESCRIPTOR.fields if codec.semantics(field).other_fields)
    return next((getattr(obj, field.name) for field in fields), {})


def status_of(obj: Any) -> object:
    """Return the status, to compare it with another one."""
    return obj.status if _NAME in obj.DESCRIPTOR.fields_by_name else _preserved(obj).get(_NAME)


def clear_status(obj: Any) -> None:
    """Remove the status."""
    if _NAME in obj.DESCRIPTOR.fields_by_name:
        obj.ClearField(_NAME)
    elif _NAME in (preserved := _preserved(obj)):
        del preserved[_NAME]


def copy_status(obj: Any, source: Any) -> None:
    """Replace the status with the status of another object of the kind."""
    clear_status(obj)
    field = obj.DESCRIPTOR.fields_by_name.get(_NAME)
    if field is None:
        if (status := status_of(source)) is not None:
            _preserved(obj)[_NAME] = status
    elif field.is_repeated:
        obj.status.MergeFrom(source.status)
    elif source.HasField(_NAME):
        if field.message_type is not None:
            obj.status.CopyFrom(source.status)
        else:
            obj.status = source.status
    if field is not None and exact_values.has_notes(obj.DESCRIPTOR):
        note = exact_values.notes_of(source).get(field.number, "")
        if note.startswith(exact_values.MISFIT):
            exact_values.notes_of(obj)[field.number] = note
