"""The driver for local volumes as a process, and a client of it."""

from __future__ import annotations

import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import csi
import grpc
from csi import csi_pb2, deleted_volumes_pb2, volume_transfer_pb2
from google.protobuf.message import Message
from google.protobuf.message_factory import GetMessageClass
from steersman._base import file_tree

from tests.support import leftovers
from tests.support.eventually import eventually_sync

MIB = 1024 * 1024
_Mode = csi.VolumeCapability.AccessMode
_SERVICES = {
    **csi_pb2.DESCRIPTOR.services_by_name,
    **deleted_volumes_pb2.DESCRIPTOR.services_by_name,
    **volume_transfer_pb2.DESCRIPTOR.services_by_name,
}


def mounted(fs_type: str = "", *options: str, mode: Any = _Mode.SINGLE_NODE_WRITER) -> csi.VolumeCapability:
    """Return the capability of a volume with a file system."""
    mount = csi.VolumeCapability.MountVolume(fs_type=fs_type, mount_flags=options)
    return csi.VolumeCapability(mount=mount, access_mode=_Mode(mode=mode))


BLOCK = csi.VolumeCapability(block=csi.VolumeCapability.BlockVolume(), access_mode=_Mode(mode=_Mode.SINGLE_NODE_WRITER))


class Driver:
    """`python -m addons.local_volumes` with a pool in `folder`."""

    def __init__(self, folder: Path, *, node: str = "n1", registrations: Path | None = None) -> None:
        self.folder = folder
        self.node = node
        self.registrations = registrations or folder / "plugins"
        self.root = folder / "volumes"
        self.process: subprocess.Popen[bytes] | None = None
        self._channel: grpc.Channel | None = None

    @property
    def socket(self) -> Path:
        return self.registrations / "local.sock"

    def image(self, volume: str) -> Path:
        return self.root / "pool" / "volumes" / volume / "image"

    def start(self, *flags: str) -> None:
        """Start the driver, and wait until it answers."""
        command = [sys.executable, "-m", "addons.local_volumes", "--node-name", self.node, "--root-dir", self.root]
        with (self.folder / "driver.log").open("ab") as log:
            self.process = subprocess.Popen(
                [*command, "--plugin-registrations", self.registrations, "--pool-size", "8Gi", *flags],
                stdout=log,
                stderr=log,
            )
        eventually_sync(self.answers, 30)

    def answers(self) -> bool:
        assert self.process is not None and self.process.poll() is None, self.log()
        try:
            self.call("Identity", "Probe")
        except grpc.RpcError:
            return False
        return True

    def log(self) -> str:
        return (self.folder / "driver.log").read_text()

    def kill(self) -> None:
        """End the driver with SIGKILL."""
        if self._channel is not None:
            self._channel.close()
            self._channel = None
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def call(self, service: str, method: str, timeout_s: float = 30, **fields: Any) -> Any:
        """Call a method with the fields of its request."""
        if self._channel is None:
            options = [("grpc.use_local_subchannel_pool", 1)]
            self._channel = grpc.insecure_channel(f"unix:{self.socket}", options=options)
        rpc = _SERVICES[service].methods_by_name[method]
        request: type[Message] = GetMessageClass(rpc.input_type)
        call = self._channel.unary_unary(
            f"/{_SERVICES[service].full_name}/{method}",
            request_serializer=request.SerializeToString,
            response_deserializer=GetMessageClass(rpc.output_type).FromString,
        )
        return call(request(**fields), timeout=timeout_s)

    def create(self, name: str, mib: int, capability: csi.VolumeCapability | None = None, **fields: Any) -> csi.Volume:
        """Create a volume."""
        size = csi.CapacityRange(required_bytes=mib * MIB)
        capabilities = [capability or mounted()]
        made = self.call(
            "Controller", "CreateVolume", name=name, capacity_range=size, volume_capabilities=capabilities, **fields
        )
        return made.volume

    def clean_up(self) -> None:
        """End the driver, and its mounts and devices."""
        self.kill()
        command = [sys.executable, "-m", "addons.local_volumes", "--root-dir", self.root, "--cleanup"]
        # It fails if another program has copied this mount namespace, and ends the mounts there later.
        subprocess.run(command, check=False)


@contextmanager
def running_driver(*flags: str, node: str = "n1") -> Iterator[Driver]:
    """A driver in a folder of its own, with nothing left of it afterwards."""
    driver = Driver(Path(tempfile.mkdtemp(prefix="sv-", dir="/tmp")), node=node)
    with leftovers.recorded(remove_abandoned, driver.folder):
        try:
            driver.start(*flags)
            yield driver
        finally:
            driver.clean_up()
            file_tree.remove(driver.folder)


def remove_abandoned(folder: str) -> None:
    """Remove the mounts, devices and files of a killed run's driver."""
    Driver(Path(folder)).clean_up()
    file_tree.remove(Path(folder))


def devices_of(driver: Driver) -> list[str]:
    """Return the files of a driver that are loop devices."""
    found = [path.read_text().strip() for path in Path("/sys/block").glob("loop*/loop/backing_file")]
    return sorted(each.removeprefix(f"{driver.root}/") for each in found if each.startswith(str(driver.root)))


class Staged:
    """A volume that is staged, and published once."""

    def __init__(self, driver: Driver, volume: str, capability: csi.VolumeCapability, **fields: Any) -> None:
        self.driver = driver
        self.volume = volume
        self.capability = capability
        self.staging = driver.folder / "staging" / volume
        self.target = driver.folder / "targets" / volume / "mount"
        self.stage()
        self.publish(**fields)

    def _node(self, method: str, **fields: Any) -> Any:
        return self.driver.call("Node", method, volume_id=self.volume, **fields)

    def stage(self) -> None:
        staging = str(self.staging)
        self._node("NodeStageVolume", staging_target_path=staging, volume_capability=self.capability)

    def publish(self, **fields: Any) -> None:
        fields = {"target_path": str(self.target), "volume_capability": self.capability, **fields}
        self._node("NodePublishVolume", staging_target_path=str(self.staging), **fields)

    def end(self) -> None:
        self._node("NodeUnpublishVolume", target_path=str(self.target))
        self._node("NodeUnstageVolume", staging_target_path=str(self.staging))

    def expand(self) -> Any:
        return self._node("NodeExpandVolume", volume_path=str(self.target))


def send_pass(source: Driver, target: Driver, volume: str, *, is_final: bool = False, chunks: int = 10_000) -> int:
    """Send up to some chunks of a pass, and return the length of their data."""
    ids = {"volume_id": volume, "move_id": "m"}
    progress = target.call("VolumeReceiver", "GetProgress", **ids)
    sent = source.call("VolumeSender", "StartPass", volume_id=volume, progress=progress, is_final=is_final)
    offset, length = progress.offset, 0
    for _ in range(chunks):
        chunk = source.call("VolumeSender", "ReadChunk", transfer_pass=sent, offset=offset)
        target.call("VolumeReceiver", "WriteChunk", transfer=ids, transfer_pass=sent, chunk=chunk)
        offset, length = chunk.end, length + sum(len(each.data) for each in chunk.ranges)
        if offset == sent.bytes:
            break
    return length
