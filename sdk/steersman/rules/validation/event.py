"""Rules of events. The group events.k8s.io has stricter ones than the core group."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.meta import one_of, unchanged
from steersman.rules.validation.names import violation

if TYPE_CHECKING:
    from steersman.core.v1 import Event as CoreEvent
    from steersman.events.v1 import Event

CHARACTERS_MAX = 128
NOTE_BYTES_MAX = 1024
_OLD = ("deprecated_source", "deprecated_first_timestamp", "deprecated_last_timestamp", "deprecated_count")


def core(obj: CoreEvent) -> list[FieldViolation]:
    """Return the violations in an event of the core group, which must be in the namespace of its object."""
    about = obj.involved_object.namespace
    if obj.metadata.namespace != (about or "default") and not (not about and obj.metadata.namespace):
        return violation("involvedObject.namespace", f"{about!r} is not the event's namespace")
    return []


def created(obj: Event) -> list[FieldViolation]:
    """Return the violations in a new event."""
    found: list[FieldViolation] = []
    if not obj.HasField("event_time"):
        found += violation("eventTime", "required")
    if obj.reporting_controller:
        found += names.label_key("reportingController", obj.reporting_controller)
    for name in ("reporting_controller", "reporting_instance", "action", "reason"):
        shown, value = obj.DESCRIPTOR.fields_by_name[name].json_name, getattr(obj, name)
        if not value:
            found += violation(shown, "required")
        elif len(value) > CHARACTERS_MAX:
            found += violation(shown, f"{len(value)} characters, at most {CHARACTERS_MAX}")
    if len(obj.note.encode()) > NOTE_BYTES_MAX:
        found += violation("note", f"{len(obj.note.encode())} bytes, at most {NOTE_BYTES_MAX}")
    found += one_of("type", obj.type, ("Normal", "Warning"))
    for field, value in obj.ListFields():
        if field.name in _OLD and (field.message_type is None or value.ListFields()):
            found += violation(field.json_name, "is for events of the core group")
    return found


def place(obj: Event) -> list[FieldViolation]:
    """Require that an event is in the namespace of its object."""
    about, here = obj.regarding.namespace, obj.metadata.namespace
    if about and about != here:
        return violation("regarding.namespace", f"{about!r} is not the event's namespace")
    return []


def event_update(new: Event, old: Event) -> list[FieldViolation]:
    """Return the changes to an event that are not allowed: all but its count and times."""
    return unchanged(new, old, "", besides=("metadata", "series"))
