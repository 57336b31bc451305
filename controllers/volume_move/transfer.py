"""Relays the data of one volume between the drivers of two nodes."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TypeVar

import csi
from google.protobuf.message import Message
from steersman import errors
from steersman.rules.volumes.local_volumes import DRIVER
from steersman.rules.volumes.volume_moves import Move

from controllers.csi.client import CSIClient

M = TypeVar("M", bound=Message)
Report = Callable[[int, int], Awaitable[None]]

# A retry does not help: no space, a volume in the way, no data, or a driver of an earlier release.
_FINAL = (errors.Exhausted, errors.AlreadyExists, errors.Invalid, errors.Unsupported)


class TransferError(Exception):
    """The volume cannot be copied. The message says why."""


class Transfer:
    """The calls for one volume. The drivers store all state, so each call can be repeated.

    Methods raise `TransferError`, or an `ApiError` if a retry may succeed.
    """

    def __init__(self, drivers: CSIClient, move: Move, volume_id: str) -> None:
        self._drivers = drivers
        self._source, self._target = move.source, move.target
        self._reference = csi.TransferReference(volume_id=volume_id, move_id=move.id)

    async def _call(self, name: str, method: str, request: Message, response: type[M]) -> M:
        node = self._drivers.node(DRIVER, name)
        if node is None or not node.is_ready:
            raise errors.Unavailable(f"node {name} is not ready, or does not run the driver {DRIVER}")
        try:
            return await self._drivers.call(node, method, request, response)
        except errors.Unsupported as error:
            raise TransferError(
                f"node {name} runs an earlier release, which cannot move volumes: upgrade it"
            ) from error
        except _FINAL as error:
            raise TransferError(error.message) from error

    async def copy(self, *, is_final: bool, report: Report) -> csi.TransferPass:
        """Copy the differences since the last pass, or finish an interrupted pass, which may not be the final one.

        Args:
            is_final: seal the volume, which must not be in use.
            report: called after each chunk with the bytes that are done, and all bytes of the pass.
        """
        progress = await self._call(self._target, "VolumeReceiver/GetProgress", self._reference, csi.TransferProgress)
        request = csi.StartPassRequest(volume_id=self._reference.volume_id, progress=progress, is_final=is_final)
        try:
            started = await self._call(self._source, "VolumeSender/StartPass", request, csi.TransferPass)
        except errors.Expired:
            await self.end_receiving()
            raise
        if started.id != started.base:
            await self._relay(started, progress.offset, report)
        return started

    async def _relay(self, sent: csi.TransferPass, offset: int, report: Report) -> None:
        """Read each chunk while the previous one is written. Memory holds these two."""

        def read(start: int) -> asyncio.Task[csi.TransferChunk]:
            request = csi.ReadChunkRequest(transfer_pass=sent, offset=start)
            return asyncio.create_task(self._call(self._source, "VolumeSender/ReadChunk", request, csi.TransferChunk))

        reading, done = read(offset), 0
        try:
            while offset < sent.bytes:
                chunk = await reading
                offset = chunk.end
                if offset < sent.bytes:
                    reading = read(offset)
                request = csi.WriteChunkRequest(transfer=self._reference, transfer_pass=sent, chunk=chunk)
                await self._call(self._target, "VolumeReceiver/WriteChunk", request, csi.TransferResponse)
                done += sum(each.length for each in chunk.ranges)
                await report(done, sent.changed_bytes)
        finally:
            reading.cancel()
            await asyncio.gather(reading, return_exceptions=True)

    async def publish(self) -> None:
        """Make the copy a volume of the target. Raises `Expired` if it is not complete."""
        await self._call(self._target, "VolumeReceiver/PublishCopy", self._reference, csi.TransferResponse)

    async def delete_original(self, request: csi.KeepRequest) -> None:
        """Delete the volume on the source. Its seal goes last, so it is never staged again."""
        await self._call(self._source, "DeletedVolumes/Keep", request, csi.KeepResponse)
        await self.end_sending()

    async def end_sending(self) -> None:
        """Delete the snapshots on the source, and unseal the volume."""
        await self._call(self._source, "VolumeSender/EndSending", self._reference, csi.TransferResponse)

    async def end_receiving(self) -> None:
        """Delete the copy, unless it was published."""
        await self._call(self._target, "VolumeReceiver/EndReceiving", self._reference, csi.TransferResponse)
