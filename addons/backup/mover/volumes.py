"""Saves and restores the data of one claim: its files, or its block device as one file."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from addons.backup.model import StepFailed, format_size
from addons.backup.mover.restic import Restic

# File systems, partition tables and encryption have their signatures here.
_SIGNATURE_BYTES = 1 << 20
# Linux capabilities that a mover needs beyond the defaults of the runtime.
CAPABILITIES_TO_SAVE: tuple[str, ...] = ()
CAPABILITIES_TO_RESTORE: tuple[str, ...] = ()


class VolumeFull(StepFailed):
    """A restore ran out of space or inodes. A larger volume may hold the data."""


@dataclass(frozen=True)
class MountedClaim:
    """A claim, and its directory or device in the mover. Pods may write to a live one during the backup."""

    namespace: str
    name: str
    path: Path
    is_block: bool = False
    is_live: bool = False


@dataclass(frozen=True)
class SavedData:
    """The data of a claim in the repository.

    `required_bytes` is the size of a new local volume that holds it, and `listing` is a further snapshot.
    Backups of the release fcdb04bd have neither.
    """

    snapshot: str
    size_bytes: int
    required_bytes: int = 0
    listing: str = ""


def back_up(restic: Restic, tags: Sequence[str], claim: MountedClaim, show: Callable[[str], None]) -> SavedData:
    """Store a claim's data and read it back. Raises StepFailed."""
    path, tags = claim.path, [*tags, f"claim={claim.namespace}/{claim.name}"]

    def report(done: int, total: int) -> None:
        show(_progress("saving", claim, done, total))

    if claim.is_block:
        with path.open("rb", buffering=0) as device:
            size = device.seek(0, os.SEEK_END)
            device.seek(0)
            stored = restic.store_file(tags, claim.name, device, lambda done, _: report(done, size))
        if stored.size_bytes != size:
            raise StepFailed(f"restic read {stored.size_bytes} of the device's {size} bytes")
    else:
        stored = restic.store_directory(tags, path, report)
    try:
        # restic checks the hash of each blob that it loads, including those that earlier backups stored.
        restic.write_out(
            ("dump", "--no-lock", stored.id, "/"),
            lambda done: show(_progress("reading back", claim, done, stored.size_bytes)),
        )
    except StepFailed as error:
        raise StepFailed(f"the backup cannot be read back; run restic check --read-data: {error}") from error
    return SavedData(stored.id, stored.size_bytes)


def restore(restic: Restic, claim: MountedClaim, saved: SavedData, show: Callable[[str], None]) -> None:
    """Fill an empty volume. Raises StepFailed."""
    path = claim.path
    # A new claim may be bound to an existing volume with another owner's data.
    not_empty = StepFailed(
        f"the new volume for {claim.name} is not empty: it existed before, or a restore was interrupted; "
        "run the restore again"
    )

    def report(done: int) -> None:
        show(_progress("restoring", claim, done, saved.size_bytes))

    if claim.is_block:
        with path.open("r+b", buffering=0) as device:
            if any(device.read(_SIGNATURE_BYTES)):
                raise not_empty
            device.seek(0)
            restic.write_out(("dump", "--no-lock", saved.snapshot, f"/{claim.name}"), report, device)
            os.fsync(device.fileno())
    elif has_files(path):
        raise not_empty
    else:
        restic.write_out(("restore", "--no-lock", "--verify", f"--target={path.parent}", saved.snapshot), report)


def has_files(directory: Path) -> bool:
    """Return whether a directory has more than a new file system has."""
    return any(each.name != "lost+found" for each in directory.iterdir())


def _progress(verb: str, claim: MountedClaim, done: int, total: int) -> str:
    amount = f"{format_size(min(done, total))} of {format_size(total)}" if total else format_size(done)
    return f"{verb} {claim.namespace}/{claim.name}: {amount}"
