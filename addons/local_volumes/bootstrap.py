"""Wires the driver for local volumes."""

from __future__ import annotations

import asyncio
import errno
import os
from collections.abc import Awaitable, Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import csi
import grpc
from csi import csi_pb2, deleted_volumes_pb2, registration_pb2, volume_transfer_pb2
from google.protobuf.message import Message
from steersman import errors
from steersman._base.log import get_logger
from steersman.rules.volumes.local_volumes import DRIVER
from steersman.server.grpc_server import GrpcServer
from steersman.server.service_handler import handler_of

from addons.local_volumes import temporary
from addons.local_volumes.controller import Controller
from addons.local_volumes.deleted_service import DeletedVolumesService
from addons.local_volumes.file_systems import FileSystemError
from addons.local_volumes.node import Node
from addons.local_volumes.pool import Pool, PoolError
from addons.local_volumes.transfer.receiver import Receiver
from addons.local_volumes.transfer.sender import Sender
from addons.nfs_volumes import bootstrap as nfs_volumes
from component_base.csi_identity import Identity

log = get_logger(__name__)

# A mount may take seconds, and others should not wait for it.
THREADS = 16
RETRY_S = 30.0
STOP_GRACE_S = 2.0
EXPIRY_PERIOD_S = 10.0
SOCKET = "local.sock"
_Service, _Expansion = csi.PluginCapability.Service, csi.PluginCapability.VolumeExpansion
_CAPABILITIES = (
    csi.PluginCapability(service=_Service(type=_Service.CONTROLLER_SERVICE)),
    csi.PluginCapability(service=_Service(type=_Service.VOLUME_ACCESSIBILITY_CONSTRAINTS)),
    csi.PluginCapability(volume_expansion=_Expansion(type=_Expansion.ONLINE)),
)


@dataclass(frozen=True)
class DriverSettings:
    """Settings, from flags.

    Attributes:
        node_name: name of this node.
        root: folder for the pool.
        registrations: the node agent's folder for the sockets of plugins.
        pool_bytes: size of the pool; 0: half of the free disk.
    """

    node_name: str
    root: Path
    registrations: Path
    pool_bytes: int


class Failed(errors.ApiError):
    """The disk, the kernel or a program failed."""

    code = grpc.StatusCode.INTERNAL


class InThreads:
    """Gives a service of blocking methods the interface that `handler_of` wants."""

    def __init__(self, service: object, threads: ThreadPoolExecutor) -> None:
        """Run the methods of a service in threads, which finish their work even if the caller gives up."""
        self._service = service
        self._threads = threads

    def __getattr__(self, name: str) -> Callable[[Message], Awaitable[Any]]:
        method = getattr(self._service, name)

        async def answer(request: Message) -> Any:
            try:
                return await asyncio.get_running_loop().run_in_executor(self._threads, method, request)
            except (OSError, FileSystemError) as error:
                log.warning("request failed", method=name, error=str(error))
                if isinstance(error, OSError) and error.errno == errno.ENOSPC:
                    raise errors.Exhausted(f"the disk is full: {error}") from error
                raise Failed(str(error)) from error

        return answer


async def serve(settings: DriverSettings, stop: asyncio.Event) -> None:
    """Serve the drivers for local and for NFS volumes until `stop` is set. Volumes stay mounted."""
    async with nfs_volumes.serving(settings.node_name, settings.root / "nfs", settings.registrations):
        await _serve_pool(settings, stop)


async def _serve_pool(settings: DriverSettings, stop: asyncio.Event) -> None:
    """Serve local volumes. Without the kernel's support or disk space this waits: the node works without them."""
    pool = await _open_pool(settings, stop)
    if pool is None:
        return
    threads = ThreadPoolExecutor(THREADS, "csi")
    controller, node = Controller(pool, settings.node_name), Node(pool, settings.node_name)
    deleted, sender, receiver = DeletedVolumesService(pool), Sender(pool), Receiver(pool)
    transfer = volume_transfer_pb2.DESCRIPTOR.services_by_name
    identity = Identity(DRIVER, _CAPABILITIES)
    services = csi_pb2.DESCRIPTOR.services_by_name
    server = GrpcServer(
        [
            handler_of(registration_pb2.DESCRIPTOR.services_by_name["Registration"], identity),
            handler_of(services["Identity"], identity),
            handler_of(services["Controller"], InThreads(controller, threads)),
            handler_of(services["Node"], InThreads(node, threads)),
            handler_of(deleted_volumes_pb2.DESCRIPTOR.services_by_name["DeletedVolumes"], InThreads(deleted, threads)),
            handler_of(transfer["VolumeSender"], InThreads(sender, threads)),
            handler_of(transfer["VolumeReceiver"], InThreads(receiver, threads)),
        ],
        services=[service.full_name for service in services.values()],
    )
    await asyncio.to_thread(settings.registrations.mkdir, 0o750, True, True)
    # The folder belongs to root, and so does this socket.
    server.listen(f"unix:{settings.registrations / SOCKET}", None)
    # Services with more urgent work start at the same time, but from now on pods wait for this one.
    os.setpriority(os.PRIO_PROCESS, 0, 0)
    await server.start()
    await server.set_serving(True)
    log.info("serving", socket=str(settings.registrations / SOCKET), free_bytes=pool.free_bytes())
    with temporary.evicting(pool):
        await _expire((deleted.expire, sender.expire, receiver.expire), stop)
    await server.stop(STOP_GRACE_S)
    threads.shutdown(cancel_futures=True)
    pool.close()


async def _expire(steps: Sequence[Callable[[], None]], stop: asyncio.Event) -> None:
    while not stop.is_set():
        try:
            for step in steps:
                await asyncio.to_thread(step)
        except OSError as error:
            log.warning("cannot delete expired data, retrying", error=str(error))
        with suppress(TimeoutError):
            async with asyncio.timeout(EXPIRY_PERIOD_S):
                await stop.wait()


async def _open_pool(settings: DriverSettings, stop: asyncio.Event) -> Pool | None:
    said = ""
    while not stop.is_set():
        try:
            return await asyncio.to_thread(Pool, settings.root, settings.pool_bytes, settings.node_name)
        except PoolError as error:
            if str(error) != said:
                said = str(error)
                log.error("this node has no local volumes, retrying", error=said)
        try:
            async with asyncio.timeout(RETRY_S):
                await stop.wait()
        except TimeoutError:
            continue
    return None
