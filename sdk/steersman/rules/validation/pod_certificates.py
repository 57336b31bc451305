"""Rules of the certificates of pods and of trust bundles."""

from __future__ import annotations

import re
from datetime import timedelta
from typing import TYPE_CHECKING

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

from steersman.clock import from_timestamp
from steersman.errors import FieldViolation
from steersman.rules.validation import meta, names
from steersman.rules.validation.names import violation
from steersman.rules.validation.signers import (
    DENIED,
    FAILED,
    ISSUED,
    KEY_TYPES,
    SECONDS_MIN,
    lifetime,
    signer_name,
    user_annotations,
)

if TYPE_CHECKING:
    from steersman.certificates.v1 import ClusterTrustBundle, PodCertificateRequest

ANSWERS = (ISSUED, DENIED, FAILED)
# Nodes renew a certificate neither at once nor in its last minutes.
REFRESH_MARGIN = timedelta(minutes=10)

_UID_CHARACTERS_MAX = 128
_REQUEST_BYTES_MAX = 10 * 1024
_CHAIN_BYTES_MAX = 10 * 1024
_BUNDLE_BYTES_MAX = 1024 * 1024
_CERTIFICATE = re.compile(r"-----BEGIN ([^-\n]*)-----\s*([^\n]*)")


def request(obj: PodCertificateRequest) -> list[FieldViolation]:
    """Return the violations in a PodCertificateRequest."""
    spec = obj.spec
    found = signer_name("spec.signerName", spec.signer_name)
    found += names.subdomain("spec.podName", spec.pod_name)
    found += names.subdomain("spec.serviceAccountName", spec.service_account_name)
    found += names.subdomain("spec.nodeName", spec.node_name)
    for name in ("pod_uid", "service_account_uid", "node_uid"):
        if not 0 < len(getattr(spec, name)) <= _UID_CHARACTERS_MAX:
            field = spec.DESCRIPTOR.fields_by_name[name].json_name
            found += violation(f"spec.{field}", f"needs 1 to {_UID_CHARACTERS_MAX} characters")
    found += lifetime("spec.maxExpirationSeconds", spec.signer_name, spec.max_expiration_seconds)
    found += user_annotations("spec.unverifiedUserAnnotations", spec.unverified_user_annotations)
    why = _find_fault(spec.stub_pkcs10_request)
    return found + (violation("spec.stubPKCS10Request", why) if why else [])


def _find_fault(request: bytes) -> str:
    """Return what is wrong with a PKCS #10 request; empty if nothing is."""
    if len(request) > _REQUEST_BYTES_MAX:
        return f"has more than {_REQUEST_BYTES_MAX} bytes"
    try:
        parsed = x509.load_der_x509_csr(request)
        key = parsed.public_key()
        # Before the signature, because a huge key takes long to check.
        if not _is_supported(key):
            return f"its key is none of {', '.join(KEY_TYPES)}"
        if not parsed.is_signature_valid:
            return "its signature is not by its own key"
        # A CA that copies names from requests would else sign whatever a node asks for.
        if list(parsed.subject) or list(parsed.extensions) or list(parsed.attributes):
            return "must contain a key only, without names and extensions"
    except (ValueError, TypeError, x509.UnsupportedGeneralNameType) as error:
        return f"not a DER certificate request: {error}"
    return ""


def _is_supported(key: object) -> bool:
    if isinstance(key, rsa.RSAPublicKey):
        return key.key_size in (3072, 4096)
    if isinstance(key, ec.EllipticCurvePublicKey):
        return isinstance(key.curve, (ec.SECP256R1, ec.SECP384R1, ec.SECP521R1))
    return isinstance(key, ed25519.Ed25519PublicKey)


def answer(new: PodCertificateRequest, old: PodCertificateRequest) -> list[FieldViolation]:
    """Return the violations in the status of a PodCertificateRequest."""
    status = new.status
    if old.status.conditions:
        same = status == old.status
        return [] if same else violation("status", "is immutable after the request is issued, denied or failed")
    found = meta.conditions("status.conditions", status.conditions)
    for index, condition in enumerate(status.conditions):
        here = f"status.conditions[{index}]"
        found += meta.one_of(f"{here}.type", condition.type, ANSWERS)
        found += meta.one_of(f"{here}.status", condition.status, ("True",))
    if len(status.conditions) > 1:
        found += violation("status.conditions", f"needs one of {', '.join(ANSWERS)}")
    if found:
        return found
    if [condition.type for condition in status.conditions] == [ISSUED]:
        return _issued(new)
    for descriptor, _ in status.ListFields():
        if descriptor.name != "conditions":
            found += violation(f"status.{descriptor.json_name}", f"can only be set with the condition {ISSUED}")
    return found


