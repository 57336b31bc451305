"""The first connection of a machine that joins: makes sure that it speaks to the right cluster.

The certificate that the apiserver presents has to be signed by the CA in the join token. Nothing is sent before that,
so a wrong server never sees the bootstrap token. Then the CA's certificate is read over this connection.
"""

from __future__ import annotations

import asyncio
import socket
import ssl
from datetime import datetime

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding
from steersman import client, errors
from steersman.client import Api
from steersman.config import Context

from host.errors import ClusterError
from host.membership.join_token import JoinToken

SERVER_NAME = "apiserver"
# The kernel of a slow machine accepts connections at once, but its apiserver may take long for the handshake.
CONNECT_S, HANDSHAKE_S = 10.0, 60.0


class WrongCluster(ClusterError):
    """No apiserver of the token's cluster answers at the address; the message says what does."""

    heading = "the cluster of this token does not answer:\n"


def _presented_certificate(address: str) -> x509.Certificate:
    """Return the certificate that a server presents, without trusting it. Raises OSError."""
    host, _, port = address.rpartition(":")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols(["h2"])
    with socket.create_connection((host.strip("[]"), int(port)), CONNECT_S) as plain:
        plain.settimeout(HANDSHAKE_S)
        with context.wrap_socket(plain) as tls:
            return x509.load_der_x509_certificate(tls.getpeercert(True) or b"")


def check_server(certificate: x509.Certificate, token: JoinToken, now: datetime) -> None:
    """Check that a certificate is an apiserver's of the token's cluster.

    Raises:
        WrongCluster: it is not.
    """
    try:
        algorithm = certificate.signature_hash_algorithm
        if algorithm is None:
            raise InvalidSignature
        token.authority_key().verify(certificate.signature, certificate.tbs_certificate_bytes, ec.ECDSA(algorithm))
    except (InvalidSignature, UnsupportedAlgorithm) as error:
        raise WrongCluster(
            "its certificate is not signed by the CA in the token: the token is for a different cluster"
        ) from error
    try:
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        hosts = names.get_values_for_type(x509.DNSName)
    except x509.ExtensionNotFound:
        hosts = []
    if SERVER_NAME not in hosts:
        raise WrongCluster(f"it is not an apiserver; its certificate is for {certificate.subject.rfc4514_string()}")
    if not certificate.not_valid_before_utc <= now <= certificate.not_valid_after_utc:
        raise WrongCluster(
            f"its certificate is valid from {certificate.not_valid_before_utc:%Y-%m-%d %H:%M} to "
            f"{certificate.not_valid_after_utc:%Y-%m-%d %H:%M} UTC, and the clock here says {now:%Y-%m-%d %H:%M}"
        )


def select_authority(published: bytes, token: JoinToken) -> bytes:
    """Return the certificates of the token's CA among published ones, as PEM.

    They come from a ConfigMap, to which others may have added their own CA.

    Raises:
        WrongCluster: there is none.
    """
    try:
        known = x509.load_pem_x509_certificates(published)
    except ValueError:
        known = []
    selected = [each.public_bytes(Encoding.PEM) for each in known if each.public_key() == token.authority_key()]
    if not selected:
        raise WrongCluster("the ConfigMap kube-system/kube-root-ca.crt does not contain the CA in the token")
    return b"".join(selected)


async def find_authority(servers: str, token: JoinToken, now: datetime) -> bytes:
    """Return the certificate of the cluster's CA as PEM.

    Args:
        servers: addresses of apiservers, "host:port", separated by commas. The first that answers is asked.
        token: the join token.
        now: the current time.

    Raises:
        WrongCluster: no server answers, or it belongs to another cluster.
        ApiError: the cluster refused the token.
    """
    failures = []
    for address in servers.split(","):
        try:
            certificate = await asyncio.to_thread(_presented_certificate, address)
            check_server(certificate, token, now)
        except (OSError, ValueError, WrongCluster) as error:
            failures.append(f"{address}: {error}")
            continue
        trusted = certificate.public_bytes(Encoding.PEM)
        async with connect(address, trusted, token) as api:
            found = await api.configmaps.get("kube-root-ca.crt", namespace="kube-system")
        return select_authority(found.data["ca.crt"].encode(), token)
    raise WrongCluster("\n".join(failures))


def connect(servers: str, authority: bytes, token: JoinToken) -> Api:
    """Return a client that authenticates with the join token."""
    context = Context(name="join", server=servers, server_name=SERVER_NAME, authority=authority, token=token.bootstrap)
    return client.connect(context)


def explain(error: errors.ApiError) -> str:
    """Return what to do about an error of the cluster while joining."""
    if isinstance(error, errors.Unauthenticated):
        return f"the cluster refused the token: {error.message}; run steer token create on a control plane"
    return error.message
