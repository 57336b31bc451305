"""Controller for storage capacity: publishes how much storage CSI drivers have left, for the scheduler."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from hashlib import sha256

import csi
import structlog
from steersman import errors, quantity
from steersman.controller.controller import Result
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.meta.v1.object_meta_pb2 import OwnerReference
from steersman.rules.volumes.volume_moves import status_of
from steersman.storage.v1.csi_driver_pb2 import CSIDriver
from steersman.storage.v1.csi_node_pb2 import CSINode
from steersman.storage.v1.csi_storage_capacity_pb2 import CSIStorageCapacity
from steersman.storage.v1.storage_class_pb2 import StorageClass

from controllers.csi.client import CSIClient
from controllers.csi.driver_node import DriverNode, affinity_terms, is_reachable
from controllers.csi.parameters import ParameterError, for_driver
from controllers.objects import last_known

log = structlog.get_logger(__name__)

MANAGER, NAMESPACE = "storage-capacity-controller", "kube-system"
DRIVER_LABEL = "csi.storage.k8s.io/drivername"
# Other programs may use the same storage.
REFRESH_S = 60.0
RETRY_S = 5.0
_RPC = csi.ControllerServiceCapability.RPC
_BY_NODE = "owner"


def _owner_of(capacity: CSIStorageCapacity) -> list[str]:
    return [each.name for each in capacity.metadata.owner_references if each.kind == "Node"]


def capacity_object(
    node: DriverNode, owner: Node, storage_class: str, answer: csi.GetCapacityResponse
) -> CSIStorageCapacity:
    """Return the object for the storage of a class that a node and others of its topology reach."""
    segments: Mapping[str, str] = dict(node.topology)
    identity = json.dumps([node.driver, storage_class, segments], sort_keys=True)
    made = CSIStorageCapacity(storage_class_name=storage_class)
    made.metadata.namespace = NAMESPACE
    made.metadata.name = f"csisc-{sha256(identity.encode()).hexdigest()[:20]}"
    made.metadata.labels[DRIVER_LABEL] = node.driver
    made.metadata.owner_references.append(
        OwnerReference(api_version="v1", kind="Node", name=node.name, uid=owner.metadata.uid)
    )
    made.node_topology.match_labels.update(segments)
    made.capacity.value = quantity.show(answer.available_capacity, binary=True)
    if answer.HasField("maximum_volume_size"):
        made.maximum_volume_size.value = quantity.show(answer.maximum_volume_size.value, binary=True)
    return made


class StorageCapacityController:
    """Asks the drivers of each node; one key per CSINode."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._drivers = drivers
        self._nodes = manager.informer(Node)
        self._csi_nodes = manager.informer(CSINode)
        self._classes = manager.informer(StorageClass)
        self._about = manager.informer(CSIDriver)
        self._capacities = manager.informer(CSIStorageCapacity)
        self._capacities.add_index(_BY_NODE, _owner_of)
        manager.reconciler(
            CSINode,
            watches={
                StorageClass: lambda _old, _new: map(key_of, self._csi_nodes.shared.list()),
                CSIDriver: lambda _old, _new: map(key_of, self._csi_nodes.shared.list()),
                PersistentVolume: self._nodes_of,
                Node: self._ready_again,
            },
            name="storage-capacity",
        )(self.reconcile)

    def _nodes_of(self, old: PersistentVolume | None, new: PersistentVolume | None) -> Iterable[Key]:
        """Return the nodes whose storage a new, deleted, larger or moved volume changes."""
        moved = status_of(old) if old is not None else None
        if moved is not None and (new is None or status_of(new) is None):
            yield from (Key("", moved.move.source), Key("", moved.move.target))
        if old is not None and new is not None and old.spec.capacity == new.spec.capacity:
            return
        volume = last_known(old, new)
        driver, terms = volume.spec.persistent_volume_source.csi.driver, affinity_terms(volume)
        for node in self._drivers.nodes(driver) if driver else ():
            if node.matches(terms):
                yield Key("", node.name)

    @staticmethod
    def _ready_again(old: Node | None, new: Node | None) -> list[Key]:
        """Return a node whose drivers can be called from now on. The scheduler waits for the first capacities."""
        is_back = new is not None and is_reachable(new) and not (old is not None and is_reachable(old))
        return [key_of(new)] if is_back else []

    async def reconcile(self, key: Key) -> Result | None:
        """Publish the storage of one node's drivers."""
        csi_node, owner = self._csi_nodes.get(key), self._nodes.get(key)
        if csi_node is None or owner is None:
            return None
        wanted: set[str] = set()
        is_tracked = False
        for entry in csi_node.spec.drivers:
            about = self._about.shared.get(Key("", entry.name))
            node = self._drivers.node(entry.name, key.name)
            if about is None or not about.spec.storage_capacity or node is None:
                continue
            if not node.is_ready:
                return Result(requeue_after_s=RETRY_S)
            is_tracked = True
            if self._represents_topology(node) and _RPC.GET_CAPACITY in await self._drivers.capabilities(node):
                wanted |= await self._publish(node, owner)
        for known in self._capacities.by_index(_BY_NODE, key.name):
            if known.metadata.name not in wanted and is_tracked:
                await self._delete(known)
        return Result(requeue_after_s=REFRESH_S) if is_tracked else None

    def _represents_topology(self, node: DriverNode) -> bool:
        """Return whether the node is the first of those that reach the same storage."""
        same = [each.name for each in self._drivers.nodes(node.driver) if each.topology == node.topology]
        return bool(node.topology) and node.name == min(same)

    async def _publish(self, node: DriverNode, owner: Node) -> set[str]:
        """Write the capacities for all classes of a driver; return their names."""
        names = set()
        for storage_class in self._classes.list():
            if storage_class.provisioner != node.driver:
                continue
            try:
                request = csi.GetCapacityRequest(parameters=for_driver(storage_class.parameters))
            except ParameterError:
                # Provisioning reports it.
                continue
            request.accessible_topology.segments.update(node.topology)
            answer = await self._drivers.call(node, "Controller/GetCapacity", request, csi.GetCapacityResponse)
            made = capacity_object(node, owner, storage_class.metadata.name, answer)
            names.add(made.metadata.name)
            await self._write(made)
        return names

    async def _write(self, made: CSIStorageCapacity) -> None:
        present = self._capacities.get(key_of(made))
        if present is None:
            try:
                await self._api.csistoragecapacities.create(made, field_manager=MANAGER)
            except errors.AlreadyExists as error:
                raise errors.Conflict(error.message) from error
            return
        if (present.capacity, present.maximum_volume_size) != (made.capacity, made.maximum_volume_size):
            made.metadata.resource_version = present.metadata.resource_version
            await self._api.csistoragecapacities.update(made, field_manager=MANAGER)

    async def _delete(self, known: CSIStorageCapacity) -> None:
        try:
            await self._api.csistoragecapacities.delete(known.metadata.name, namespace=known.metadata.namespace)
        except errors.NotFound:
            return
        log.info("storage capacity is not published any more", storage_class=known.storage_class_name)
