"""Gives a PersistentVolume to each local volume that has none, as after a restore of an older backup.

The volumes are released and retained, so only an administrator decides who gets their data.
"""

from __future__ import annotations

from contextlib import suppress

import csi
from steersman import errors
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.rules.tenants import BOUND_IN
from steersman.rules.volumes import volume_moves
from steersman.rules.volumes.local_volumes import ADOPT, CLAIM, CLASS, DRIVER, VOLUME_MODE, id_of, is_temporary_id
from steersman.storage.v1.storage_class_pb2 import StorageClass

from controllers.csi.client import CSIClient
from controllers.csi.driver_node import DriverNode, affinity_terms
from controllers.persistent_volume import provision_plan

MANAGER = "orphaned-volume-data-controller"
RETRY_MAX_S = 60.0
# In place of the UIDs of claim and namespace, so that no tenant can request the volume.
UNKNOWN = "unknown"


def volume_for(found: csi.Volume, node: DriverNode) -> PersistentVolume:
    """Return the object for a volume in a driver's list."""
    claim = PersistentVolumeClaim()
    namespace, _, name = found.volume_context.get(CLAIM, "").partition("/")
    claim.metadata.namespace = namespace or UNKNOWN
    claim.metadata.name = name or UNKNOWN
    claim.metadata.uid = UNKNOWN
    claim.spec.access_modes.append("ReadWriteOnce")
    claim.spec.volume_mode = found.volume_context[VOLUME_MODE]
    storage_class = StorageClass(metadata={"name": found.volume_context.get(CLASS, "local")}, reclaim_policy="Retain")
    made = csi.Volume(volume_id=found.volume_id, capacity_bytes=found.capacity_bytes)
    made.accessible_topology.add(segments=node.topology)
    volume = provision_plan.persistent_volume(claim, storage_class, DRIVER, made)
    volume.metadata.name = f"orphan-{id_of(f'{node.name}/{found.volume_id}')[:16]}"
    volume.metadata.annotations[BOUND_IN] = f"{UNKNOWN}/{UNKNOWN}"
    return volume


class OrphanController:
    """Carries out the annotation `ADOPT` of nodes, and then removes it; one key per node."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._recorder = manager.recorder
        self._drivers = drivers
        self._nodes = manager.informer(Node)
        manager.reconciler(
            Node,
            when=lambda _old, new: new is not None and ADOPT in new.metadata.annotations,
            watches=drivers.when_available(self._waiting),
            name="orphaned-volume-data",
            queue=WorkQueue(retry_base_s=0.1, retry_limit_s=RETRY_MAX_S),
        )(self.reconcile)

    def _waiting(self, _driver: str) -> list[Key]:
        return [Key("", each.metadata.name) for each in self._nodes.shared.list() if ADOPT in each.metadata.annotations]

    async def reconcile(self, key: Key) -> None:
        """Create the missing objects of one node's volumes. Raises ApiError if its driver cannot list them."""
        found = self._nodes.get(key)
        node = self._drivers.node(DRIVER, key.name)
        if found is None or ADOPT not in found.metadata.annotations or node is None or not node.is_ready:
            return
        # Before and after the list, because volumes are created and deleted meanwhile.
        known = await self._known(node)
        listed = await self._drivers.call(
            node, "Controller/ListVolumes", csi.ListVolumesRequest(), csi.ListVolumesResponse
        )
        known |= await self._known(node)
        for each in (entry.volume for entry in listed.entries):
            if each.volume_id in known or is_temporary_id(each.volume_id):
                continue
            if VOLUME_MODE not in each.volume_context:
                raise errors.FailedPrecondition(f"node {node.name} has volumes without objects; upgrade it to get them")
            volume = volume_for(each, node)
            with suppress(errors.AlreadyExists):
                await self._api.persistentvolumes.create(volume, field_manager=MANAGER)
                message = f"found data without an object, which is now the volume {volume.metadata.name}"
                self._recorder.event(found, "Warning", "OrphanedVolume", message)
        await self._api.nodes.patch(key.name, {"metadata": {"annotations": {ADOPT: None}}}, field_manager=MANAGER)

    async def _known(self, node: DriverNode) -> set[str]:
        """Return the IDs that belong to a node's volumes, to volumes that move, or to claims that wait for one."""
        claims = await self._api.persistentvolumeclaims.list()
        return {id_of(provision_plan.volume_name(each)) for each in claims if not each.spec.volume_name} | {
            each.spec.persistent_volume_source.csi.volume_handle
            for each in await self._api.persistentvolumes.list()
            if node.matches(affinity_terms(each)) or volume_moves.STATUS in each.metadata.annotations
        }
