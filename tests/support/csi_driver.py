"""A CSI driver in the test's process. Tests make it hang, fail or lie."""

from __future__ import annotations

import asyncio
import shutil
from pathlib import Path
from typing import Any

import csi
from csi import csi_pb2, registration_pb2
from steersman import errors
from steersman.server.grpc_server import GrpcServer
from steersman.server.service_handler import handler_of

NAME = "driver.example.com"


class StubDriver:
    """Serves registration and the driver on one socket in `folder`.

    Attributes:
        topology: the labels of its node.
        statuses: what the node agent said about the registration.
        calls: the requests, by method.
        hangs: names of methods that never return.
    """

    def __init__(self, folder: Path, name: str = NAME) -> None:
        self.folder = folder
        self.name = name
        self.named = name
        self.versions = ["1.0.0"]
        self.endpoint = ""
        self.kind = "CSIPlugin"
        self.node_id = "node-7"
        self.topology = {"topology.example.com/rack": "r1"}
        self.volumes_max = 12
        self.statuses: list[csi.RegistrationStatus] = []
        self.calls: list[tuple[str, Any]] = []
        self.hangs: set[str] = set()
        self._server: GrpcServer | None = None

    @property
    def socket(self) -> Path:
        return self.folder / f"{self.name}.sock"

    async def start(self) -> None:
        """Serve on a new socket, as after a restart."""
        self.folder.mkdir(parents=True, exist_ok=True)
        services = [registration_pb2.DESCRIPTOR.services_by_name["Registration"]]
        services += [csi_pb2.DESCRIPTOR.services_by_name[name] for name in ("Identity", "Controller", "Node")]
        self._server = GrpcServer([handler_of(each, self) for each in services], services=[])
        self._server.listen(f"unix:{self.socket}", None)
        await self._server.start()

    async def stop(self) -> None:
        """Stop, and remove the socket."""
        if self._server is not None:
            await self._server.stop(0)
            self._server = None

    async def _enter(self, method: str, request: Any) -> None:
        self.calls.append((method, request))
        if method in self.hangs:
            await asyncio.Event().wait()

    async def get_info(self, request: Any) -> csi.PluginInfo:
        await self._enter("GetInfo", request)
        return csi.PluginInfo(type=self.kind, name=self.name, endpoint=self.endpoint, supported_versions=self.versions)

    async def notify_registration_status(self, request: Any) -> csi.RegistrationStatusResponse:
        self.statuses.append(request)
        return csi.RegistrationStatusResponse()

    async def get_plugin_info(self, _request: Any) -> csi.GetPluginInfoResponse:
        return csi.GetPluginInfoResponse(name=self.named, vendor_version="1")

    async def node_get_info(self, request: Any) -> csi.NodeGetInfoResponse:
        await self._enter("NodeGetInfo", request)
        return csi.NodeGetInfoResponse(
            node_id=self.node_id,
            max_volumes_per_node=self.volumes_max,
            accessible_topology=csi.Topology(segments=self.topology),
        )

    async def node_get_capabilities(self, _request: Any) -> csi.NodeGetCapabilitiesResponse:
        return csi.NodeGetCapabilitiesResponse()

    async def create_volume(self, request: csi.CreateVolumeRequest) -> csi.CreateVolumeResponse:
        await self._enter("CreateVolume", request)
        if request.name == "full":
            raise errors.Exhausted("no space for the volume")
        size = request.capacity_range.required_bytes
        return csi.CreateVolumeResponse(volume=csi.Volume(volume_id=f"volume-{request.name}", capacity_bytes=size))

    async def node_publish_volume(self, request: csi.NodePublishVolumeRequest) -> csi.NodePublishVolumeResponse:
        """Write the secrets of an inline volume. Say that other volumes are mounted, without mounting them."""
        await self._enter("NodePublishVolume", request)
        if request.volume_context.get("csi.storage.k8s.io/ephemeral") == "true":
            folder = Path(request.target_path)
            folder.mkdir(exist_ok=True)
            for name, value in request.secrets.items():
                (folder / name).write_text(value)
        return csi.NodePublishVolumeResponse()

    async def node_unpublish_volume(self, request: csi.NodeUnpublishVolumeRequest) -> csi.NodeUnpublishVolumeResponse:
        await self._enter("NodeUnpublishVolume", request)
        shutil.rmtree(request.target_path, ignore_errors=True)
        return csi.NodeUnpublishVolumeResponse()
