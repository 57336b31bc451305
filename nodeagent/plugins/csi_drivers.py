"""The CSI drivers that are registered on this node."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TypeVar

import csi
import grpc
from google.protobuf.message import Message
from steersman.rules.validation import names
from steersman.rules.validation.storage.storage_group import csi_node
from steersman.storage.v1.csi_node_pb2 import CSINode, CSINodeDriver

from nodeagent.paths import NodePaths
from nodeagent.plugins.channel import PluginChannel, PluginError

R = TypeVar("R", bound=Message)

CALL_TIMEOUT_S = 10.0


@dataclass(frozen=True)
class CSIDriver:
    """A registered driver.

    Attributes:
        name: its name.
        channel: the connection to it.
        entry: what the CSINode says about it.
        topology: the labels of this node by which the driver's volumes are accessible.
        capabilities: the optional calls of its Node service.
        has_sidecars: it runs from stock manifests, whose sidecars call its Controller service.
    """

    name: str
    channel: PluginChannel
    entry: CSINodeDriver
    topology: Mapping[str, str]
    capabilities: frozenset[int]
    has_sidecars: bool = False

    async def call(self, method: str, request: Message, response: type[R], *, timeout_s: float) -> R:
        """Call a method such as "Node/NodeStageVolume". Raises `PluginError`."""
        return await self.channel.call(f"/csi.v1.{method}", request, response, timeout_s=timeout_s)


class CSIDrivers:
    """The drivers by name; a `PluginHandler`.

    Attributes:
        changed: called after each registration and deregistration.
        deregistered: names of the drivers that have left.
    """

    def __init__(self, paths: NodePaths) -> None:
        self._paths = paths
        self._drivers: dict[str, CSIDriver] = {}
        self.changed: Callable[[], None] = lambda: None
        self.deregistered: set[str] = set()

    def get(self, name: str) -> CSIDriver | None:
        """Return a driver; None if it is not registered."""
        return self._drivers.get(name)

    def every(self) -> list[CSIDriver]:
        """Return all drivers."""
        return list(self._drivers.values())

    async def register(self, name: str, endpoint: Path, versions: list[str]) -> None:
        """Connect to a driver. See `PluginHandler`."""
        if not any(version.removeprefix("v").split(".")[0] == "1" for version in versions):
            raise _unusable(f"versions {versions} of CSI are not supported, only 1.x")
        if not endpoint.is_absolute():
            raise _unusable(f"endpoint {str(endpoint)!r} is not an absolute path")
        own = self._paths.from_kubelet(endpoint)
        channel = PluginChannel(own)
        try:
            driver = replace(await _introduce(name, channel), has_sidecars=own != endpoint)
        except BaseException:
            await channel.close()
            raise
        before = self._drivers.get(name)
        self._drivers[name] = driver
        self.deregistered.discard(name)
        self.changed()
        if before is not None:
            await before.channel.close()

    async def deregister(self, name: str) -> None:
        """Forget a driver. See `PluginHandler`."""
        driver = self._drivers.pop(name, None)
        if driver is not None:
            self.deregistered.add(name)
            self.changed()
            await driver.channel.close()

    async def close(self) -> None:
        """Close all connections."""
        await asyncio.gather(*(driver.channel.close() for driver in self.every()))


def _unusable(message: str) -> PluginError:
    return PluginError(grpc.StatusCode.INVALID_ARGUMENT, message)


async def _introduce(name: str, channel: PluginChannel) -> CSIDriver:
    """Ask a driver what it is, and check the answers, which go into API objects."""
    plugin = await channel.call(
        "/csi.v1.Identity/GetPluginInfo",
        csi.GetPluginInfoRequest(),
        csi.GetPluginInfoResponse,
        timeout_s=CALL_TIMEOUT_S,
    )
    if plugin.name != name:
        raise _unusable(f"the driver registers as {name!r}, and calls itself {plugin.name!r}")
    info = await channel.call(
        "/csi.v1.Node/NodeGetInfo", csi.NodeGetInfoRequest(), csi.NodeGetInfoResponse, timeout_s=CALL_TIMEOUT_S
    )
    able = await channel.call(
        "/csi.v1.Node/NodeGetCapabilities",
        csi.NodeGetCapabilitiesRequest(),
        csi.NodeGetCapabilitiesResponse,
        timeout_s=CALL_TIMEOUT_S,
    )
    topology = dict(info.accessible_topology.segments)
    entry = CSINodeDriver(name=name, node_id=info.node_id, topology_keys=sorted(topology))
    if info.max_volumes_per_node > 0:
        entry.allocatable.count = min(info.max_volumes_per_node, 2**31 - 1)
    violations = [*csi_node(_only(entry)), *names.labels("topology", topology)]
    if violations:
        raise _unusable("; ".join(map(str, violations[:5])))
    return CSIDriver(name, channel, entry, topology, frozenset(each.rpc.type for each in able.capabilities))


def _only(entry: CSINodeDriver) -> CSINode:
    node = CSINode()
    node.spec.drivers.append(entry)
    return node
