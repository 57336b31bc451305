"""Certificates for servers that tests start."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path

from steersman.server.pki import Authority, write_identity
from steersman.server.tls import TLSFiles


def create_identity(folder: Path, name: str) -> TLSFiles:
    """Create a CA, and an administrator's certificate that a server called `name` can use too."""
    now = datetime.now(UTC)
    authority = Authority.create(f"{name}-ca", now=now)
    authority_file = folder / f"{name}-ca.crt"
    authority_file.write_bytes(authority.pem())
    identity = write_identity(folder, name, authority, "admin", groups=["system:masters"], hosts=[name], now=now)
    return TLSFiles.of(identity, authority_file)
