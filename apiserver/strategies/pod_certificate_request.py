"""PodCertificateRequests. `admission/certificates.py` authorizes signing."""

from __future__ import annotations

from typing import ClassVar

from steersman.certificates.v1.pod_certificate_request_pb2 import PodCertificateRequest
from steersman.errors import FieldViolation
from steersman.rules.defaults import certificates as defaults
from steersman.rules.validation import pod_certificates as validation
from steersman.rules.validation.names import violation
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class PodCertificateRequestStrategy(Strategy[PodCertificateRequest]):
    """Requests are immutable, and so are their answers."""

    message = PodCertificateRequest
    status_metadata = ()
    fields: ClassVar = {
        "spec.signerName": lambda request: str(request.spec.signer_name),
        "spec.podName": lambda request: str(request.spec.pod_name),
        "spec.nodeName": lambda request: str(request.spec.node_name),
    }

    @override
    def default(self, obj: PodCertificateRequest) -> None:
        defaults.pod_request(obj)

    @override
    def validate_create(self, obj: PodCertificateRequest) -> list[FieldViolation]:
        return validation.request(obj)

    @override
    def validate_update(self, new: PodCertificateRequest, old: PodCertificateRequest) -> list[FieldViolation]:
        return [] if new.spec == old.spec else violation("spec", "field is immutable")

    @override
    def validate_status_update(self, new: PodCertificateRequest, old: PodCertificateRequest) -> list[FieldViolation]:
        return validation.answer(new, old)

    @override
    def bumps_generation(self, new: PodCertificateRequest, old: PodCertificateRequest) -> bool:
        return False
