"""Events of the group events.k8s.io: the Events of the core group with other field names and stricter validation."""

from __future__ import annotations

from typing import ClassVar

from google.protobuf.message import Message
from steersman.core.v1.event_pb2 import Event as CoreEvent
from steersman.errors import FieldViolation
from steersman.events.v1.event_pb2 import Event
from steersman.rules.validation import event as validation
from typing_extensions import override

from apiserver.registry.strategy import StorageConversion, Strategy

# Field names in the core group, and in this one.
_NAMES = (
    ("metadata", "metadata"),
    ("event_time", "event_time"),
    ("series", "series"),
    ("reporting_component", "reporting_controller"),
    ("reporting_instance", "reporting_instance"),
    ("action", "action"),
    ("reason", "reason"),
    ("involved_object", "regarding"),
    ("related", "related"),
    ("message", "note"),
    ("type", "type"),
    ("source", "deprecated_source"),
    ("first_timestamp", "deprecated_first_timestamp"),
    ("last_timestamp", "deprecated_last_timestamp"),
    ("count", "deprecated_count"),
)


def _renamed(source: Message, target: Message, names: dict[str, str]) -> bytes:
    for field, value in source.ListFields():
        name = names[field.name]
        if field.message_type is None:
            setattr(target, name, value)
        else:
            # Through bytes, because the message types can differ, with the same fields.
            part = getattr(target, name)
            part.SetInParent()
            part.MergeFromString(value.SerializeToString())
    data: bytes = target.SerializeToString()
    return data


def from_stored(data: bytes) -> bytes:
    """Convert an Event of the core group to this group."""
    return _renamed(CoreEvent.FromString(data), Event(), dict(_NAMES))


def to_stored(data: bytes) -> bytes:
    """Convert an Event of this group to the core group."""
    return _renamed(Event.FromString(data), CoreEvent(), {here: core for core, here in _NAMES})


class EventV1Strategy(Strategy[Event]):
    """Stored as Events of the core group."""

    message = Event
    conversion = StorageConversion(CoreEvent, from_stored, to_stored)
    fields: ClassVar = {
        "regarding.kind": lambda event: str(event.regarding.kind),
        "regarding.namespace": lambda event: str(event.regarding.namespace),
        "regarding.name": lambda event: str(event.regarding.name),
        "regarding.uid": lambda event: str(event.regarding.uid),
        "regarding.apiVersion": lambda event: str(event.regarding.api_version),
        "reason": lambda event: str(event.reason),
        "reportingController": lambda event: str(event.reporting_controller),
        "type": lambda event: str(event.type),
    }

    @override
    def validate(self, obj: Event) -> list[FieldViolation]:
        return validation.place(obj)

    @override
    def validate_create(self, obj: Event) -> list[FieldViolation]:
        return validation.created(obj)

    @override
    def validate_update(self, new: Event, old: Event) -> list[FieldViolation]:
        return validation.event_update(new, old)