def _issued(obj: PodCertificateRequest) -> list[FieldViolation]:
    """Return the violations in an issued certificate: it is for the requested key, and its times are as stated."""
    status, spec = obj.status, obj.spec
    chain = "status.certificateChain"
    if len(status.certificate_chain) > _CHAIN_BYTES_MAX:
        return violation(chain, f"more than {_CHAIN_BYTES_MAX} bytes")
    try:
        leaf = certificates(status.certificate_chain)[0]
        key = x509.load_der_x509_csr(spec.stub_pkcs10_request).public_key()
        if leaf.public_key() != key:
            return violation(chain, "its first certificate is not for the requested key")
    except (ValueError, TypeError) as error:
        return violation(chain, str(error))
    found: list[FieldViolation] = []
    for name in ("not_before", "not_after", "begin_refresh_at"):
        if not status.HasField(name):
            found += violation(f"status.{status.DESCRIPTOR.fields_by_name[name].json_name}", "required")
    if found:
        return found
    begin, end = from_timestamp(status.not_before), from_timestamp(status.not_after)
    if begin != leaf.not_valid_before_utc:
        found += violation("status.notBefore", "is not that of the certificate")
    if end != leaf.not_valid_after_utc:
        found += violation("status.notAfter", "is not that of the certificate")
    seconds = (leaf.not_valid_after_utc - leaf.not_valid_before_utc).total_seconds()
    if not SECONDS_MIN <= seconds <= spec.max_expiration_seconds:
        why = f"its lifetime is {seconds:.0f} s, not from {SECONDS_MIN} to {spec.max_expiration_seconds}"
        found += violation(chain, why)
    if not begin + REFRESH_MARGIN <= from_timestamp(status.begin_refresh_at) <= end - REFRESH_MARGIN:
        found += violation("status.beginRefreshAt", "must be 10 minutes or more after notBefore and before notAfter")
    return found


def certificates(pem: str) -> list[x509.Certificate]:
    """Return the certificates of a PEM file that has nothing else, at least one.

    Raises:
        ValueError: the text contains something else.
    """
    for kind, first_line in _CERTIFICATE.findall(pem):
        if kind != "CERTIFICATE" or ":" in first_line:
            raise ValueError("must contain only PEM certificates without headers")
    return x509.load_pem_x509_certificates(pem.encode())


def bundle(obj: ClusterTrustBundle) -> list[FieldViolation]:
    """Return the violations in a ClusterTrustBundle."""
    signer, text, field = obj.spec.signer_name, obj.spec.trust_bundle, "spec.trustBundle"
    found = signer_name("spec.signerName", signer) if signer else []
    prefix = bundle_prefix(signer)
    if not obj.metadata.name.startswith(prefix):
        found += violation("metadata.name", f"must begin with {prefix} for this signer")
    found += names.subdomain("metadata.name", obj.metadata.name.removeprefix(prefix))
    if len(text) > _BUNDLE_BYTES_MAX:
        return found + violation(field, f"more than {_BUNDLE_BYTES_MAX} bytes")
    try:
        anchors = certificates(text)
    except ValueError as error:
        return found + violation(field, str(error))
    seen: set[x509.Certificate] = set()
    for index, each in enumerate(anchors):
        if each in seen:
            found += violation(field, f"certificate {index} is a duplicate")
        seen.add(each)
        if not _is_authority(each):
            found += violation(field, f"certificate {index} is not that of a CA")
    return found


def bundle_prefix(signer: str) -> str:
    """Return how the names of a signer's trust bundles begin; empty for bundles without a signer."""
    return f"{signer.replace('/', ':')}:" if signer else ""


def _is_authority(certificate: x509.Certificate) -> bool:
    try:
        return certificate.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
    except (x509.ExtensionNotFound, ValueError):
        return False
