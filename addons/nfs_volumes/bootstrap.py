"""Wires the driver for NFS volumes."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager
from pathlib import Path

import csi
from csi import csi_pb2, registration_pb2
from steersman.rules.volumes.nfs_volumes import DRIVER
from steersman.server.grpc_server import GrpcServer
from steersman.server.service_handler import handler_of

from addons.nfs_volumes.controller import Controller
from addons.nfs_volumes.directories import Directories
from addons.nfs_volumes.node import Node
from component_base.csi_identity import Identity

# Threads of its own, so that a server that hangs delays no local volume. They start on demand.
THREADS = 8
STOP_GRACE_S = 2.0
SOCKET = "nfs.sock"


@asynccontextmanager
async def serving(node_name: str, mount_points: Path, registrations: Path) -> AsyncIterator[None]:
    """Serve the driver on a socket in the node agent's directory for plugins."""
    threads = ThreadPoolExecutor(THREADS, "nfs")
    directories = await asyncio.to_thread(Directories, mount_points)
    service = csi.PluginCapability.Service
    identity = Identity(DRIVER, [csi.PluginCapability(service=service(type=service.CONTROLLER_SERVICE))])
    services = csi_pb2.DESCRIPTOR.services_by_name
    server = GrpcServer(
        [
            handler_of(registration_pb2.DESCRIPTOR.services_by_name["Registration"], identity),
            handler_of(services["Identity"], identity),
            handler_of(services["Controller"], Controller(directories, threads, node_name)),
            handler_of(services["Node"], Node(node_name)),
        ],
        services=[each.full_name for each in services.values()],
    )
    await asyncio.to_thread(registrations.mkdir, 0o750, True, True)
    server.listen(f"unix:{registrations / SOCKET}", None)
    await server.start()
    await server.set_serving(True)
    try:
        yield
    finally:
        await server.stop(STOP_GRACE_S)
        threads.shutdown(wait=False, cancel_futures=True)
