"""Rules of requests for certificates."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from cryptography import x509

from steersman.errors import FieldViolation
from steersman.rules.validation.meta import STATUSES, one_of
from steersman.rules.validation.names import show, violation
from steersman.rules.validation.signers import signer_name

if TYPE_CHECKING:
    from steersman.certificates.v1 import CertificateSigningRequest

SECONDS_MIN = 600
USAGES = frozenset(
    {
        "signing",
        "digital signature",
        "content commitment",
        "key encipherment",
        "key agreement",
        "data encipherment",
        "cert sign",
        "crl sign",
        "encipher only",
        "decipher only",
        "any",
        "server auth",
        "client auth",
        "code signing",
        "email protection",
        "s/mime",
        "ipsec end system",
        "ipsec tunnel",
        "ipsec user",
        "timestamping",
        "ocsp signing",
        "microsoft sgc",
        "netscape sgc",
    }
)
DECISIONS = ("Approved", "Denied")
_BLOCK = re.compile(rb"-----BEGIN ([^-]*)-----\s*([^\n]*)")


def request(obj: CertificateSigningRequest) -> list[FieldViolation]:
    """Return the violations in a CertificateSigningRequest."""
    found: list[FieldViolation] = []
    spec = obj.spec
    try:
        signed = x509.load_pem_x509_csr(spec.request)
        if not signed.is_signature_valid:
            found += violation("spec.request", "its signature is not by its own key")
    except (ValueError, TypeError) as error:
        found += violation("spec.request", f"not a PEM certificate request: {error}")
    found += signer_name("spec.signerName", spec.signer_name)
    if spec.HasField("expiration_seconds") and spec.expiration_seconds < SECONDS_MIN:
        found += violation("spec.expirationSeconds", f"{spec.expiration_seconds} is less than {SECONDS_MIN}")
    if not spec.usages:
        found += violation("spec.usages", "required: at least one")
    seen: set[str] = set()
    for index, usage in enumerate(spec.usages):
        if usage not in USAGES:
            found += violation(f"spec.usages[{index}]", f"{show(usage)} is not a key usage")
        elif usage in seen:
            found += violation(f"spec.usages[{index}]", f"{usage} is a duplicate")
        seen.add(usage)
    return found


def conditions(new: CertificateSigningRequest, old: CertificateSigningRequest) -> list[FieldViolation]:
    """Require that decisions are not removed and do not contradict each other."""
    found: list[FieldViolation] = []
    types: set[str] = set()
    for index, condition in enumerate(new.status.conditions):
        at = f"status.conditions[{index}]"
        if not condition.type:
            found += violation(f"{at}.type", "required")
        lasts = condition.type in (*DECISIONS, "Failed")
        found += one_of(f"{at}.status", condition.status, ("True",) if lasts else STATUSES)
        if condition.type in types:
            found += violation(f"{at}.type", f"{condition.type} is a duplicate")
        types.add(condition.type)
    if set(DECISIONS) <= types:
        found += violation("status.conditions", "a request is approved or denied, not both")
    for condition in old.status.conditions:
        if condition.type in (*DECISIONS, "Failed") and condition.type not in types:
            found += violation("status.conditions", f"{condition.type} may not be unset")
    return found


def certificate(pem: bytes) -> list[FieldViolation]:
    """Return the violations in the issued certificates: one or more, as PEM."""
    try:
        x509.load_pem_x509_certificates(pem)
    except ValueError as error:
        return violation("status.certificate", f"not PEM certificates: {error}")
    for kind, first_line in _BLOCK.findall(pem):
        if kind != b"CERTIFICATE" or b":" in first_line:
            return violation("status.certificate", "must contain only PEM certificates without headers")
    return []
