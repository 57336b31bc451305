"""Controller for deleted claims and volumes: removes their protection finalizers when they are unused."""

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

from controllers.objects import last_known

log = structlog.get_logger(__name__)

CLAIM, VOLUME = "kubernetes.io/pvc-protection", "kubernetes.io/pv-protection"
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


class StorageProtection:
    """Removes protection finalizers from unused claims and volumes. One key each."""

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
