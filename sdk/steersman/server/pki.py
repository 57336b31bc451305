"""A cluster's certificates: CAs, and one identity per component and user.

Names are Kubernetes': the common name is the user, organizations are groups (`system:node:n1` in `system:nodes`).
Keys are ECDSA P-256. An identity is one PEM file with the certificate and its key, readable by its owner only. Renewal
replaces it atomically, so certificate and key always match.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.types import CertificatePublicKeyTypes, PrivateKeyTypes
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from steersman._base import atomic_file

AUTHORITY_DAYS = 3650
IDENTITY_DAYS = 365
# Certificates are valid from a little earlier than now, to tolerate clock skew between machines.
BACKDATED = timedelta(minutes=10)
# Certificates are renewed at this share of their lifetime, which leaves a third of it for retries.
RENEWAL_SHARE = 2 / 3


class AuthorityError(ValueError):
    """The files do not contain a CA; the message names the file."""


@dataclass(frozen=True)
class Authority:
    """A certificate authority, in memory."""

    certificate: x509.Certificate
    key: ec.EllipticCurvePrivateKey

    @classmethod
    def create(cls, name: str, *, now: datetime) -> Authority:
        """Create a CA with a new key."""
        key = ec.generate_private_key(ec.SECP256R1())
        return cls(_self_signed(x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)]), key, now), key)

    @classmethod
    def read(cls, certificate: Path, key: Path) -> Authority:
        """Read PEM files.

        Raises:
            AuthorityError: the files do not contain a CA with its ECDSA key.
            OSError: they cannot be read.
        """
        try:
            return cls.parse(certificate.read_bytes(), key.read_bytes())
        except AuthorityError as error:
            raise AuthorityError(f"{certificate} and {key}: {error}") from error

    @classmethod
    def parse(cls, certificate: bytes, key: bytes) -> Authority:
        """Return the CA of a certificate and its key, both as PEM.

        Raises:
            AuthorityError: they are not a certificate with its ECDSA key.
        """
        try:
            private = serialization.load_pem_private_key(key, password=None)
            known = x509.load_pem_x509_certificate(certificate)
        except (ValueError, TypeError) as error:
            raise AuthorityError(f"no certificate with its key: {error}") from error
        if not isinstance(private, ec.EllipticCurvePrivateKey) or private.public_key() != known.public_key():
            raise AuthorityError("the key is not the ECDSA key of the certificate")
        return cls(known, private)

    def renewed(self, now: datetime) -> Authority:
        """Return the CA with a new certificate for the same key, so that issued certificates stay valid."""
        return Authority(_self_signed(self.certificate.subject, self.key, now), self.key)

    def pem(self) -> bytes:
        """Return the certificate."""
        return self.certificate.public_bytes(serialization.Encoding.PEM)

    def has_issued(self, certificate: x509.Certificate) -> bool:
        """Return whether this CA's key has signed a certificate."""
        try:
            certificate.verify_directly_issued_by(self.certificate)
        except (ValueError, TypeError, InvalidSignature):
            return False
        return True

    def issue(
        self,
        user: str,
        *,
        groups: Sequence[str] = (),
        hosts: Sequence[str] = (),
        now: datetime,
        days: float = IDENTITY_DAYS,
    ) -> tuple[bytes, bytes]:
        """Issue a certificate for clients and servers; return it and its key as PEM.

        Args:
            user: common name.
            groups: organizations.
            hosts: host names and addresses of the server.
            now: time of issue.
            days: its lifetime.
        """
        attributes = [x509.NameAttribute(NameOID.ORGANIZATION_NAME, group) for group in groups]
        attributes.append(x509.NameAttribute(NameOID.COMMON_NAME, user))
        names = alternative_names(hosts) if hosts else None
        return self._sign(x509.Name(attributes), names, now, timedelta(days=days))

    def reissue(self, certificate: x509.Certificate, *, now: datetime) -> tuple[bytes, bytes]:
        """Issue a certificate with the same subject, hosts and lifetime and a new key; return both as PEM."""
        try:
            names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        except x509.ExtensionNotFound:
            names = None
        lifetime = certificate.not_valid_after_utc - certificate.not_valid_before_utc - BACKDATED
        return self._sign(certificate.subject, names, now, lifetime)

    def _sign(
        self, subject: x509.Name, names: x509.SubjectAlternativeName | None, now: datetime, lifetime: timedelta
    ) -> tuple[bytes, bytes]:
        key = new_key()
        made = self.certify(key.public_key(), subject, names, begin=now - BACKDATED, end=now + lifetime)
        return made.public_bytes(serialization.Encoding.PEM), key_pem(key)

    def certify(
        self,
        key: CertificatePublicKeyTypes,
        subject: x509.Name,
        names: x509.SubjectAlternativeName | None,
        *,
        begin: datetime,
        end: datetime,
    ) -> x509.Certificate:
        """Sign a certificate for the holder of a key, for clients and servers. It ends no later than that of the CA."""
        builder = (
            x509.CertificateBuilder()
            .subject_name(subject)
            .issuer_name(self.certificate.subject)
            .public_key(key)
            .serial_number(x509.random_serial_number())
            .not_valid_before(begin)
            .not_valid_after(min(end, self.certificate.not_valid_after_utc))
            .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
            .add_extension(_key_usage(of_authority=False), critical=True)
            .add_extension(
                x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH, ExtendedKeyUsageOID.SERVER_AUTH]),
                critical=False,
            )
            .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(self.key.public_key()), critical=False)
        )
        if names is not None:
            # Certificates without a subject have their names in this extension only (RFC 5280, 4.2.1.6).
            builder = builder.add_extension(names, critical=not list(subject))
        return builder.sign(self.key, hashes.SHA256())


