"""Controller for the attributes of volumes: changes them at the CSI driver when a claim names another class."""

from __future__ import annotations

from collections.abc import Iterable

import csi
import structlog
from steersman import errors
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.controller.status import write_status
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim, PersistentVolumeClaimStatus
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.rules.conditions import is_terminating
from steersman.storage.v1.volume_attributes_class_pb2 import VolumeAttributesClass

from controllers.csi.client import WORKERS, CSIClient
from controllers.csi.driver_node import affinity_terms, pick

log = structlog.get_logger(__name__)

MANAGER = "volume-modifier"
PENDING, INFEASIBLE = "Pending", "Infeasible"
_RPC = csi.ControllerServiceCapability.RPC
_BY_CLASS = "volume attributes class"


def _class_of(claim: PersistentVolumeClaim) -> list[str]:
    return [claim.spec.volume_attributes_class_name] if claim.spec.volume_attributes_class_name else []


def _is_requested(old: PersistentVolumeClaim | None, new: PersistentVolumeClaim | None) -> bool:
    """Return whether a change of a claim may ask for other attributes. Our own errors in the status do not."""
    return old is None or new is None or old.spec != new.spec or old.status.phase != new.status.phase


class VolumeAttributesController:
    """Modifies volumes; one key per claim."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._recorder = manager.recorder
        self._drivers = drivers
        self._claims = manager.informer(PersistentVolumeClaim)
        self._volumes = manager.informer(PersistentVolume)
        self._classes = manager.informer(VolumeAttributesClass)
        self._claims.add_index(_BY_CLASS, _class_of)
        manager.reconciler(
            PersistentVolumeClaim,
            when=_is_requested,
            watches={VolumeAttributesClass: self._claims_of},
            name="volume-attributes",
            workers=WORKERS,
            queue=WorkQueue(retry_base_s=0.1, retry_limit_s=60.0),
        )(self.reconcile)

    def _claims_of(self, _old: VolumeAttributesClass | None, new: VolumeAttributesClass | None) -> Iterable[Key]:
        return map(key_of, self._claims.shared.by_index(_BY_CLASS, new.metadata.name)) if new is not None else []

    async def reconcile(self, key: Key) -> None:
        """Give a claim's volume the attributes of its class.

        Raises:
            ApiError: the driver failed, or does not support it.
        """
        claim = self._claims.get(key)
        if claim is None or claim.status.phase != "Bound" or is_terminating(claim):
            return
        wanted = claim.spec.volume_attributes_class_name
        volume = self._volumes.get(Key("", claim.spec.volume_name))
        if not wanted or wanted == claim.status.current_volume_attributes_class_name or volume is None:
            return
        if self._drivers.has_sidecars(volume.spec.persistent_volume_source.csi.driver):
            return
        status = PersistentVolumeClaimStatus()
        status.CopyFrom(claim.status)
        try:
            await self._modify(volume, wanted)
        except errors.ApiError as error:
            self._recorder.event(claim, "Warning", "VolumeModifyFailed", f"cannot apply {wanted}: {error.message}")
            status.modify_volume_status.target_volume_attributes_class_name = wanted
            status.modify_volume_status.status = INFEASIBLE if isinstance(error, errors.Invalid) else PENDING
            await write_status(self._api.persistentvolumeclaims, claim, status, field_manager=MANAGER)
            raise

        def change(found: PersistentVolume) -> None:
            found.spec.volume_attributes_class_name = wanted

        await self._api.persistentvolumes.modify(volume.metadata.name, change, field_manager=MANAGER)
        status.ClearField("modify_volume_status")
        status.current_volume_attributes_class_name = wanted
        await write_status(self._api.persistentvolumeclaims, claim, status, field_manager=MANAGER)
        self._recorder.event(claim, "Normal", "VolumeModifySuccessful", f"The volume has the attributes of {wanted}")
        log.info("volume modified", volume=volume.metadata.name, attributes_class=wanted)

    async def _modify(self, volume: PersistentVolume, name: str) -> None:
        source = volume.spec.persistent_volume_source.csi
        wanted = self._classes.shared.get(Key("", name))
        if wanted is None or wanted.driver_name != source.driver:
            raise errors.FailedPrecondition(f"the class does not exist, or is not for driver {source.driver or 'none'}")
        node = pick(self._drivers.nodes(source.driver), affinity_terms(volume))
        if node is None:
            raise errors.Unavailable(f"no ready node with driver {source.driver} reaches the volume")
        if _RPC.MODIFY_VOLUME not in await self._drivers.capabilities(node):
            raise errors.FailedPrecondition(f"driver {source.driver} cannot modify volumes")
        request = csi.ControllerModifyVolumeRequest(
            volume_id=source.volume_handle,
            secrets=await self._drivers.secrets(source.controller_expand_secret_ref),
            mutable_parameters=wanted.parameters,
        )
        await self._drivers.call(node, "Controller/ControllerModifyVolume", request, csi.ControllerModifyVolumeResponse)
