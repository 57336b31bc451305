"""A provisioner of volumes without data, so that pods with claims are scheduled."""

from __future__ import annotations

from contextlib import suppress

from steersman import errors
from steersman.controller.controller import Controller
from steersman.controller.manager import Manager
from steersman.core.v1 import ObjectReference, PersistentVolume, PersistentVolumeClaim
from steersman.rules.conditions import is_terminating
from steersman.rules.volumes.persistent_volumes import DEFAULT_CLASS, PROVISIONED_BY, PROVISIONER, default_class
from steersman.storage.v1 import StorageClass

NAME = "steersman.io/simulated"
# The name of the default class on real nodes, so that the same manifests apply.
CLASS = "local"


class VolumeSync:
    """Creates the default class, a volume for each of its claims, and deletes released volumes."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        classes: Controller[str] = Controller("class", self._create_class, workers=1)
        classes.enqueue(CLASS)
        manager.add(classes)
        manager.reconciler(PersistentVolumeClaim)(self._provision)
        manager.reconciler(PersistentVolume)(self._reclaim)

    async def _create_class(self, name: str) -> None:
        is_default = not default_class(await self._api.storageclasses.list())
        made = StorageClass(metadata={"name": name}, provisioner=NAME)
        made.metadata.annotations[DEFAULT_CLASS] = str(is_default).lower()
        with suppress(errors.AlreadyExists):
            await self._api.storageclasses.create(made)

    async def _provision(self, claim: PersistentVolumeClaim) -> None:
        metadata = claim.metadata
        if metadata.annotations.get(PROVISIONER) != NAME or claim.spec.volume_name or is_terminating(claim):
            return
        storage_class = await self._api.storageclasses.get(claim.spec.storage_class_name)
        volume = PersistentVolume(metadata={"name": f"pvc-{metadata.uid}", "annotations": {PROVISIONED_BY: NAME}})
        spec = volume.spec
        spec.capacity["storage"] = claim.spec.resources.requests["storage"]
        spec.access_modes.extend(claim.spec.access_modes)
        spec.volume_mode = claim.spec.volume_mode
        spec.storage_class_name = storage_class.metadata.name
        spec.persistent_volume_reclaim_policy = storage_class.reclaim_policy
        spec.persistent_volume_source.host_path.path = "/simulated"
        spec.claim_ref.CopyFrom(ObjectReference(namespace=metadata.namespace, name=metadata.name, uid=metadata.uid))
        with suppress(errors.AlreadyExists):
            await self._api.persistentvolumes.create(volume)

    async def _reclaim(self, volume: PersistentVolume) -> None:
        is_ours = volume.metadata.annotations.get(PROVISIONED_BY) == NAME
        if is_ours and (volume.status.phase, volume.spec.persistent_volume_reclaim_policy) == ("Released", "Delete"):
            with suppress(errors.NotFound):
                await self._api.persistentvolumes.delete(volume.metadata.name, uid=volume.metadata.uid)
