"""Controller for deleted claims, volumes and attributes classes: removes their protection when they are unused."""

from __future__ import annotations

import structlog
from steersman.controller import finalizers
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules.conditions import is_terminating
from steersman.rules.volumes.persistent_volumes import claims_in
from steersman.storage.v1.volume_attributes_class_pb2 import VolumeAttributesClass

from controllers.objects import last_known

log = structlog.get_logger(__name__)

CLAIM, VOLUME = "kubernetes.io/pvc-protection", "kubernetes.io/pv-protection"
ATTRIBUTES_CLASS = "kubernetes.io/vac-protection"
BY_CLASS = "attributes class in use"
ENDED = ("Succeeded", "Failed")
BY_CLAIM = "claim"


def claims_of(pod: Pod) -> set[str]:
    """Return the names of the claims that a pod uses. Unscheduled and finished pods use none."""
    if not pod.spec.node_name or pod.status.phase in ENDED:
        return set()
    return set(claims_in(pod))


def claim_keys(pod: Pod) -> list[str]:
    """Index pods by the claims that they use."""
    return [f"{pod.metadata.namespace}/{name}" for name in claims_of(pod)]


def classes_of(obj: PersistentVolume | PersistentVolumeClaim | None) -> set[str]:
    """Return the VolumeAttributesClasses that a volume or claim has, or is changing to."""
    names = {obj.spec.volume_attributes_class_name} if obj is not None else set()
    if isinstance(obj, PersistentVolumeClaim):
        names.add(obj.status.current_volume_attributes_class_name)
        names.add(obj.status.modify_volume_status.target_volume_attributes_class_name)
    return names - {""}


def _released_classes(
    old: PersistentVolume | PersistentVolumeClaim | None, new: PersistentVolume | PersistentVolumeClaim | None
) -> list[Key]:
    return [Key("", name) for name in classes_of(old) - classes_of(new)]


class StorageProtection:
    """Removes protection finalizers from unused claims, volumes and classes. One key each."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._claims = manager.informer(PersistentVolumeClaim)
        self._volumes = manager.informer(PersistentVolume)
        self._pods = manager.informer(Pod)
        self._pods.add_index(BY_CLAIM, claim_keys)
        manager.reconciler(PersistentVolumeClaim, watches={Pod: self._released}, name="pvcprotection", workers=2)(
            self.reconcile_claim
        )
        manager.reconciler(PersistentVolume, name="pvprotection", workers=2)(self.reconcile_volume)
        self._classes = manager.informer(VolumeAttributesClass)
        self._claims.add_index(BY_CLASS, classes_of)
        self._volumes.add_index(BY_CLASS, classes_of)
        manager.reconciler(
            VolumeAttributesClass,
            watches={PersistentVolume: _released_classes, PersistentVolumeClaim: _released_classes},
            name="vacprotection",
            workers=1,
        )(self.reconcile_class)

    @staticmethod
    def _released(old: Pod | None, new: Pod | None) -> list[Key]:
        before, after = (claims_of(pod) if pod is not None else set() for pod in (old, new))
        return [Key(last_known(old, new).metadata.namespace, name) for name in sorted(before - after)]

    async def reconcile_claim(self, key: Key) -> None:
        """Remove the finalizer of a deleted claim that no pod uses."""
        claim = self._claims.get(key)
        if claim is None or not is_terminating(claim) or not finalizers.has(claim, CLAIM):
            return
        users = self._pods.by_index(BY_CLAIM, f"{key.namespace}/{key.name}")
        if users:
            log.info(
                "persistent volume claim in use, deletion postponed",
                claim=key.name,
                pods=[pod.metadata.name for pod in users],
            )
            return
        await finalizers.remove(self._api.persistentvolumeclaims, claim, CLAIM)

    async def reconcile_volume(self, key: Key) -> None:
        """Remove the finalizer of a deleted volume that is not bound to a claim."""
        volume = self._volumes.get(key)
        if volume is None or not is_terminating(volume) or not finalizers.has(volume, VOLUME):
            return
        if volume.status.phase != "Bound":
            await finalizers.remove(self._api.persistentvolumes, volume, VOLUME)

    async def reconcile_class(self, key: Key) -> None:
        """Remove the finalizer of a deleted VolumeAttributesClass that no claim or volume names."""
        found = self._classes.get(key)
        if found is None or not is_terminating(found):
            return
        if not self._claims.shared.by_index(BY_CLASS, key.name) and not self._volumes.shared.by_index(
            BY_CLASS, key.name
        ):
            await finalizers.remove(self._api.volumeattributesclasses, found, ATTRIBUTES_CLASS)
