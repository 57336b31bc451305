"""Finds the data that a claim's volume begins with: another claim's volume, or a snapshot."""

from __future__ import annotations

import csi
from steersman import quantity
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent
from steersman.snapshot.v1.volume_snapshot_pb2 import VolumeSnapshot

from controllers.csi.driver_node import affinity_terms
from controllers.persistent_volume.provision_plan import ProvisioningError, Source
from controllers.volume_snapshot.plan import is_bound, terms_of

SNAPSHOT_GROUP = "snapshot.storage.k8s.io"


def snapshot_source(claim: PersistentVolumeClaim) -> list[str]:
    """Index claims without a volume by the snapshot that theirs begins with."""
    reference = claim.spec.data_source_ref
    if claim.spec.volume_name or reference.kind != "VolumeSnapshot":
        return []
    return [f"{claim.metadata.namespace}/{reference.name}"]


class DataSources:
    """Resolves `dataSourceRef` of claims."""

    def __init__(self, manager: Manager) -> None:
        """Read from the manager's informers."""
        self._claims = manager.informer(PersistentVolumeClaim)
        self._volumes = manager.informer(PersistentVolume)
        self._snapshots = manager.informer(VolumeSnapshot)
        self._contents = manager.informer(VolumeSnapshotContent)

    def find(self, claim: PersistentVolumeClaim, driver: str) -> Source | None:
        """Return the data source of a claim; None: its volume begins empty.

        Raises:
            ProvisioningError: the source does not exist, is not ready, or the driver cannot read it.
        """
        if not claim.spec.HasField("data_source_ref"):
            return None
        reference = claim.spec.data_source_ref
        what = f"data source {reference.kind} {reference.name}"
        if reference.namespace and reference.namespace != claim.metadata.namespace:
            raise ProvisioningError(f"{what} is in another namespace, which is not supported")
        if (reference.api_group, reference.kind) == ("", "PersistentVolumeClaim"):
            return self._clone(claim, driver, what)
        if (reference.api_group, reference.kind) == (SNAPSHOT_GROUP, "VolumeSnapshot"):
            return self._restore(claim, driver, what)
        raise ProvisioningError(f"{what}: kind {reference.api_group}/{reference.kind} is not supported")

    def _clone(self, claim: PersistentVolumeClaim, driver: str, what: str) -> Source:
        found = self._claims.shared.get(Key(claim.metadata.namespace, claim.spec.data_source_ref.name))
        if found is None:
            raise ProvisioningError(f"{what} does not exist")
        volume = self._volumes.shared.get(Key("", found.spec.volume_name))
        if found.status.phase != "Bound" or volume is None:
            raise ProvisioningError(f"{what} is not bound to a volume")
        if (found.spec.volume_mode or "Filesystem") != (claim.spec.volume_mode or "Filesystem"):
            raise ProvisioningError(f"{what} has volumeMode {found.spec.volume_mode}")
        source = volume.spec.persistent_volume_source.csi
        if source.driver != driver:
            raise ProvisioningError(f"{what} is not on a volume of the driver {driver}")
        content = csi.VolumeContentSource()
        content.volume.volume_id = source.volume_handle
        return Source(content, quantity.whole(volume.spec.capacity["storage"].value), affinity_terms(volume))

    def _restore(self, claim: PersistentVolumeClaim, driver: str, what: str) -> Source:
        found = self._snapshots.shared.get(Key(claim.metadata.namespace, claim.spec.data_source_ref.name))
        if found is None:
            raise ProvisioningError(f"{what} does not exist")
        stored = self._contents.shared.get(Key("", found.status.bound_volume_snapshot_content_name))
        if stored is None or not is_bound(found, stored) or not stored.status.ready_to_use:
            problem = found.status.error.message
            raise ProvisioningError(f"{what} is not ready yet{f': {problem}' if problem else ''}")
        if stored.spec.driver != driver:
            raise ProvisioningError(f"{what} is one of driver {stored.spec.driver}, not of {driver}")
        mode = claim.spec.volume_mode or "Filesystem"
        if stored.spec.HasField("source_volume_mode") and stored.spec.source_volume_mode != mode:
            raise ProvisioningError(f"{what} has volumeMode {stored.spec.source_volume_mode}")
        content = csi.VolumeContentSource()
        content.snapshot.snapshot_id = stored.status.snapshot_handle
        return Source(content, stored.status.restore_size, terms_of(stored))
