"""Saves and restores the data of one claim: its files, or its block device as one file."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from pathlib import Path

from addons.backup.model import Claim, MoverPaths, StepFailed, format_size
from addons.backup.mover.restic import Restic

# File systems, partition tables and encryption have their signatures here.
_SIGNATURE_BYTES = 1 << 20


def back_up(restic: Restic, tags: Sequence[str], claim: Claim, paths: MoverPaths, show: Callable[[str], None]) -> Claim:
    """Store a claim's data and read it back. Raises StepFailed."""
    path, tags = paths.of(claim), [*tags, f"claim={claim['namespace']}/{claim['name']}"]

    def report(done: int, total: int) -> None:
        show(_progress("saving", claim, done, total))

    if claim.get("volumeMode") == "Block":
        with path.open("rb", buffering=0) as device:
            size = device.seek(0, os.SEEK_END)
            device.seek(0)
            stored = restic.store_file(tags, claim["name"], device, lambda done, _: report(done, size))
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
    return {**claim, "snapshot": stored.id, "bytes": stored.size_bytes}


def restore(restic: Restic, claim: Claim, paths: MoverPaths, show: Callable[[str], None]) -> None:
    """Fill an empty volume. Raises StepFailed."""
    path = paths.of(claim)
    # A new claim may be bound to an existing volume with another owner's data.
    not_empty = StepFailed(
        f"the new volume for {claim['name']} is not empty: it existed before, or a restore was interrupted; "
        "run the restore again"
    )

    def report(done: int) -> None:
        show(_progress("restoring", claim, done, claim.get("bytes", 0)))

    if claim.get("volumeMode") == "Block":
        with path.open("r+b", buffering=0) as device:
            if any(device.read(_SIGNATURE_BYTES)):
                raise not_empty
            device.seek(0)
            restic.write_out(("dump", "--no-lock", claim["snapshot"], f"/{claim['name']}"), report, device)
            os.fsync(device.fileno())
    elif has_files(path):
        raise not_empty
    else:
        restic.write_out(("restore", "--no-lock", "--verify", f"--target={path.parent}", claim["snapshot"]), report)


def has_files(directory: Path) -> bool:
    """Return whether a directory has more than a new file system has."""
    return any(each.name != "lost+found" for each in directory.iterdir())


def _progress(verb: str, claim: Claim, done: int, total: int) -> str:
    amount = f"{format_size(min(done, total))} of {format_size(total)}" if total else format_size(done)
    return f"{verb} {claim['namespace']}/{claim['name']}: {amount}"
