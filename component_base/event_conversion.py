"""Converts between the Events of events.k8s.io and the Events of the core group, as which both are stored."""

from __future__ import annotations

from google.protobuf.message import Message
from steersman.core.v1.event_pb2 import Event as CoreEvent
from steersman.events.v1.event_pb2 import Event

# Field names in the core group, and in events.k8s.io.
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
    """Convert an Event of the core group to events.k8s.io."""
    return _renamed(CoreEvent.FromString(data), Event(), dict(_NAMES))


def to_stored(data: bytes) -> bytes:
    """Convert an Event of events.k8s.io to the core group."""
    return _renamed(Event.FromString(data), CoreEvent(), {here: core for core, here in _NAMES})
