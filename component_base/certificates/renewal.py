"""Renewal of the certificates in a folder, with the keys of their CAs.

    for file in renewal.read(folder, authorities):
        if now >= file.renewal_time:
            renewal.renew(file, now)

A renewed CA keeps its key, so that the certificates it has signed stay valid. A renewed identity gets a new key.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.x509.oid import NameOID
from steersman.server.pki import Authority, AuthorityError, renewal_time, write_private

# Remaining lifetime at which a certificate should have been renewed long ago.
WARNING_TIME = timedelta(days=30)


@dataclass(frozen=True)
class CertificateFile:
    """A certificate in a file.

    Attributes:
        path: the file.
        certificate: its content.
        authority: the CA that renews it; None if the CA's key is not available.
    """

    path: Path
    certificate: x509.Certificate
    authority: Authority | None

    @property
    def is_authority(self) -> bool:
        """True if this is the certificate of a CA."""
        return self.certificate.subject == self.certificate.issuer

    @property
    def user(self) -> str:
        """Common name of the subject."""
        names = self.certificate.subject.get_attributes_for_oid(NameOID.COMMON_NAME)
        return str(names[0].value) if names else ""

    @property
    def expiry_time(self) -> datetime:
        """Expiry time."""
        return self.certificate.not_valid_after_utc

    @property
    def renewal_time(self) -> datetime:
        """Time at which renewal is due."""
        return renewal_time(self.certificate)


def read_authorities(folder: Path) -> list[Authority]:
    """Return the CAs whose certificate and key are in a folder, as `<name>.crt` and `<name>.key`."""
    found = []
    for path in sorted(folder.glob("*.crt")):
        try:
            found.append(Authority.read(path, path.with_suffix(".key")))
        except (OSError, AuthorityError):
            continue
    return found


def read(folder: Path, authorities: Sequence[Authority]) -> list[CertificateFile]:
    """Return the certificates in a folder: CAs (`*.crt`) first, then identities (`*.pem`)."""
    found = []
    for path in (*sorted(folder.glob("*.crt")), *sorted(folder.glob("[!.]*.pem"))):
        try:
            certificate = x509.load_pem_x509_certificate(path.read_bytes())
        except (OSError, ValueError):
            continue
        issuer = next((each for each in authorities if each.has_issued(certificate)), None)
        found.append(CertificateFile(path, certificate, issuer))
    return found


def renew(file: CertificateFile, now: datetime) -> None:
    """Replace a certificate with one that is valid from now on.

    Raises:
        ValueError: the CA's key is not available.
        OSError: the file cannot be written; the old one stays.
    """
    if file.authority is None:
        raise ValueError(f"the authority that signed {file.path} is not here")
    if file.is_authority:
        write_private(file.path, file.authority.renewed(now).pem())
        file.path.chmod(0o644)
    else:
        write_private(file.path, b"".join(file.authority.reissue(file.certificate, now=now)))


def renew_due(
    folder: Path, now: datetime, authority_folder: Path | None = None, *, even_early: bool = False
) -> list[CertificateFile]:
    """Renew the due certificates in a folder; return the replaced ones.

    The CAs are in the same folder, or in another one. `even_early` includes certificates that are not valid yet.

    Raises:
        OSError: a file cannot be written.
    """
    renewed = []
    for authorities_only in (True, False):
        # Renew CAs first, because an identity cannot expire later than its CA.
        for file in read(folder, read_authorities(authority_folder or folder)):
            is_due = now >= file.renewal_time or (even_early and now < file.certificate.not_valid_before_utc)
            if file.is_authority is authorities_only and file.authority is not None and is_due:
                renew(file, now)
                renewed.append(file)
    return renewed
