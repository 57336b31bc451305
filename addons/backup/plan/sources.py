"""Offers the data of a claim to a mover, as a temporary claim: a copy from a snapshot, or a second mount."""

from __future__ import annotations

import copy
from collections.abc import Collection
from dataclasses import replace

from steersman import quantity
from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim
from steersman.rules.nodes.failover import SHARED_ACCESS_MODES
from steersman.rules.volumes import local_volumes, nfs_volumes
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent
from steersman.snapshot.v1.volume_snapshot_pb2 import VolumeSnapshot

from addons.backup.model import NAMESPACE, Claim, Method, StepFailed
from addons.backup.plan.claims import enlarged
from addons.backup.plan.values import Observed, Update
from addons.backup.plan.workspace import Workspace, new_claim, step_of

DEFAULT_CLASS = "snapshot.storage.kubernetes.io/is-default-class"


def snapshot_classes(observed: Observed) -> dict[str, str]:
    """Return the class for the snapshots of each driver."""
    found = sorted(observed.snapshot_classes, key=lambda each: each.metadata.annotations.get(DEFAULT_CLASS) == "true")
    return {each.driver: each.metadata.name for each in found}


def reachable_volume(observed: Observed, claim: Claim) -> PersistentVolume:
    """Return the volume of a claim. Raises StepFailed."""
    volume = observed.volume_of(claim.key)
    if volume is None:
        raise StepFailed("the claim or its volume was deleted during the backup")
    if state := observed.lost_node_of(volume.metadata.name):
        raise StepFailed(f"{state}; see steer why pvc/{claim.name} -n {claim.namespace}")
    return volume


def method_for(claim: Claim, volume: PersistentVolume, snapshot_drivers: Collection[str]) -> Method:
    """Return whether a claim is read from a snapshot, or live beside its pods. Raises StepFailed if neither works."""
    source = volume.spec.persistent_volume_source
    if source.HasField("csi"):
        if source.csi.driver in snapshot_drivers:
            return Method.SNAPSHOT
        # A second mount of another volume could detach it from its pod.
        if source.csi.driver != nfs_volumes.DRIVER and SHARED_ACCESS_MODES.isdisjoint(volume.spec.access_modes):
            raise StepFailed(f"the driver {source.csi.driver} has no VolumeSnapshotClass; create one")
    elif not any(map(source.HasField, ("nfs", "local", "host_path"))):
        raise StepFailed("the type of the volume is not supported; copy it yourself")
    if claim.volume_mode == "Block":
        raise StepFailed("a block volume needs a driver with snapshots; copy the device yourself")
    if _needs_node(volume) and not claim.node:
        raise StepFailed("no pod uses the hostPath volume, so its node is unknown; give the volume a nodeAffinity")
    return Method.LIVE


def _needs_node(volume: PersistentVolume) -> bool:
    """Return whether a volume has other files on each node."""
    return volume.spec.persistent_volume_source.HasField("host_path") and not volume.spec.HasField("node_affinity")


def snapshot_of(work: Workspace, claim: Claim) -> VolumeSnapshot:
    """Return the temporary snapshot of a claim."""
    driver = reachable_volume(work.observed, claim).spec.persistent_volume_source.csi.driver
    snapshot = VolumeSnapshot(metadata=work.metadata(work.volume_name(claim), step_of(claim), claim.namespace))
    snapshot.metadata.annotations[local_volumes.TEMPORARY] = "true"
    snapshot.spec.source.persistent_volume_claim_name = claim.name
    snapshot.spec.volume_snapshot_class_name = snapshot_classes(work.observed)[driver]
    return snapshot


def claim_for(work: Workspace, claim: Claim) -> PersistentVolumeClaim:
    """Return the temporary claim with the data of a claim. Raises Waiting and StepFailed."""
    found = work.find(PersistentVolumeClaim, work.volume_name(claim))
    if found is not None and found.status.phase == "Bound":
        return found
    return (_live if claim.method is Method.LIVE else _copy_of)(work, claim)


def _live(work: Workspace, claim: Claim) -> PersistentVolumeClaim:
    """Return a claim of a second volume with the same source, which is never deleted with it."""
    name = work.volume_name(claim)
    volume = reachable_volume(work.observed, claim)
    second = PersistentVolume(spec=volume.spec)
    spec = second.spec
    spec.persistent_volume_reclaim_policy = "Retain"
    spec.storage_class_name = ""
    spec.claim_ref.Clear()
    spec.claim_ref.namespace = NAMESPACE
    spec.claim_ref.name = name
    if _needs_node(volume):
        term = spec.node_affinity.required.node_selector_terms.add()
        term.match_expressions.add(key="kubernetes.io/hostname", operator="In", values=[claim.node])
    work.ensure(second, name, step_of(claim), namespace="")
    wanted = new_claim(replace(claim, storage_class_name=""))
    wanted.spec.volume_name = name
    return work.ensure(wanted, name, step_of(claim))


def _copy_of(work: Workspace, claim: Claim) -> PersistentVolumeClaim:
    name = work.volume_name(claim)
    snapshot = work.find(VolumeSnapshot, name, claim.namespace) or VolumeSnapshot()
    content = work.observed.contents.get(snapshot.status.bound_volume_snapshot_content_name)
    # A snapshot that is ready outlives its claim, but not its node.
    if claim.key in work.observed.claims or not snapshot.status.ready_to_use:
        reachable_volume(work.observed, claim)
    if content is not None and content.spec.deletion_policy != "Delete":
        changed = copy.deepcopy(content)
        changed.spec.deletion_policy = "Delete"
        work.do(Update(changed))
    if content is None or not (snapshot.status.ready_to_use and content.status.snapshot_handle):
        problem = snapshot.status.error.message
        raise work.waiting_for(f"the snapshot of {claim.name}{f': {problem}' if problem else ''}")
    work.ensure(_second_content(content, name), name, step_of(claim), namespace="")
    second = VolumeSnapshot()
    second.spec.source.volume_snapshot_content_name = name
    work.ensure(second, name, step_of(claim))
    # The volume may have grown since the backup began.
    wanted = new_claim(enlarged(claim, quantity.whole(snapshot.status.restore_size.value or "0")))
    if content.spec.driver == local_volumes.DRIVER:
        # Such a copy reserves no space.
        wanted.spec.access_modes[:] = ["ReadOnlyMany"]
    wanted.spec.data_source.api_group = "snapshot.storage.k8s.io"
    wanted.spec.data_source.kind = "VolumeSnapshot"
    wanted.spec.data_source.name = name
    return work.ensure(wanted, name, step_of(claim))


def _second_content(content: VolumeSnapshotContent, name: str) -> VolumeSnapshotContent:
    """Return a content that offers the same snapshot of the driver in kube-system, and never deletes it."""
    second = VolumeSnapshotContent(spec=content.spec)
    second.metadata.annotations.update(content.metadata.annotations)
    second.spec.deletion_policy = "Retain"
    second.spec.source.Clear()
    second.spec.source.snapshot_handle = content.status.snapshot_handle
    second.spec.volume_snapshot_ref.Clear()
    second.spec.volume_snapshot_ref.namespace = NAMESPACE
    second.spec.volume_snapshot_ref.name = name
    return second
