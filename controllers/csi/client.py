"""Calls CSI drivers through node agents."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, TypeVar

import csi
import grpc
from google.protobuf.message import Message
from steersman import errors
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Concerned, Manager
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_source_pb2 import SecretReference
from steersman.rules.volumes.csi_volumes import volume_capability, with_sidecars
from steersman.storage.v1.csi_node_pb2 import CSINode

from component_base.node_channels import NodeChannel
from controllers.csi.driver_node import DriverNode, driver_node, is_reachable, pick

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolume

M = TypeVar("M", bound=Message)

# Drivers of remote storage may take minutes; a repeated call continues.
TIMEOUT_S = 60.0
# A driver that hangs must not occupy all workers of a controller, which work for other drivers, too.
CALLS_MAX = 8
SLOT_TIMEOUT_S = 5.0
WORKERS = 4 * CALLS_MAX
DRIVER_KEY = "csi-driver"
_BY_DRIVER, _WITH_SIDECARS = "driver", "driver with sidecars"


def _drivers_of(csi_node: CSINode) -> list[str]:
    return [entry.name for entry in csi_node.spec.drivers]


def capability_of(volume: PersistentVolume, driver_capabilities: frozenset[int]) -> csi.VolumeCapability:
    """Return how a PersistentVolume is used."""
    return volume_capability(
        volume.spec.access_modes[0],
        is_precise=csi.ControllerServiceCapability.RPC.SINGLE_NODE_MULTI_WRITER in driver_capabilities,
        is_block=volume.spec.volume_mode == "Block",
        fs_type=volume.spec.persistent_volume_source.csi.fs_type,
        mount_options=volume.spec.mount_options,
    )


class CSIClient:
    """Knows which nodes run which driver, and calls the drivers' Controller and Identity services."""

    def __init__(self, manager: Manager, node_channel: NodeChannel) -> None:
        """Create a client.

        Args:
            manager: has the informers.
            node_channel: opens channels to node agents.
        """
        self._api = manager.api
        self._nodes = manager.informer(Node)
        self._csi_nodes = manager.informer(CSINode)
        self._node_channel = node_channel
        self._csi_nodes.add_index(_BY_DRIVER, _drivers_of)
        self._csi_nodes.add_index(_WITH_SIDECARS, with_sidecars)
        self._capabilities: dict[tuple[str, str], tuple[str, frozenset[int]]] = {}
        self._slots: dict[tuple[str, str], asyncio.Semaphore] = {}

    def when_available(self, keys_of: Callable[[str], Iterable[Key]]) -> dict[type[Message], Concerned]:
        """Return watches for a reconciler, which enqueue the keys of a driver when it can be called on another node."""

        def registered(_old: CSINode | None, new: CSINode | None) -> Iterable[Key]:
            for entry in new.spec.drivers if new is not None else ():
                yield from keys_of(entry.name)

        def ready(old: Node | None, new: Node | None) -> Iterable[Key]:
            if new is None or not is_reachable(new) or (old is not None and is_reachable(old)):
                return []
            return registered(None, self._csi_nodes.shared.get(key_of(new)))

        return {CSINode: registered, Node: ready}

    def has_sidecars(self, driver: str) -> bool:
        """Return whether a driver runs with Kubernetes' sidecars, which must be the only callers."""
        return bool(self._csi_nodes.shared.by_index(_WITH_SIDECARS, driver))

    def nodes(self, driver: str) -> list[DriverNode]:
        """Return the nodes that run a driver, ready or not; none for a driver with sidecars."""
        if self.has_sidecars(driver):
            return []
        found = []
        for csi_node in self._csi_nodes.shared.by_index(_BY_DRIVER, driver):
            node = self._nodes.shared.get(key_of(csi_node))
            if node is not None:
                found.append(driver_node(node, csi_node, driver))
        return [node for node in found if node is not None]

    def node(self, driver: str, name: str) -> DriverNode | None:
        """Return a node that runs a driver; None if it does not exist, or is not one of `nodes`."""
        if self.has_sidecars(driver):
            return None
        node, csi_node = self._nodes.shared.get(Key("", name)), self._csi_nodes.shared.get(Key("", name))
        return driver_node(node, csi_node, driver) if node is not None and csi_node is not None else None

    async def call(self, node: DriverNode, method: str, request: Message, response: type[M]) -> M:
        """Call a method of the driver on a node, such as "Controller/CreateVolume".

        Raises:
            ApiError: the driver or the node agent refused the call, or did not respond in time.
            FailedPrecondition: the driver does not respond to other calls either.
        """
        slots = self._slots.setdefault((node.name, node.driver), asyncio.Semaphore(CALLS_MAX))
        try:
            async with asyncio.timeout(SLOT_TIMEOUT_S):
                await slots.acquire()
        except TimeoutError:
            message = f"driver {node.driver} on node {node.name} has not responded to {CALLS_MAX} calls yet"
            raise errors.FailedPrecondition(message) from None
        try:
            return await self._call(node, method, request, response)
        finally:
            slots.release()

    async def _call(self, node: DriverNode, method: str, request: Message, response: type[M]) -> M:
        stub: Any = self._node_channel(node.name, node.address).unary_unary(
            f"/{request.DESCRIPTOR.file.package}.{method}",
            request_serializer=type(request).SerializeToString,
            response_deserializer=response.FromString,
        )
        try:
            answer: M = await stub(request, timeout=TIMEOUT_S, metadata=((DRIVER_KEY, node.driver),))
        except grpc.aio.AioRpcError as error:
            raise errors.from_rpc(error) from error
        return answer

    async def capabilities(self, node: DriverNode) -> frozenset[int]:
        """Return the capabilities of the driver's Controller service, numbers of `ControllerServiceCapability.RPC`."""
        known = self._capabilities.get((node.name, node.driver))
        if known is not None and known[0] == node.version:
            return known[1]
        found: frozenset[int] = frozenset()
        # Without the service the driver has a controller of its own elsewhere, with Kubernetes' sidecars.
        with suppress(errors.Unsupported):
            answer = await self.call(
                node,
                "Controller/ControllerGetCapabilities",
                csi.ControllerGetCapabilitiesRequest(),
                csi.ControllerGetCapabilitiesResponse,
            )
            found = frozenset(each.rpc.type for each in answer.capabilities)
        self._capabilities[(node.name, node.driver)] = node.version, found
        return found

    async def can(self, driver: str, capability: int) -> bool:
        """Return whether a driver has a capability that only we can use. False if it is registered on no node.

        Raises:
            ApiError: the driver did not respond.
        """
        found = self.nodes(driver)
        node = pick(found) or next(iter(found), None)
        if node is None:
            return False
        if not node.is_ready:
            raise errors.Unavailable(f"no node with driver {driver} is ready")
        return capability in await self.capabilities(node)

    async def secrets(self, reference: SecretReference | None) -> dict[str, str]:
        """Return the content of the Secret for a call.

        Raises:
            FailedPrecondition: the Secret does not exist, or has binary values.
        """
        if reference is None or not reference.name:
            return {}
        name = f"secret {reference.namespace}/{reference.name}"
        try:
            found = await self._api.secrets.get(reference.name, namespace=reference.namespace)
            return {key: value.decode() for key, value in found.data.items()}
        except errors.NotFound as error:
            raise errors.FailedPrecondition(f"{name} for the driver does not exist") from error
        except UnicodeDecodeError as error:
            raise errors.FailedPrecondition(f"{name} for the driver has a value that is not text") from error
