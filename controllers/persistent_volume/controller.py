"""Controller for claims and volumes: binds them to each other, and sets the phase of both."""

from __future__ import annotations

from collections.abc import Iterable

import structlog
from steersman import errors
from steersman.clock import to_timestamp
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.controller.status import write_status
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim, PersistentVolumeClaimStatus
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume, PersistentVolumeStatus
from steersman.rules.conditions import is_terminating
from steersman.rules.volumes.persistent_volumes import (
    BIND_COMPLETED,
    BOUND_BY_CONTROLLER,
    PROVISIONER,
    claim_of,
    class_of,
    default_class,
    may_get_default_class,
    volume_of,
)
from steersman.storage.v1.storage_class_pb2 import StorageClass

from controllers.objects import last_known
from controllers.persistent_volume import claim_plan, tenants, volume_plan
from controllers.persistent_volume.claim_plan import Bind, Lose, Provision, Wait

log = structlog.get_logger(__name__)

MANAGER = "persistentvolume-controller"
_BY_CLAIM, _FREE_BY_CLASS, _PENDING_BY_CLASS = "claim", "class of free volumes", "class of pending claims"


def _claim_key(volume: PersistentVolume) -> list[str]:
    reference = volume.spec.claim_ref
    return [f"{reference.namespace}/{reference.name}"] if volume.spec.HasField("claim_ref") else []


def _class_of_free(volume: PersistentVolume) -> list[str]:
    return [] if volume.spec.HasField("claim_ref") else [volume_of(volume).class_name]


def _class_of_pending(claim: PersistentVolumeClaim) -> list[str]:
    return [] if claim.spec.volume_name else [claim_of(claim).class_name]


