"""APIServices."""

from __future__ import annotations

from steersman.apiregistration.v1.api_service_pb2 import APIService
from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.api_service import api_service
from typing_extensions import override

from apiserver.registry.strategy import Strategy

HTTPS_PORT = 443


class APIServiceStrategy(Strategy[APIService]):
    """The name follows from group and version."""

    message = APIService
    status_metadata = ()

    @override
    def default(self, obj: APIService) -> None:
        if obj.spec.HasField("service") and not obj.spec.service.HasField("port"):
            obj.spec.service.port = HTTPS_PORT

    @override
    def validate_name(self, name: str) -> list[FieldViolation]:
        return names.path_segment("metadata.name", name)

    @override
    def validate(self, obj: APIService) -> list[FieldViolation]:
        return api_service(obj)
