"""Offers the data of a claim to a mover, as a temporary claim in kube-system."""

from __future__ import annotations

from steersman import errors
from steersman.client import Api
from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent
from steersman.snapshot.v1.volume_snapshot_pb2 import VolumeSnapshot

from addons.backup import plan
from addons.backup.model import FAILED, LIVE, NAMESPACE, Claim, StepFailed
from addons.backup.workspace import Workspace, new_claim

DEFAULT_CLASS = "snapshot.storage.kubernetes.io/is-default-class"


class Sources:
    """The source of a claim's data is a copy from a snapshot, or a second mount of its live files."""

    def __init__(self, api: Api) -> None:
        self._api = api

    async def choose_methods(self, group: list[Claim]) -> dict[str, str]:
        """Set the method of each claim, or its failure; return the classes for the snapshots by the claims' names."""
        found = await self._api.volumesnapshotclasses.list()
        found.sort(key=lambda each: each.metadata.annotations.get(DEFAULT_CLASS) == "true")
        by_driver = {each.driver: each.metadata.name for each in found}
        classes = {}
        for claim in group:
            try:
                volume = await self._volume_of(claim)
                claim["method"] = plan.method_for(claim, volume, by_driver)
                classes[claim["name"]] = by_driver.get(volume.spec.persistent_volume_source.csi.driver, "")
            except StepFailed as error:
                claim["phase"], claim["message"] = FAILED, str(error)
        return classes

    async def claim_for(self, work: Workspace, claim: Claim, step: str) -> PersistentVolumeClaim:
        """Return the temporary claim. Raises Waiting and StepFailed."""
        return await (self._live if claim.get("method") == LIVE else self._copy_of)(work, claim, step)

    async def _volume_of(self, claim: Claim) -> PersistentVolume:
        try:
            found = await self._api.persistentvolumeclaims.get(claim["name"], namespace=claim["namespace"])
            if found.status.phase == "Bound":
                return await self._api.persistentvolumes.get(found.spec.volume_name)
        except errors.NotFound:
            pass
        raise StepFailed("the claim or its volume was deleted during the backup")

    async def _live(self, work: Workspace, claim: Claim, step: str) -> PersistentVolumeClaim:
        """Return a claim of a second volume with the same source, which is never deleted with it."""
        name, volume = work.volume_name(claim), await self._volume_of(claim)
        second = PersistentVolume(spec=volume.spec)
        spec = second.spec
        spec.persistent_volume_reclaim_policy, spec.storage_class_name = "Retain", ""
        spec.claim_ref.Clear()
        spec.claim_ref.namespace, spec.claim_ref.name = NAMESPACE, name
        if plan.needs_node(volume):
            term = spec.node_affinity.required.node_selector_terms.add()
            term.match_expressions.add(key="kubernetes.io/hostname", operator="In", values=[claim["node"]])
        await work.ensure(second, name, step, namespace="")
        wanted = new_claim({**claim, "storageClassName": ""})
        wanted.spec.volume_name = name
        return await work.ensure(wanted, name, step)

    async def _copy_of(self, work: Workspace, claim: Claim, step: str) -> PersistentVolumeClaim:
        """Return a claim in kube-system with the data of a claim's snapshot."""
        name = work.volume_name(claim)
        try:
            snapshot = await self._api.volumesnapshots.get(name, namespace=claim["namespace"])
            if not snapshot.status.ready_to_use:
                problem = snapshot.status.error.message
                raise work.waiting_for(f"the snapshot of {claim['name']}{f': {problem}' if problem else ''}")
            content = await self._api.volumesnapshotcontents.get(snapshot.status.bound_volume_snapshot_content_name)
        except errors.NotFound as error:
            raise StepFailed(f"the snapshot of {claim['name']} was deleted during the backup; retry") from error
        if content.spec.deletion_policy != "Delete":
            await self._api.volumesnapshotcontents.modify(content.metadata.name, _delete_with_snapshot)
        await work.ensure(_second_content(content, name), name, step, namespace="")
        second = VolumeSnapshot()
        second.spec.source.volume_snapshot_content_name = name
        await work.ensure(second, name, step)
        wanted = new_claim(claim)
        source = wanted.spec.data_source
        source.api_group, source.kind, source.name = "snapshot.storage.k8s.io", "VolumeSnapshot", name
        found = await work.ensure(wanted, name, step)
        # Drivers name a new volume after the uid of its claim. Other volumes are not ours to delete.
        if found.metadata.uid in found.spec.volume_name:
            await self._api.persistentvolumes.modify(found.spec.volume_name, _delete_with_claim)
        return found


def is_own(temporary: PersistentVolumeClaim) -> bool:
    """Return whether a temporary claim has the volume that was made for it, and not one that existed."""
    return temporary.metadata.uid in temporary.spec.volume_name or temporary.spec.volume_name == temporary.metadata.name


def snapshot_of(claim: Claim, class_name: str) -> VolumeSnapshot:
    """Return a snapshot without metadata."""
    snapshot = VolumeSnapshot()
    snapshot.spec.source.persistent_volume_claim_name = claim["name"]
    snapshot.spec.volume_snapshot_class_name = class_name
    return snapshot


def _second_content(content: VolumeSnapshotContent, name: str) -> VolumeSnapshotContent:
    """Return a content that offers the same snapshot of the driver in kube-system, and never deletes it."""
    second = VolumeSnapshotContent(spec=content.spec)
    second.metadata.annotations.update(content.metadata.annotations)
    second.spec.deletion_policy = "Retain"
    second.spec.source.Clear()
    second.spec.source.snapshot_handle = content.status.snapshot_handle
    second.spec.volume_snapshot_ref.Clear()
    second.spec.volume_snapshot_ref.namespace, second.spec.volume_snapshot_ref.name = NAMESPACE, name
    return second


def _delete_with_snapshot(content: VolumeSnapshotContent) -> None:
    content.spec.deletion_policy = "Delete"


def _delete_with_claim(volume: PersistentVolume) -> None:
    volume.spec.persistent_volume_reclaim_policy = "Delete"
