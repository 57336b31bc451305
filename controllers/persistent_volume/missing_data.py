"""Marks the local volumes that their node does not have, as after a restore of the cluster or with a new disk.

The binder then shows their claims as lost. Nothing is deleted, and the mark goes when the data is back. A volume
that was deleted after the backup gets its data back, if the node still keeps it.
"""

from __future__ import annotations

from collections.abc import Iterable

import csi
import structlog
from steersman import errors
from steersman.controller.controller import Result
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.rules.volumes.local_volumes import DRIVER, id_of
from steersman.rules.volumes.persistent_volumes import DATA_MISSING
from steersman.storage.v1.csi_node_pb2 import CSINode

from controllers.csi.client import CSIClient
from controllers.csi.driver_node import DriverNode, affinity_terms, is_reachable

log = structlog.get_logger(__name__)

MANAGER = "missing-volume-data-controller"
RECHECK_S = 60.0
_BY_TOPOLOGY = "nodes of local volumes"


def _segments_of(volume: PersistentVolume) -> list[str]:
    """Return the values in the node affinity of a local volume: the name of its node."""
    if volume.spec.persistent_volume_source.csi.driver != DRIVER:
        return []
    terms = volume.spec.node_affinity.required.node_selector_terms
    return [value for term in terms for each in term.match_expressions for value in each.values]


def ready_again(old: Node | None, new: Node | None) -> Iterable[Key]:
    """Return the key of a node whose drivers can be called from now on."""
    if new is not None and is_reachable(new) and not (old is not None and is_reachable(old)):
        yield key_of(new)


class MissingDataController:
    """Compares a node's volumes with its driver's list whenever the node or the driver is back; one key per CSINode."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._drivers = drivers
        self._volumes = manager.informer(PersistentVolume)
        self._volumes.add_index(_BY_TOPOLOGY, _segments_of)
        manager.reconciler(CSINode, watches={Node: ready_again}, name="missing-volume-data")(self.reconcile)

    async def reconcile(self, key: Key) -> Result | None:
        """Set or remove the mark on each volume of a node."""
        node = self._drivers.node(DRIVER, key.name)
        if node is None or not node.is_ready:
            return None
        # Read before the driver is asked: it made each of these volumes before the object.
        volumes = [
            each for each in self._volumes.by_index(_BY_TOPOLOGY, key.name) if node.matches(affinity_terms(each))
        ]
        if not volumes:
            return None
        listed = await self._drivers.call(
            node, "Controller/ListVolumes", csi.ListVolumesRequest(), csi.ListVolumesResponse
        )
        existing = {each.volume.volume_id for each in listed.entries}
        has_missing = False
        for volume in volumes:
            # The data of a released volume is deleted before its object.
            is_missing = (
                volume.status.phase == "Bound"
                and volume.spec.persistent_volume_source.csi.volume_handle not in existing
                and not await self._undelete(volume, node)
            )
            has_missing |= is_missing
            if is_missing != (DATA_MISSING in volume.metadata.annotations):
                await self._mark(volume, node.name if is_missing else "")
        return Result(requeue_after_s=RECHECK_S) if has_missing else None

    async def _undelete(self, volume: PersistentVolume, node: DriverNode) -> bool:
        """Take back the deletion of a volume's data if its claim exists; return whether the node has it again."""
        name = volume.metadata.name
        reference = volume.spec.claim_ref
        if id_of(name) != volume.spec.persistent_volume_source.csi.volume_handle:
            return False
        origin = csi.Origin(namespace=reference.namespace, uid=reference.uid)
        request = csi.RecoverRequest(origin=origin, name=name, is_block=volume.spec.volume_mode == "Block")
        try:
            # Not from the cache: the claim may have been deleted while the driver was asked.
            claim = await self._api.persistentvolumeclaims.get(reference.name, namespace=reference.namespace)
            if (claim.metadata.uid, claim.spec.volume_name) != (reference.uid, name):
                return False
            await self._drivers.call(node, "DeletedVolumes/Recover", request, csi.RecoverResponse)
        except (errors.NotFound, errors.Unsupported):
            return False
        except errors.Exhausted as error:
            log.warning("cannot recover the deleted data of a volume, retrying", volume=name, error=error.message)
            return False
        log.info("recovered the deleted data of a volume", volume=name, node=node.name)
        return True

    async def _mark(self, volume: PersistentVolume, node: str) -> None:
        if node:
            volume.metadata.annotations[DATA_MISSING] = node
            log.warning("node does not have the data of a volume", volume=volume.metadata.name, node=node)
        else:
            del volume.metadata.annotations[DATA_MISSING]
        await self._api.persistentvolumes.update(volume, field_manager=MANAGER)
