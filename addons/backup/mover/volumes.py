"""Saves and restores the data of one claim: its files, or its block device as one file."""

from __future__ import annotations

import ctypes
import errno
import os
import shutil
import time
import zlib
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryFile
from typing import IO

from addons.backup.model import StepFailed, format_size
from addons.backup.mover.files import extraction, listing, restic_trees
from addons.backup.mover.files.archive import Archive, check_archivable
from addons.backup.mover.files.read_back import ContentDiffers, ReadBack, has_content
from addons.backup.mover.files.tree import Tree
from addons.backup.mover.restic import PROGRESS_S, RepositoryLocked, Restic, ResticFailed, SnapshotIncomplete

# Linux capabilities that a mover needs beyond the defaults of the runtime. Without SYS_ADMIN, the kernel hides the
# attributes trusted.*, in which overlayfs and GlusterFS keep their state, and refuses to set them and security.*.
CAPABILITIES_TO_SAVE: tuple[str, ...] = ("SYS_ADMIN",)
CAPABILITIES_TO_RESTORE: tuple[str, ...] = ("SYS_ADMIN",)
# For a backup without a listing, making one takes half a second for each directory.
UNLISTED_DIRECTORIES_MAX = 200
# File systems, partition tables and encryption have their signatures here.
_SIGNATURE_BYTES = 1 << 20
_LOST_AND_FOUND = "lost+found"

