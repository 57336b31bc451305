"""Credentials of a configuration context as files, which is what gRPC clients of all languages take."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from steersman._base import atomic_file
from steersman.config import Context


@dataclass(frozen=True)
class CredentialFiles:
    """Paths of PEM files; None for those that the context does not have."""

    authority: Path | None
    certificate: Path | None
    key: Path | None


def write_credentials(context: Context, folder: Path) -> CredentialFiles:
    """Return the files of a context. Write those to a folder that the configuration file itself contains."""
    return CredentialFiles(
        _file_of(context.authority, folder / "ca.crt"),
        _file_of(context.certificate, folder / "client.crt"),
        _file_of(context.key, folder / "client.key"),
    )


def _file_of(value: Path | bytes | None, path: Path) -> Path | None:
    if value is None or isinstance(value, Path):
        return value and value.absolute()
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    atomic_file.write(path, value, mode=atomic_file.PRIVATE)
    return path.absolute()