def _key_usage(*, of_authority: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=True,
        key_cert_sign=of_authority,
        crl_sign=of_authority,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )


def _self_signed(name: x509.Name, key: ec.EllipticCurvePrivateKey, now: datetime) -> x509.Certificate:
    return (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - BACKDATED)
        .not_valid_after(now + timedelta(days=AUTHORITY_DAYS))
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(_key_usage(of_authority=True), critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .sign(key, hashes.SHA256())
    )


def renewal_time(certificate: x509.Certificate) -> datetime:
    """Return the renewal time of a certificate, after two thirds of its lifetime."""
    begin, end = certificate.not_valid_before_utc, certificate.not_valid_after_utc
    return begin + (end - begin) * RENEWAL_SHARE


def new_key() -> ec.EllipticCurvePrivateKey:
    """Return a new private key."""
    return ec.generate_private_key(ec.SECP256R1())


def key_pem(key: PrivateKeyTypes) -> bytes:
    """Return a private key, unencrypted."""
    return key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


def alternative_names(hosts: Sequence[str]) -> x509.SubjectAlternativeName:
    """Return the host names and addresses of a server as its certificate has them."""
    return x509.SubjectAlternativeName([_alternative(host) for host in hosts])


def signing_request(
    subject: x509.Name, key: ec.EllipticCurvePrivateKey, names: x509.SubjectAlternativeName | None = None
) -> bytes:
    """Return a request for a certificate (PKCS #10) as PEM."""
    builder = x509.CertificateSigningRequestBuilder().subject_name(subject)
    if names is not None:
        builder = builder.add_extension(names, critical=False)
    return builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


def _alternative(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(host))
    except ValueError:
        return x509.DNSName(host)


def write_private(path: Path, content: bytes) -> None:
    """Replace a file atomically and durably with one that only its owner can read."""
    atomic_file.write(path, content, mode=atomic_file.PRIVATE)


def write_identity(
    folder: Path,
    name: str,
    authority: Authority,
    user: str,
    *,
    groups: Sequence[str] = (),
    hosts: Sequence[str] = (),
    now: datetime,
) -> Path:
    """Issue a certificate; write it with its key to `<name>.pem` in a folder, and return the path."""
    path = folder / f"{name}.pem"
    write_private(path, b"".join(authority.issue(user, groups=groups, hosts=hosts, now=now)))
    return path
