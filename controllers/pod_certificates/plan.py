"""The answer to a request for a pod's certificate."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from cryptography import x509
from cryptography.hazmat.primitives import serialization
from steersman.certificates.v1.pod_certificate_request_pb2 import PodCertificateRequest, PodCertificateRequestStatus
from steersman.clock import to_timestamp
from steersman.rules.validation.signers import DENIED, FAILED, ISSUED, SECONDS_MIN
from steersman.server.pki import Authority, renewal_time

from component_base.certificates.pod_identity import spiffe_id

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

# Tolerates clock skew between machines. The apiserver accepts 5 minutes.
BACKDATED = timedelta(minutes=2)


def answer(
    request: PodCertificateRequest, pod: Pod | None, authority: Authority, now: datetime
) -> PodCertificateRequestStatus:
    """Return the status of an answered request.

    Args:
        request: the PodCertificateRequest.
        pod: the pod that it names; None: it does not exist.
        authority: the CA.
        now: the time.
    """
    why = _find_refusal(request, pod)
    if why:
        return _decided(DENIED, "NotThePod", why, now)
    spec = request.spec
    # Certificates have whole seconds.
    begin = now.replace(microsecond=0) - BACKDATED
    identity = x509.UniformResourceIdentifier(spiffe_id(request.metadata.namespace, spec.service_account_name))
    certificate = authority.certify(
        x509.load_der_x509_csr(spec.stub_pkcs10_request).public_key(),
        x509.Name([]),
        x509.SubjectAlternativeName([identity]),
        begin=begin,
        end=begin + timedelta(seconds=spec.max_expiration_seconds),
    )
    if certificate.not_valid_after_utc - begin < timedelta(seconds=SECONDS_MIN):
        return _decided(FAILED, "AuthorityExpired", "the certificate of the CA ends within the hour", now)
    made = _decided(ISSUED, "Issued", "", now)
    made.certificate_chain = certificate.public_bytes(serialization.Encoding.PEM).decode()
    made.not_before.CopyFrom(to_timestamp(begin))
    made.not_after.CopyFrom(to_timestamp(certificate.not_valid_after_utc))
    made.begin_refresh_at.CopyFrom(to_timestamp(renewal_time(certificate), whole_seconds=True))
    return made


def _find_refusal(request: PodCertificateRequest, pod: Pod | None) -> str:
    """Return why the pod does not have the requested identity; empty if it has.

    The apiserver checks this for nodes, but other users may have the permission to create requests.
    """
    spec = request.spec
    if pod is None or pod.metadata.uid != spec.pod_uid:
        return f"there is no pod {spec.pod_name!r} with uid {spec.pod_uid}"
    if pod.spec.service_account_name != spec.service_account_name:
        return f"the pod runs as {pod.spec.service_account_name!r}"
    if pod.spec.node_name != spec.node_name:
        return f"the pod is not bound to node {spec.node_name!r}"
    return ""


def _decided(type_: str, reason: str, message: str, now: datetime) -> PodCertificateRequestStatus:
    made = PodCertificateRequestStatus()
    stamp = to_timestamp(now, whole_seconds=True)
    made.conditions.add(type=type_, status="True", reason=reason, message=message, last_transition_time=stamp)
    return made