class PersistentVolumeController:
    """Binds claims and volumes; one key for each."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._recorder = manager.recorder
        self._claims = manager.informer(PersistentVolumeClaim)
        self._volumes = manager.informer(PersistentVolume)
        self._classes = manager.informer(StorageClass)
        self._volumes.add_index(_BY_CLAIM, _claim_key)
        self._volumes.add_index(_FREE_BY_CLASS, _class_of_free)
        self._claims.add_index(_PENDING_BY_CLASS, _class_of_pending)
        manager.reconciler(
            PersistentVolumeClaim,
            watches={PersistentVolume: self._claims_for, StorageClass: self._claims_of_class},
            name="persistentvolumeclaim-binder",
        )(self.reconcile_claim)
        manager.reconciler(
            PersistentVolume, watches={PersistentVolumeClaim: self._volumes_of}, name="persistentvolume-binder"
        )(self.reconcile_volume)

    def _claims_for(self, old: PersistentVolume | None, new: PersistentVolume | None) -> Iterable[Key]:
        """Return the claims that a changed volume belongs to or may suit."""
        for volume in (old, new):
            if volume is not None and volume.spec.HasField("claim_ref"):
                yield Key(volume.spec.claim_ref.namespace, volume.spec.claim_ref.name)
        if new is not None and new.status.phase == volume_plan.AVAILABLE:
            for value in _class_of_free(new):
                yield from map(key_of, self._claims.shared.by_index(_PENDING_BY_CLASS, value))

    def _claims_of_class(self, _old: StorageClass | None, new: StorageClass | None) -> Iterable[Key]:
        """Return the claims that wait for a class, or for a default one."""
        for name in ("", new.metadata.name) if new is not None else ():
            yield from map(key_of, self._claims.shared.by_index(_PENDING_BY_CLASS, name))

    def _volumes_of(self, old: PersistentVolumeClaim | None, new: PersistentVolumeClaim | None) -> Iterable[Key]:
        """Return the volumes of a changed claim."""
        claim = last_known(old, new)
        yield from map(
            key_of, self._volumes.shared.by_index(_BY_CLAIM, f"{claim.metadata.namespace}/{claim.metadata.name}")
        )

    # Claims.

    async def reconcile_claim(self, key: Key) -> None:
        """Take the next step towards a bound claim."""
        claim = self._claims.get(key)
        if claim is None:
            return
        if may_get_default_class(claim):
            chosen = default_class(self._classes.shared.list())
            if chosen:
                claim.spec.storage_class_name = chosen
                await self._api.persistentvolumeclaims.update(claim, field_manager=MANAGER)
                return
        value = claim_of(claim)
        named = await self._named_volume(claim) if value.volume else None
        storage_class = self._classes.shared.get(Key("", value.class_name)) if value.class_name else None
        indexes = ((_BY_CLAIM, "/".join(value.key)), (_FREE_BY_CLASS, value.class_name))
        step = claim_plan.plan(
            value,
            volume_of(named) if named is not None else None,
            [volume_of(each) for index in indexes for each in self._volumes.shared.by_index(*index)],
            class_of(storage_class) if storage_class is not None else None,
        )
        if isinstance(step, Bind):
            volume = named if named is not None else self._volumes.get(Key("", step.volume))
            if volume is not None:
                await self._bind(claim, volume)
        elif is_terminating(claim):
            return
        elif isinstance(step, Provision):
            await self._request(claim, step.provisioner)
        else:
            await self._tell(claim, step)

    async def _named_volume(self, claim: PersistentVolumeClaim) -> PersistentVolume | None:
        """Return the volume that a claim names. A missing one is confirmed, because its loss is final."""
        volume = self._volumes.get(Key("", claim.spec.volume_name))
        if volume is not None:
            return volume
        try:
            return await self._api.persistentvolumes.get(claim.spec.volume_name)
        except errors.NotFound:
            return None

    async def _bind(self, claim: PersistentVolumeClaim, volume: PersistentVolume) -> None:
        """Bind a claim and a volume: first the volume, which no other claim can take from then on. Idempotent.

        Raises:
            Conflict: another writer changed one of them. The volume controller releases a volume of no claim.
        """
        reference = volume.spec.claim_ref
        is_reserved = reference.uid == claim.metadata.uid
        if not is_reserved:
            if not volume.spec.HasField("claim_ref"):
                volume.metadata.annotations[BOUND_BY_CONTROLLER] = "yes"
            reference.api_version, reference.kind = "v1", "PersistentVolumeClaim"
            reference.namespace, reference.name = claim.metadata.namespace, claim.metadata.name
            reference.uid = claim.metadata.uid
            reference.resource_version = claim.metadata.resource_version
        if await self._record_tenant(volume) or not is_reserved:
            volume = await self._api.persistentvolumes.update(volume, field_manager=MANAGER)
        if volume.status.phase != volume_plan.BOUND:
            await self._write_phase(volume, volume_plan.VolumePlan(volume_plan.BOUND))
        if BIND_COMPLETED not in claim.metadata.annotations or claim.spec.volume_name != volume.metadata.name:
            if not claim.spec.volume_name:
                claim.metadata.annotations[BOUND_BY_CONTROLLER] = "yes"
            claim.spec.volume_name = volume.metadata.name
            claim.metadata.annotations[BIND_COMPLETED] = "yes"
            claim = await self._api.persistentvolumeclaims.update(claim, field_manager=MANAGER)
        status = PersistentVolumeClaimStatus()
        status.CopyFrom(claim.status)
        if status.phase != "Bound":
            # Only now: while a bound volume grows, its capacity is ahead of the file system that the claim shows.
            status.phase = "Bound"
            status.capacity["storage"] = volume.spec.capacity["storage"].value
            if volume.spec.volume_attributes_class_name:
                status.current_volume_attributes_class_name = volume.spec.volume_attributes_class_name
        del status.access_modes[:]
        status.access_modes.extend(volume.spec.access_modes)
        await write_status(self._api.persistentvolumeclaims, claim, status, field_manager=MANAGER)

    async def _record_tenant(self, volume: PersistentVolume) -> bool:
        """Add the UID of its claim's namespace to a volume that lacks it; return whether the volume has changed."""
        if tenants.namespace_uid(volume):
            return False
        reference = volume.spec.claim_ref
        try:
            # In this order: a claim that still exists proves that the name has not passed to another tenant.
            namespace = await self._api.namespaces.get(reference.namespace)
            claim = await self._api.persistentvolumeclaims.get(reference.name, namespace=reference.namespace)
        except errors.NotFound:
            return False
        if claim.metadata.uid != reference.uid:
            return False
        tenants.record(volume, namespace)
        return True

    async def _request(self, claim: PersistentVolumeClaim, provisioner: str) -> None:
        """Request a volume from a provisioner, by an annotation."""
        if claim.metadata.annotations.get(PROVISIONER) != provisioner:
            claim.metadata.annotations[PROVISIONER] = provisioner
            claim = await self._api.persistentvolumeclaims.update(claim, field_manager=MANAGER)
            message = f"waiting for a volume to be created by the provisioner '{provisioner}'"
            self._recorder.event(claim, "Normal", "ExternalProvisioning", message)

    async def _tell(self, claim: PersistentVolumeClaim, step: Wait | Lose) -> None:
        status = PersistentVolumeClaimStatus(phase="Pending" if isinstance(step, Wait) else "Lost")
        status.conditions.extend(claim.status.conditions)
        is_problem = isinstance(step, Lose) or step.is_problem
        if isinstance(step, Wait) or claim.status.phase != status.phase:
            self._recorder.event(claim, "Warning" if is_problem else "Normal", step.reason, step.message)
        await write_status(self._api.persistentvolumeclaims, claim, status, field_manager=MANAGER)

    # Volumes.

    async def reconcile_volume(self, key: Key) -> None:
        """Set the phase of a volume, and release it from a claim that does not exist."""
        volume = self._volumes.get(key)
        if volume is None:
            return
        decided = volume_plan.plan(volume, await self._claim_of(volume))
        if decided.unbind:
            if BOUND_BY_CONTROLLER in volume.metadata.annotations:
                del volume.metadata.annotations[BOUND_BY_CONTROLLER]
                volume.spec.ClearField("claim_ref")
            else:
                volume.spec.claim_ref.uid = ""
            volume = await self._api.persistentvolumes.update(volume, field_manager=MANAGER)
        if decided.phase and volume.status.phase != decided.phase:
            await self._write_phase(volume, decided)
            if decided.reason:
                self._recorder.event(volume, "Warning", decided.reason, decided.message)

    async def _claim_of(self, volume: PersistentVolume) -> PersistentVolumeClaim | None:
        """Return the claim of a volume. A missing one is confirmed, because the volume may be deleted then."""
        reference = volume.spec.claim_ref
        if not reference.uid:
            return None
        claim = self._claims.get(Key(reference.namespace, reference.name))
        if claim is not None and claim.metadata.uid == reference.uid:
            return claim
        try:
            return await self._api.persistentvolumeclaims.get(reference.name, namespace=reference.namespace)
        except errors.NotFound:
            return None

    async def _write_phase(self, volume: PersistentVolume, decided: volume_plan.VolumePlan) -> None:
        status = PersistentVolumeStatus(phase=decided.phase, reason=decided.reason, message=decided.message)
        status.last_phase_transition_time.CopyFrom(to_timestamp(self._clock.now(), whole_seconds=True))
        await write_status(self._api.persistentvolumes, volume, status, field_manager=MANAGER)
        log.info("volume phase", volume=volume.metadata.name, phase=decided.phase, reason=decided.reason or None)
