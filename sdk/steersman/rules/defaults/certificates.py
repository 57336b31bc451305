"""Defaults of the certificates of pods."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.certificates.v1 import PodCertificateRequest, PodCertificateRequestSpec
    from steersman.core.v1 import PodCertificateProjection

SECONDS = 86400


def pod_request(request: PodCertificateRequest) -> None:
    """Set the defaults of a PodCertificateRequest."""
    lifetime(request.spec)


def lifetime(wanted: PodCertificateRequestSpec | PodCertificateProjection) -> None:
    """Set the maximum lifetime in a request or in a pod's volume."""
    if not wanted.HasField("max_expiration_seconds"):
        wanted.max_expiration_seconds = SECONDS
