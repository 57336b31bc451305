"""Controller for the size of claims: asks the CSI driver for more storage."""

from __future__ import annotations

from collections.abc import Iterable

import csi
import grpc
import structlog
from steersman import errors, quantity
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim, PersistentVolumeClaimStatus
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.rules.conditions import is_terminating

from controllers.csi.client import WORKERS, CSIClient, capability_of
from controllers.csi.driver_node import DriverNode, affinity_terms, pick
from controllers.volume_expansion import plan as planning
from controllers.volume_expansion.plan import Clear

log = structlog.get_logger(__name__)

MANAGER = "volume-expander"
_RPC = csi.ControllerServiceCapability.RPC
# The driver will not reach this size, however often it is asked.
_INFEASIBLE = frozenset({grpc.StatusCode.INVALID_ARGUMENT, grpc.StatusCode.OUT_OF_RANGE, grpc.StatusCode.NOT_FOUND})


def _is_larger(old: PersistentVolumeClaim | None, new: PersistentVolumeClaim | None) -> bool:
    """Return whether a change of a claim may start or end an expansion. Our own errors in the status do not."""
    if old is None or new is None or old.spec != new.spec or old.status.phase != new.status.phase:
        return new is not None
    return old.status.capacity != new.status.capacity


class ExpansionController:
    """Expands volumes; one key per claim."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._recorder = manager.recorder
        self._drivers = drivers
        self._claims = manager.informer(PersistentVolumeClaim)
        self._volumes = manager.informer(PersistentVolume)
        manager.reconciler(
            PersistentVolumeClaim,
            when=_is_larger,
            watches={PersistentVolume: self._claim_of},
            name="volume-expander",
            workers=WORKERS,
            queue=WorkQueue(retry_base_s=0.1, retry_limit_s=60.0),
        )(self.reconcile)

    @staticmethod
    def _claim_of(old: PersistentVolume | None, new: PersistentVolume | None) -> Iterable[Key]:
        """Return the claim of a new volume, which may be known later than the claim."""
        if old is not None or new is None or not new.spec.HasField("claim_ref"):
            return []
        return [Key(new.spec.claim_ref.namespace, new.spec.claim_ref.name)]

    async def reconcile(self, key: Key) -> None:
        """Take the next step towards the requested size.

        Raises:
            ApiError: the driver failed.
        """
        claim = self._claims.get(key)
        if claim is None or claim.status.phase != "Bound" or is_terminating(claim):
            return
        volume = self._volumes.get(Key("", claim.spec.volume_name))
        if volume is None or not volume.spec.persistent_volume_source.HasField("csi"):
            return
        step = planning.plan(claim, volume)
        if isinstance(step, Clear):
            await self._write(claim, planning.cleared(claim.status))
        elif step is not None:
            await self._expand(claim, volume, step.bytes)

    async def _expand(self, claim: PersistentVolumeClaim, volume: PersistentVolume, size: int) -> None:
        driver = volume.spec.persistent_volume_source.csi.driver
        node = pick(self._drivers.nodes(driver), affinity_terms(volume))
        if node is None:
            if not self._drivers.nodes(driver):
                # A driver with sidecars of its own.
                return
            message = f"no ready node with driver {driver} reaches volume {volume.metadata.name}"
            self._recorder.event(claim, "Warning", "VolumeResizeFailed", message)
            raise errors.Unavailable(message)
        capabilities = await self._drivers.capabilities(node)
        if not capabilities:
            return
        claim = await self._write(claim, planning.started(claim.status, size, self._clock.now()))
        try:
            answer = csi.ControllerExpandVolumeResponse(capacity_bytes=size, node_expansion_required=True)
            if _RPC.EXPAND_VOLUME in capabilities:
                answer = await self._call(node, volume, size, capabilities)
        except errors.ApiError as error:
            self._recorder.event(
                claim, "Warning", "VolumeResizeFailed", f"cannot expand to {size} bytes: {error.message}"
            )
            if error.code in _INFEASIBLE:
                await self._write(claim, planning.infeasible(claim.status, error.message, self._clock.now()))
            raise
        reached = max(answer.capacity_bytes, size)
        await self._write_capacity(volume, reached)
        if answer.node_expansion_required and volume.spec.volume_mode != "Block":
            await self._write(claim, planning.waiting_for_node(claim.status, self._clock.now()))
            self._recorder.event(
                claim, "Normal", "FileSystemResizeRequired", "Require file system resize of volume on node"
            )
        else:
            await self._write(claim, planning.finished(claim.status, reached))
            self._recorder.event(claim, "Normal", "VolumeResizeSuccessful", "Resize volume succeeded")
        log.info("volume expanded", volume=volume.metadata.name, bytes=reached)

    async def _call(
        self, node: DriverNode, volume: PersistentVolume, size: int, capabilities: frozenset[int]
    ) -> csi.ControllerExpandVolumeResponse:
        source = volume.spec.persistent_volume_source.csi
        capability = capability_of(volume, capabilities)
        request = csi.ControllerExpandVolumeRequest(
            volume_id=source.volume_handle,
            secrets=await self._drivers.secrets(source.controller_expand_secret_ref),
            volume_capability=capability,
        )
        request.capacity_range.required_bytes = size
        return await self._drivers.call(
            node, "Controller/ControllerExpandVolume", request, csi.ControllerExpandVolumeResponse
        )

    async def _write_capacity(self, volume: PersistentVolume, size: int) -> None:
        """Write the size of the volume. It is the sign for the node to enlarge the file system."""

        def change(found: PersistentVolume) -> None:
            if quantity.whole(found.spec.capacity[planning.STORAGE].value) < size:
                found.spec.capacity[planning.STORAGE] = quantity.show(size, binary=True)

        await self._api.persistentvolumes.modify(volume.metadata.name, change, field_manager=MANAGER)

    async def _write(self, claim: PersistentVolumeClaim, status: PersistentVolumeClaimStatus) -> PersistentVolumeClaim:
        """Write the status of a claim; return the claim as written."""
        changed = PersistentVolumeClaim()
        changed.CopyFrom(claim)
        changed.status.CopyFrom(status)
        if changed == claim:
            return claim
        return await self._api.persistentvolumeclaims.update_status(changed, field_manager=MANAGER)
