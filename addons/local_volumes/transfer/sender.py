"""The service localvolumes.v1.VolumeSender: takes snapshots of a volume, and returns their differences."""

from __future__ import annotations

import errno
import os
import secrets
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace

import csi
from steersman.errors import Exhausted, Expired, Invalid

from addons.local_volumes import loop_devices, temporary
from addons.local_volumes.file_systems import MIB
from addons.local_volumes.pool import FINAL_PASS, Pool
from addons.local_volumes.records import Record, allocated_bytes, clone
from addons.local_volumes.transfer.extents import Change, changes, extents_of
from addons.local_volumes.transfer.idle import IdleTransfers

# Below the node agent's limit for the messages of plugins.
CHUNK_BYTES, CHUNK_RANGES = MIB, 4096


class Sender:
    """The service over one pool. Methods run in threads, and never write to a volume."""

    def __init__(self, pool: Pool) -> None:
        """Serve a pool."""
        self._pool = pool
        self._passes = pool.outgoing
        self._idle = IdleTransfers()

    def start_pass(self, request: csi.StartPassRequest) -> csi.TransferPass:
        """Return the pass that continues the receiver's copy."""
        volume, progress = request.volume_id, request.progress
        self._idle.touch(volume)
        with self._pool.released(volume) if request.is_final else self._pool.lock:
            record = self._pool.volumes.get(volume)
            if record is None:
                raise Invalid(f"node {self._pool.node} does not have the data of the volume")
            temporary.check_permanent(record)
            base = self._known(progress.base) if progress.base else None
            if progress.current:
                found = self._known(progress.current)
            elif base is not None and base.name == FINAL_PASS:
                found = base
            else:
                self._delete_passes(volume, except_id=progress.base)
                found = self._snapshot(record, base, is_final=request.is_final)
        return csi.TransferPass(
            id=found.id,
            base=progress.base,
            is_final=found.name == FINAL_PASS,
            changed_bytes=self._changed_bytes(progress.base, found, progress.offset),
            name=record.name,
            bytes=found.bytes,
            kind=found.kind,
            file_system_bytes=found.file_system_bytes,
        )

    def _known(self, identifier: str) -> Record:
        found = self._passes.get(identifier)
        if found is None:
            raise Expired(f"node {self._pool.node} does not have the snapshot of the copy any more")
        return found

    def _snapshot(self, volume: Record, base: Record | None, *, is_final: bool) -> Record:
        """Take a snapshot, and reserve the blocks that it keeps when the volume is written again."""
        image = self._pool.volumes.image(volume.id)
        loop_devices.flush(image)
        name = FINAL_PASS if is_final else ""
        made = replace(
            volume, id=secrets.token_hex(16), name=name, source=volume.id, created_s=time.time(), reserved_bytes=0
        )
        self._passes.create(made, lambda copy: clone(image, copy))
        if is_final:
            return made
        reserved = min(allocated_bytes(self._passes.image(made.id)), volume.bytes)
        if base is not None:
            # It shares all other blocks with the new snapshot.
            reserved += min(self._changed_bytes(base.id, made, 0), allocated_bytes(self._passes.image(base.id)))
        try:
            self._pool.make_room(max(0, reserved - (base.reserved_bytes if base is not None else 0)))
        except Exhausted as error:
            self._passes.delete(made.id)
            raise Exhausted(
                f"{error.message} to copy the volume while its pod runs. A volume that is not in use needs no space: "
                "drain without --move-volumes first"
            ) from error
        made = self._passes.update(made.id, reserved_bytes=reserved)
        if base is not None:
            self._passes.update(base.id, reserved_bytes=0)
        return made

    @contextmanager
    def _differences(self, base: str, current: Record, offset: int) -> Iterator[tuple[int, Iterator[Change]]]:
        """Yield the open image of a pass, and its changes from an offset on."""
        with ExitStack() as files:
            new = files.enter_context(self._passes.image(current.id).open("rb")).fileno()
            old = files.enter_context(self._passes.image(self._known(base).id).open("rb")).fileno() if base else None
            before = extents_of(old, offset) if old is not None else ()
            yield new, changes(before, extents_of(new, offset), offset, current.bytes)

    def _changed_bytes(self, base: str, current: Record, offset: int) -> int:
        with self._differences(base, current, offset) as (_, found):
            return sum(each.end - each.start for each in found)

    def read_chunk(self, request: csi.ReadChunkRequest) -> csi.TransferChunk:
        """Return the next differences."""
        current = self._known(request.transfer_pass.id)
        if not 0 <= request.offset <= current.bytes:
            raise Invalid(f"offset {request.offset} is outside the volume")
        self._idle.touch(current.source)
        chunk, left = csi.TransferChunk(offset=request.offset, end=current.bytes), CHUNK_BYTES
        with self._differences(request.transfer_pass.base, current, request.offset) as (image, found):
            for each in found:
                data = b"" if each.is_hole else self._read(image, each.start, min(each.end - each.start, left))
                length = each.end - each.start if each.is_hole else len(data)
                chunk.ranges.add(offset=each.start, length=length, data=data)
                left -= len(data)
                if not left or len(chunk.ranges) == CHUNK_RANGES:
                    chunk.end = each.start + length
                    break
            # The copy must not displace the cached files of pods.
            os.posix_fadvise(image, 0, chunk.end, os.POSIX_FADV_DONTNEED)
        return chunk

    def _read(self, image: int, offset: int, length: int) -> bytes:
        """Read a whole range. A read stops short before a bad block, and only the next one reports the error."""
        data = b""
        try:
            while len(data) < length:
                more = os.pread(image, length - len(data), offset + len(data))
                if not more:
                    raise OSError(errno.EIO, "the image ends early")
                data += more
        except OSError as error:
            raise OSError(
                f"node {self._pool.node} cannot read the volume at byte {offset + len(data)}: {error.strerror}; "
                "check its disk, or restore the claim from a backup"
            ) from error
        return data

    def end_sending(self, request: csi.TransferReference) -> csi.TransferResponse:
        """Delete the snapshots of a volume."""
        with self._pool.lock:
            self._delete_passes(request.volume_id)
        return csi.TransferResponse()

    def _delete_passes(self, volume: str, except_id: str = "") -> None:
        for each in self._passes.every():
            if each.source == volume and each.id != except_id:
                self._passes.delete(each.id)

    def expire(self) -> None:
        """Delete the snapshots of abandoned transfers. A seal stays, since the copy may be in use."""
        with self._pool.lock:
            for volume in self._idle.among({each.source for each in self._passes.every()}):
                if self._pool.volumes.get(volume) is None or not self._pool.is_sealed(volume):
                    self._delete_passes(volume)
