"""CertificateSigningRequests. `admission/certificates.py` records the requester and authorizes signing."""

from __future__ import annotations

from typing import ClassVar

from steersman.certificates.v1.certificate_signing_request_pb2 import CertificateSigningRequest
from steersman.errors import FieldViolation
from steersman.rules.validation import certificates as validation
from steersman.rules.validation.names import violation
from steersman.rules.validation.rbac import name as path_part
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class CertificateSigningRequestStrategy(Strategy[CertificateSigningRequest]):
    """Requests are immutable, and a decision or certificate cannot be removed."""

    message = CertificateSigningRequest
    fields: ClassVar = {"spec.signerName": lambda request: str(request.spec.signer_name)}

    @override
    def prepare_update(self, new: CertificateSigningRequest, old: CertificateSigningRequest) -> None:
        new.spec.CopyFrom(old.spec)

    @override
    def prepare_status_update(self, new: CertificateSigningRequest, old: CertificateSigningRequest) -> None:
        # Approvals and denials are set by UpdateApproval only.
        kept = [each for each in old.status.conditions if each.type in validation.DECISIONS]
        added = [each for each in new.status.conditions if each.type not in validation.DECISIONS]
        del new.status.conditions[:]
        new.status.conditions.extend([*kept, *added])

    @override
    def validate(self, obj: CertificateSigningRequest) -> list[FieldViolation]:
        return validation.request(obj)

    @override
    def validate_name(self, name: str) -> list[FieldViolation]:
        return path_part("metadata.name", name)

    @override
    def validate_status_update(
        self, new: CertificateSigningRequest, old: CertificateSigningRequest
    ) -> list[FieldViolation]:
        found = validation.conditions(new, old)
        if new.status.certificate != old.status.certificate:
            if old.status.certificate:
                return found + violation("status.certificate", "field is immutable")
            if not any(condition.type == "Approved" for condition in new.status.conditions):
                found += violation("status.certificate", "the request is not approved")
            found += validation.certificate(new.status.certificate)
        return found

    @override
    def bumps_generation(self, new: CertificateSigningRequest, old: CertificateSigningRequest) -> bool:
        return False
