"""The service localvolumes.v1.VolumeReceiver: builds the copy of another node's volume."""

from __future__ import annotations

import json
import os
import shutil
import threading
import time
from dataclasses import asdict, dataclass, replace
from pathlib import Path

import csi
from steersman._base import atomic_file
from steersman.errors import AlreadyExists, Conflict, Exhausted, Expired, Invalid

from addons.local_volumes.file_systems import MIB
from addons.local_volumes.pool import Pool
from addons.local_volumes.records import Record, is_id
from addons.local_volumes.transfer.extents import punch_hole
from addons.local_volumes.transfer.idle import IdleTransfers

# At most so much is sent again after an interruption.
SYNC_BYTES = 64 * MIB
# XFS shuts the pool down, with all its volumes, if the disk below it is full.
DISK_FREE_BYTES_MIN = 4 * SYNC_BYTES


@dataclass(frozen=True)
class Progress:
    """The state of a copy, stored beside its image. See `TransferProgress` for the passes and the offset.

    Attributes:
        move: the move that it belongs to.
        is_complete: whether it has the final pass.
    """

    move: str = ""
    base: str = ""
    current: str = ""
    offset: int = 0
    is_complete: bool = False

    @classmethod
    def read(cls, image: Path) -> Progress:
        """Return the progress of an image."""
        try:
            return cls(**json.loads(image.with_name("progress").read_text()))
        except FileNotFoundError:
            return cls()

    def write(self, image: Path) -> None:
        """Store the progress, after the data that it stands for."""
        with image.open("rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        atomic_file.write(image.with_name("progress"), json.dumps(asdict(self)))


class Receiver:
    """The service over one pool. Methods run in threads."""

    def __init__(self, pool: Pool) -> None:
        """Serve a pool."""
        self._pool = pool
        self._copies = pool.incoming
        self._idle = IdleTransfers()
        # Taken before the pool's lock.
        self._lock = threading.Lock()
        # By volume: the end of the last chunk, and the bytes since the stored progress.
        self._unsynced: dict[str, tuple[int, int]] = {}

    def _progress(self, transfer: csi.TransferReference) -> Progress:
        if not is_id(transfer.volume_id) or not transfer.move_id:
            raise Invalid("the transfer needs the IDs of a volume and a move")
        self._idle.touch(transfer.volume_id)
        return Progress.read(self._copies.image(transfer.volume_id))

    def get_progress(self, request: csi.TransferReference) -> csi.TransferProgress:
        """Return where the copy continues."""
        with self._lock:
            progress = self._progress(request)
            if self._pool.volumes.get(request.volume_id) is not None:
                raise AlreadyExists(f"node {self._pool.node} has a volume with the ID {request.volume_id} already")
            if progress.move != request.move_id:
                self._delete(request.volume_id)
                return csi.TransferProgress()
        return csi.TransferProgress(base=progress.base, current=progress.current, offset=progress.offset)

    def write_chunk(self, request: csi.WriteChunkRequest) -> csi.TransferResponse:
        """Write the differences of a pass."""
        volume, sent, chunk = request.transfer.volume_id, request.transfer_pass, request.chunk
        _check_chunk(chunk, sent.bytes)
        with self._lock:
            progress, image = self._progress(request.transfer), self._copies.image(volume)
            is_next = progress.move in ("", request.transfer.move_id) and progress.base == sent.base
            if is_next and not progress.current and not chunk.offset:
                self._allocate(volume, sent)
                # Before any data: from now on the image is not the base, and only this pass can complete it.
                progress = Progress(request.transfer.move_id, sent.base, sent.id)
                progress.write(image)
            written, unsynced = self._unsynced.get(volume, (progress.offset, 0))
            if not is_next or progress.current != sent.id or chunk.offset > written:
                raise Conflict(f"the chunk does not continue the copy on node {self._pool.node}")
            if shutil.disk_usage(self._pool.root).free < DISK_FREE_BYTES_MIN:
                raise Exhausted(f"the disk of node {self._pool.node} is full")
            unsynced += _write(image, chunk)
            self._unsynced[volume] = max(written, chunk.end), unsynced
            if chunk.end == sent.bytes:
                Progress(progress.move, sent.id, is_complete=sent.is_final).write(image)
                del self._unsynced[volume]
            elif unsynced >= SYNC_BYTES:
                replace(progress, offset=chunk.end).write(image)
                del self._unsynced[volume]
        return csi.TransferResponse()

    def _allocate(self, volume: str, sent: csi.TransferPass) -> None:
        """Create the image, or follow the growth of the volume."""
        with self._pool.lock:
            known = self._copies.get(volume)
            self._pool.make_room(sent.bytes - (known.bytes if known is not None else 0))
            if known is None:
                made = Record(volume, sent.name, sent.bytes, sent.kind, 0, "", time.time(), sent.bytes)
                self._copies.create(made, Path.touch)
            os.truncate(self._copies.image(volume), sent.bytes)
            self._copies.update(
                volume, bytes=sent.bytes, reserved_bytes=sent.bytes, file_system_bytes=sent.file_system_bytes
            )

    def publish_copy(self, request: csi.TransferReference) -> csi.TransferResponse:
        """Make a volume of a complete copy."""
        volume = request.volume_id
        with self._lock, self._pool.lock:
            progress, record = self._progress(request), self._copies.get(volume)
            if self._pool.volumes.get(volume) is not None:
                progress, record = Progress.read(self._pool.volumes.image(volume)), None
            if progress.move != request.move_id or not progress.is_complete:
                raise Expired(f"node {self._pool.node} does not have the complete copy")
            if record is not None:
                self._pool.volumes.move_in(self._copies.image(volume).parent, record)
                self._copies.forget(volume)
        return csi.TransferResponse()

    def end_receiving(self, request: csi.TransferReference) -> csi.TransferResponse:
        """Delete a copy."""
        with self._lock:
            self._delete(request.volume_id)
        return csi.TransferResponse()

    def _delete(self, volume: str) -> None:
        self._unsynced.pop(volume, None)
        with self._pool.lock:
            self._copies.delete(volume)

    def expire(self) -> None:
        """Delete the copies of abandoned transfers."""
        with self._lock:
            for volume in self._idle.among(each.id for each in self._copies.every()):
                self._delete(volume)


def _check_chunk(chunk: csi.TransferChunk, size: int) -> None:
    is_valid = 0 <= chunk.offset <= chunk.end <= size and all(
        chunk.offset <= each.offset < each.offset + each.length <= chunk.end and len(each.data) in (0, each.length)
        for each in chunk.ranges
    )
    if not is_valid:
        raise Invalid("the chunk has a range outside itself or the volume, or data of another length")


def _write(image: Path, chunk: csi.TransferChunk) -> int:
    """Write a chunk, and return the length of its data."""
    written = 0
    with image.open("r+b") as file:
        for each in chunk.ranges:
            if data := each.data:
                file.seek(each.offset)
                written += file.write(data)
            else:
                punch_hole(file.fileno(), each.offset, each.length)
    return written
