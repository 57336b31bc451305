"""Events."""

from __future__ import annotations

from typing import ClassVar

from steersman.core.v1.event_pb2 import Event
from steersman.errors import FieldViolation
from steersman.rules.validation import event as validation
from steersman.rules.validation.names import path_segment
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class EventStrategy(Strategy[Event]):
    """Field selectors, and validation."""

    message = Event
    fields: ClassVar = {
        "involvedObject.kind": lambda event: str(event.involved_object.kind),
        "involvedObject.namespace": lambda event: str(event.involved_object.namespace),
        "involvedObject.name": lambda event: str(event.involved_object.name),
        "involvedObject.uid": lambda event: str(event.involved_object.uid),
        "involvedObject.apiVersion": lambda event: str(event.involved_object.api_version),
        "reason": lambda event: str(event.reason),
        "reportingComponent": lambda event: str(event.reporting_component),
        "source": lambda event: str(event.source.component or event.reporting_component),
        "type": lambda event: str(event.type),
    }

    @override
    def validate(self, obj: Event) -> list[FieldViolation]:
        return validation.core(obj)

    @override
    def validate_name(self, name: str) -> list[FieldViolation]:
        return path_segment("metadata.name", name)
