"""Events of the group events.k8s.io: the Events of the core group with other field names and stricter validation."""

from __future__ import annotations

from typing import ClassVar

from steersman.core.v1.event_pb2 import Event as CoreEvent
from steersman.errors import FieldViolation
from steersman.events.v1.event_pb2 import Event
from steersman.rules.validation import event as validation
from typing_extensions import override

from apiserver.registry.strategy import StorageConversion, Strategy
from component_base.event_conversion import from_stored, to_stored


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