Show = Callable[[str], None]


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

    `required_bytes` is the size of a new local volume that holds it. `listing` is a further snapshot with the
    listing, if live files changed after the first one was made. Backups of the release 0.2.0 have neither.
    """

    snapshot: str
    size_bytes: int
    required_bytes: int = 0
    listing: str = ""


def back_up(restic: Restic, tags: Sequence[str], claim: MountedClaim, show: Show) -> SavedData:
    """Store a claim's data, read it back and compare it. Raises StepFailed.

    The directory that contains `claim.path` must be writable, and serves one call at a time.
    """
    save = _save_device if claim.is_block else _save_files
    try:
        try:
            return save(restic, tags, claim, show)
        except RepositoryLocked:
            # This removes only stale locks.
            restic.run("unlock")
            return save(restic, tags, claim, show)
    except OSError as error:
        raise StepFailed(f"cannot save {claim.name}: {error}; check the disk of the node") from error


def _save_device(restic: Restic, tags: Sequence[str], claim: MountedClaim, show: Show) -> SavedData:
    with claim.path.open("rb", buffering=0) as device:
        size = device.seek(0, os.SEEK_END)
        device.seek(0)
        report = _Progress(show, "saving", claim, size)
        stored = restic.store_file([*tags, _tag("claim", claim)], claim.name, device, lambda done, _: report(done))
        if stored.size_bytes != size:
            raise StepFailed(f"restic read {stored.size_bytes} of the device's {size} bytes; check the node's disk")
        device.seek(0)
        with _dump(restic, stored.id, _Progress(show, "reading back", claim, size)) as archive:
            if next(archive).size != size or not (claim.is_live or has_content(device, archive.content())):
                raise StepFailed("the device has other content than its backup; check the disk and memory of the node")
    return SavedData(stored.id, size, size)


def _save_files(restic: Restic, tags: Sequence[str], claim: MountedClaim, show: Show) -> SavedData:
    # The path is always the same, because restic finds the parent of a snapshot by its paths.
    path = claim.path.with_name(listing.FILE_NAME)
    try:
        with path.open("w+b") as listed:
            path.chmod(0o600)
            entries = map(check_archivable, Tree(claim.path).scan(is_live=claim.is_live))
            listing.write(listed, _Progress(show, "listing", claim).over(entries))
            # Writes through mmap may leave the times of a file as they were, and restic then skips it.
            # It also reports damage in the parent snapshot like an unreadable file.
            with suppress(ContentDiffers, SnapshotIncomplete):
                return _store_files(restic, tags, claim, listed, show, reads_all=False)
            return _store_files(restic, tags, claim, listed, show, reads_all=True)
    finally:
        path.unlink(missing_ok=True)


def _store_files(
    restic: Restic, tags: Sequence[str], claim: MountedClaim, listed: IO[bytes], show: Show, *, reads_all: bool
) -> SavedData:
    stored = restic.store_directory(
        [*tags, _tag("claim", claim)],
        claim.path,
        _Progress(show, "saving", claim),
        siblings=[listing.FILE_NAME],
        is_live=claim.is_live,
        reads_all=reads_all,
    )
    report = _Progress(show, "reading back", claim, stored.size_bytes - listed.seek(0, os.SEEK_END))
    with TemporaryFile() as corrected:
        with _dump(restic, stored.id, report) as archive:
            _compare_listing(archive, listed)
            is_exact = not (claim.is_live and reads_all)
            check = ReadBack(Tree(claim.path), archive, is_live=claim.is_live, compares_content=is_exact)
            entries = check.compare(listing.read(listed))
            if claim.is_live:
                listing.write(corrected, entries)
            else:
                deque(entries, maxlen=0)
        if archive.files < stored.files:
            raise StepFailed(f"the backup lacks {stored.files - archive.files} files; run restic check --read-data")
        further = ""
        if check.has_changes:
            corrected.seek(0)
            further = restic.store_file(
                [*tags, _tag("listing", claim)], listing.FILE_NAME, corrected, lambda *_: None
            ).id
            with _dump(restic, further) as archive:
                _compare_listing(archive, corrected)
    return SavedData(stored.id, check.size_bytes, check.usage.required_bytes(), further)


def _compare_listing(archive: Archive, file: IO[bytes]) -> None:
    size = file.seek(0, os.SEEK_END)
    file.seek(0)
    if next(archive).size != size or not has_content(file, archive.content()):
        raise ContentDiffers("the listing of the files cannot be read back; run restic check --read-data")


def restore(restic: Restic, claim: MountedClaim, saved: SavedData, show: Show) -> None:
    """Fill an empty volume, sync it and compare it. Raises StepFailed or VolumeFull, and then leaves partial data."""
    try:
        (_restore_device if claim.is_block else _restore_files)(restic, claim, saved, show)
    except extraction.WriteFailed as error:
        if error.errno in (errno.ENOSPC, errno.EDQUOT):
            raise VolumeFull(f"{error}; restore into a larger volume") from error
        remedy = "check the disk of the node" if error.errno == errno.EIO else "use a class with the old file system"
        raise StepFailed(f"{error}; {remedy}") from error
    except OSError as error:
        raise StepFailed(f"cannot restore {claim.name}: {error}; check the disk of the node") from error


def _restore_device(restic: Restic, claim: MountedClaim, saved: SavedData, show: Show) -> None:
    with claim.path.open("r+b") as device:
        if any(device.read(_SIGNATURE_BYTES)):
            raise _not_empty(claim)
        written = 0
        with _dump(restic, saved.snapshot, _Progress(show, "restoring", claim, saved.size_bytes)) as archive:
            size = next(archive).size
            if device.seek(0, os.SEEK_END) < size:
                raise VolumeFull(f"the new device has {device.tell()} of {size} bytes; restore into a larger volume")
            device.seek(0)
            for chunk in archive.content():
                written = zlib.crc32(chunk, written)
                # A thin volume stays thin, but not every driver's new volume reads as zeros.
                if os.pread(device.fileno(), len(chunk), device.tell()) == bytes(len(chunk)):
                    extraction.write_sparsely(device, chunk)
                else:
                    device.write(chunk)
        device.flush()
        os.fsync(device.fileno())
        found = 0
        report = _Progress(show, "verifying", claim, size)
        for chunk in extraction.read_from_disk(device, size):
            found = zlib.crc32(chunk, found)
            report(device.tell())
        if found != written:
            raise StepFailed("the restored device has other content than its backup; check the disk of the node")


class _NoListing(Exception):
    """The release 0.2.0 made the snapshot."""


def _restore_files(restic: Restic, claim: MountedClaim, saved: SavedData, show: Show) -> None:
    lost = claim.path / _LOST_AND_FOUND
    if has_files(claim.path) or (lost.exists() and any(lost.iterdir())):
        raise _not_empty(claim)
    with suppress(FileNotFoundError):
        lost.rmdir()
    tree = Tree(claim.path)
    report = _Progress(show, "restoring", claim, saved.size_bytes)
    with TemporaryFile() as listed, TemporaryFile() as checksums:
        if saved.listing:
            with _dump(restic, saved.listing) as archive:
                next(archive)
                listed.writelines(archive.content())
        with _synced(claim.path):
            try:
                with _dump(restic, saved.snapshot, report) as archive:
                    if (name := os.fsdecode(next(archive).top)) != listing.FILE_NAME:
                        raise _NoListing
                    if not saved.listing:
                        listed.writelines(archive.content())
                    extraction.extract(tree, listing.read(listed), archive, checksums)
            except _NoListing:
                if name == claim.path.name and _is_left_to_restic(restic, claim, saved):
                    _restore_with_restic(restic, claim, saved, report)
                    return
                entries = restic_trees.entries(restic, saved.snapshot)
                listing.write(listed, _Progress(show, "listing", claim, saved.size_bytes).over(entries))
                with _dump(restic, saved.snapshot, report) as archive:
                    extraction.extract(tree, listing.read(listed), archive, checksums)
        extraction.verify(tree, listing.read(listed), checksums, _Progress(show, "verifying", claim, saved.size_bytes))


def _is_left_to_restic(restic: Restic, claim: MountedClaim, saved: SavedData) -> bool:
    """Return whether a backup without a listing fits with its holes filled, and would take long to list."""
    fits = saved.size_bytes < shutil.disk_usage(claim.path).free
    return fits and restic_trees.count_directories(restic, saved.snapshot) > UNLISTED_DIRECTORIES_MAX


def _restore_with_restic(restic: Restic, claim: MountedClaim, saved: SavedData, report: _Progress) -> None:
    try:
        restic.write_out(("restore", "--no-lock", "--verify", f"--target={claim.path.parent}", saved.snapshot), report)
    except ResticFailed as error:
        if error.is_out_of_space:
            raise VolumeFull(f"{error}; restore into a larger volume") from error
        raise


def has_files(directory: Path) -> bool:
    """Return whether a directory has more than a new file system has."""
    return any(each.name != _LOST_AND_FOUND for each in directory.iterdir())


def _not_empty(claim: MountedClaim) -> StepFailed:
    # A new claim may be bound to an existing volume with another owner's data.
    return StepFailed(
        f"the new volume for {claim.name} is not empty: it existed before, or a restore was interrupted; "
        "run the restore again"
    )


def _tag(key: str, claim: MountedClaim) -> str:
    return f"{key}={claim.namespace}/{claim.name}"


@contextmanager
def _dump(restic: Restic, snapshot: str, report: Callable[[int], None] = lambda _: None) -> Iterator[Archive]:
    """Read a snapshot. restic checks the hash of each blob, including those that earlier backups stored."""
    try:
        with restic.stream("dump", "--no-lock", snapshot, "/") as output:
            yield Archive(output, report)
    except ResticFailed as error:
        raise StepFailed(f"the backup cannot be read back; run restic check --read-data: {error}") from error


@contextmanager
def _synced(directory: Path) -> Iterator[None]:
    """Sync a file system after the block. syncfs reports the write errors since its descriptor was opened."""
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        yield
        if ctypes.CDLL(None, use_errno=True).syncfs(descriptor):
            raise extraction.WriteFailed(b"", OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno())))
    finally:
        os.close(descriptor)


class _Progress:
    """Shows the bytes of a step, at most once in PROGRESS_S."""

    def __init__(self, show: Show, verb: str, claim: MountedClaim, total: int = 0) -> None:
        self._show = show
        self._step = f"{verb} {claim.namespace}/{claim.name}"
        self._total = total
        self._next_s = 0.0

    def __call__(self, done: int, total: int = 0) -> None:
        if (now_s := time.monotonic()) >= self._next_s:
            self._next_s = now_s + PROGRESS_S
            total = total or self._total
            amount = f"{format_size(min(done, total))} of {format_size(total)}" if total else format_size(done)
            self._show(f"{self._step}: {amount}")

    def over(self, entries: Iterator[listing.Entry]) -> Iterator[listing.Entry]:
        done = 0
        for entry in entries:
            done += entry.size
            self(done)
            yield entry
