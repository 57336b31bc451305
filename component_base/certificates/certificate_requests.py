"""Requests for certificates of users and servers, through the API."""

from __future__ import annotations

import asyncio
from contextlib import aclosing, suppress
from datetime import datetime
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key
from steersman.certificates.v1.certificate_signing_request_pb2 import CertificateSigningRequest
from steersman.client import Api
from steersman.meta.v1.requests_pb2 import DELETED
from steersman.server.pki import key_pem, new_key, renewal_time, signing_request, write_private

from component_base.certificates.certificate_manager import KUBELET_CLIENT, KUBELET_SERVING
from component_base.certificates.renewal import WARNING_TIME

SIGNING_S = 15 * 60.0
# Annotation of a request: an earlier certificate for the same key, as PEM.
PREDECESSOR = "steersman.io/predecessor"


class RequestRefusedError(Exception):
    """A CertificateSigningRequest was denied or failed. The message has its reason."""


async def request_identity(
    api: Api, signer: str, subject: x509.Name, names: x509.SubjectAlternativeName | None = None
) -> bytes:
    """Request a certificate for a new key, and wait until it is signed; return both as PEM.

    Args:
        api: client whose user may request the certificate.
        signer: signer name, such as `KUBELET_CLIENT`.
        subject: user and groups.
        names: hosts of a server.

    Raises:
        RequestRefusedError: the request was denied, or failed.
        ApiError: it could not be made.
    """
    return await _request(api, CertificateSigningRequest(), signer, subject, names, new_key())


async def request_successor(api: Api, identity: bytes) -> bytes:
    """Request a node's expired identity again, with a join token. Returns and raises as `request_identity`.

    The request is signed with the old key, because a token alone must not take over a node that exists.
    """
    certificate = x509.load_pem_x509_certificate(identity)
    key = load_pem_private_key(identity, password=None)
    if not isinstance(key, EllipticCurvePrivateKey):
        raise RequestRefusedError("the key of the expired certificate is not an ECDSA key")
    request = CertificateSigningRequest()
    request.metadata.annotations[PREDECESSOR] = certificate.public_bytes(Encoding.PEM).decode()
    return await _request(api, request, KUBELET_CLIENT, certificate.subject, None, key)


async def _request(
    api: Api,
    request: CertificateSigningRequest,
    signer: str,
    subject: x509.Name,
    names: x509.SubjectAlternativeName | None,
    key: EllipticCurvePrivateKey,
) -> bytes:
    request.metadata.generate_name = "csr-"
    request.spec.signer_name = signer
    request.spec.request = signing_request(subject, key, names)
    request.spec.usages.extend(("digital signature", "server auth" if signer == KUBELET_SERVING else "client auth"))
    made = await api.certificatesigningrequests.create(request)
    return await _signed(api, made.metadata.name) + key_pem(key)


async def _signed(api: Api, name: str) -> bytes:
    """Wait for the signed certificate of a request."""
    async with aclosing(api.certificatesigningrequests.watch(name=name)) as events:
        async for event in events:
            if event.type == DELETED:
                break
            status = event.object.status if event.object is not None else None
            if status is None:
                continue
            if status.certificate:
                return bytes(status.certificate)
            for condition in status.conditions:
                if condition.type in ("Denied", "Failed"):
                    raise RequestRefusedError(f"{name}: {condition.reason}: {condition.message}")
    raise RequestRefusedError(f"{name} was deleted before it was signed")


def renewal_time_of(path: Path) -> datetime:
    """Return when the certificate in a file should be renewed. Raises OSError and ValueError."""
    return renewal_time(_certificate_in(path))


def ends_soon(path: Path, now: datetime) -> datetime | None:
    """Return when the certificate in a file ends, if that is soon; otherwise None. Raises OSError and ValueError."""
    end = _certificate_in(path).not_valid_after_utc
    return end if now >= end - WARNING_TIME else None


async def renew(api: Api, path: Path, signer: str) -> datetime:
    """Replace the certificate in a file, and its key, by new ones with the same names; return when they end.

    Raises:
        RequestRefusedError: the request was denied, or failed.
        ApiError: it could not be made.
        TimeoutError: it was not signed in time.
    """
    present, names = _certificate_in(path), None
    with suppress(x509.ExtensionNotFound):
        names = present.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    async with asyncio.timeout(SIGNING_S):
        renewed = await request_identity(api, signer, present.subject, names)
    write_private(path, renewed)
    return x509.load_pem_x509_certificate(renewed).not_valid_after_utc


def _certificate_in(path: Path) -> x509.Certificate:
    return x509.load_pem_x509_certificate(path.read_bytes())
