"""Marks on configuration files that a running service has not read yet.

A command can fail after it has changed a file, and before it has restarted the service. The next command finds the file
up to date, so it needs the mark. A mark is set before the change, and cleared after the restart.
"""

from __future__ import annotations

from pathlib import Path


def mark(file: Path) -> None:
    """Record that a file is about to be written or deleted."""
    # Not synced: after a power cut, every service reads its files again.
    _mark_of(file).touch()


def is_marked(*files: Path) -> bool:
    """Return whether the service of these files has to be restarted."""
    return any(_mark_of(file).exists() for file in files)


def clear(*files: Path) -> None:
    """Record that no service runs with an earlier version of these files."""
    for file in files:
        _mark_of(file).unlink(missing_ok=True)


def _mark_of(file: Path) -> Path:
    return file.with_name(f".{file.name}.unapplied")
