"""The files of the labs that ssh reaches, by name: links in a directory beside the client's configuration."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

from lab.drivers.driver import DriverError
from lab.remote import inventory


def _directory(config: Path) -> Path:
    return config.with_name(f"{config.name}.labs")


def names(config: Path) -> list[str]:
    """Return the names of all labs."""
    directory = _directory(config)
    return sorted(link.name for link in directory.iterdir()) if os.access(directory, os.R_OK) else []


def file_of(config: Path, name: str) -> Path:
    """Return the file of a lab. Raises DriverError if it has moved or describes another lab, and DocumentError."""
    file = (_directory(config) / name).readlink()
    if not file.exists() or inventory.read(file).name != name:
        raise DriverError(f"the lab {name!r} is no longer in {file}; run steer lab up with its file")
    return file


def remember(config: Path, name: str, file: Path) -> None:
    """Note the file of a lab."""
    forget(config, name)
    _directory(config).mkdir(mode=0o700, exist_ok=True)
    (_directory(config) / name).symlink_to(file.absolute())


def forget(config: Path, name: str) -> None:
    """Forget a lab. Idempotent."""
    if name in names(config):
        (_directory(config) / name).unlink()
    with suppress(OSError):
        _directory(config).rmdir()
