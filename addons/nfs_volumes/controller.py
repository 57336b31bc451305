"""The service csi.v1.Controller: creates and deletes volumes."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import Executor

import csi
from steersman._base.log import get_logger
from steersman.errors import Conflict, FailedPrecondition, Invalid

from addons.nfs_volumes.directories import Directories
from addons.nfs_volumes.volume import Volume, from_id, from_request, mode_of

log = get_logger(__name__)

_RPC = csi.ControllerServiceCapability.RPC


class Controller:
    """The service on one node. Any node can serve any volume."""

    def __init__(self, directories: Directories, threads: Executor, node_name: str) -> None:
        self._directories = directories
        self._threads = threads
        self._node = node_name
        self._in_progress: set[Volume] = set()

    async def controller_get_capabilities(
        self, _request: csi.ControllerGetCapabilitiesRequest
    ) -> csi.ControllerGetCapabilitiesResponse:
        """Return the optional calls that this service has."""
        capability = csi.ControllerServiceCapability(rpc=_RPC(type=_RPC.CREATE_DELETE_VOLUME))
        return csi.ControllerGetCapabilitiesResponse(capabilities=[capability])

    async def create_volume(self, request: csi.CreateVolumeRequest) -> csi.CreateVolumeResponse:
        """Create the directory of a volume. Its size is not limited."""
        volume, mode = from_request(request), mode_of(request.parameters)
        await self._run(volume, lambda: self._directories.create(volume, mode))
        return csi.CreateVolumeResponse(volume=csi.Volume(volume_id=volume.id, volume_context=volume.attributes))

    async def delete_volume(self, request: csi.DeleteVolumeRequest) -> csi.DeleteVolumeResponse:
        """Delete the directory of a volume. An ID that this driver cannot have made is a volume that does not exist."""
        if not request.volume_id:
            raise Invalid("volume ID is missing")
        volume = from_id(request.volume_id)
        if volume is not None:
            await self._run(volume, lambda: self._directories.delete(volume))
        return csi.DeleteVolumeResponse()

    async def _run(self, volume: Volume, operation: Callable[[], None]) -> None:
        """Run one operation at a time for each volume. A large deletion outlasts its call, which is then retried."""
        if volume in self._in_progress:
            raise Conflict(f"node {self._node} is still working on {volume.directory} in {volume.export}")
        self._in_progress.add(volume)
        running = asyncio.get_running_loop().run_in_executor(self._threads, operation)
        running.add_done_callback(lambda _: self._in_progress.discard(volume))
        try:
            await asyncio.shield(running)
        except OSError as error:
            log.warning("NFS request failed", volume=volume.directory, error=str(error))
            raise FailedPrecondition(f"node {self._node}: {error}") from error
