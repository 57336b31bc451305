"""Gives filled volumes to their claims, and keeps the manifests from which a restore creates claims and pods."""

from __future__ import annotations

import copy
import json
import zlib
from collections.abc import Mapping
from dataclasses import replace

from steersman.core.v1 import ConfigMap, PersistentVolumeClaim
from steersman.messages import codec
from steersman.rules.recreation import fields
from steersman.rules.recreation.manifest import Manifest, owners_of, place_of
from steersman.rules.volumes.persistent_volumes import ClaimKey

from addons.backup import plain_data
from addons.backup.model import NAMESPACE, Claim, ItemPhase, Restore, StepFailed
from addons.backup.plan.values import Create, Update
from addons.backup.plan.workspace import Workspace, new_claim
from addons.backup.protocol import Manifests

EXISTS = "exists and is never overwritten; replace its data with --in-place, or restore it under another name"
# The manifests in the backup, and the claims and pods that a restore in place deletes.
SAVED = "saved"
REPLACED = "replaced"


def keep_manifests(work: Workspace, name: str, manifests: Manifests) -> bool:
    """Store manifests in a temporary ConfigMap, since they would crowd the status. Return whether it is stored."""
    content = zlib.compress(json.dumps(plain_data.encode(manifests)).encode())
    return bool(work.ensure(ConfigMap(binary_data={name: content}), work.name(name), name).metadata.uid)


def kept_manifests(work: Workspace, name: str) -> Manifests:
    """Return stored manifests. Raises Waiting and StepFailed."""
    found = work.find(ConfigMap, work.name(name))
    if found is None:
        raise work.waiting_for(
            f"the ConfigMap {NAMESPACE}/{work.name(name)}; if an upgrade came between, restore again", limit_s=30
        )
    return plain_data.decode(Manifests, json.loads(zlib.decompress(found.binary_data[name])))


def claim_manifests(*sources: Manifests) -> dict[ClaimKey, Manifest]:
    """Return the manifest of each claim from the last source that has it."""
    return {place_of(each): each for source in sources for each in source.claims}


def staged_claim(work: Workspace, claim: Claim) -> PersistentVolumeClaim | None:
    """Return the temporary claim with the data of a claim. Deleted data is recovered only in its own namespace."""
    return work.find(PersistentVolumeClaim, work.volume_name(claim), claim.namespace if claim.undo_of else NAMESPACE)


def target_of(restore: Restore, claim: Claim, manifests: Mapping[ClaimKey, Manifest]) -> PersistentVolumeClaim:
    """Return the claim to create. It requests the size that its author wrote, even if its volume is larger."""
    if saved := manifests.get(claim.key):
        wanted = fields.creatable(saved, fields.Origin.BACKUP)
        if claim.replaced_uid:
            wanted["metadata"]["ownerReferences"] = owners_of(saved)
        target = codec.decode(PersistentVolumeClaim, wanted)
    else:
        target = new_claim(claim)
        target.metadata.labels.update(claim.labels)
    target.metadata.namespace, target.metadata.name = restore.spec.target_of(claim)
    target.spec.storage_class_name = claim.storage_class_name
    target.spec.volume_name = claim.volume_name
    annotations = target.metadata.annotations
    annotations[fields.RESTORED_BY] = restore.metadata.uid
    if claim.replaced_uid:
        annotations[fields.REPLACED_CLAIM] = claim.replaced_uid
    if restore.status.objects is not None:
        annotations[fields.BACKUP_SNAPSHOT] = restore.status.objects.snapshot
    return target


def check_reachable(work: Workspace, claim: Claim) -> None:
    """Check that the node of a filled volume has not died while later ones were filled. Raises StepFailed."""
    if claim.volume_name not in work.observed.volumes:
        raise StepFailed(f"the filled volume for {claim} was deleted; run the restore again")
    if state := work.observed.lost_node_of(claim.volume_name):
        raise StepFailed(f"the volume for {claim} was filled, but {state}; run the restore again")


def reserve(restore: Restore, work: Workspace, claim: Claim) -> bool:
    """Move a volume from its temporary claim to the name of the target; return whether that is done.

    One write does it, so the volume is never Released, and its reclaim policy does not apply.
    """
    volume = work.observed.volumes.get(claim.volume_name)
    target = restore.spec.target_of(claim)
    if volume is not None and (volume.spec.claim_ref.namespace, volume.spec.claim_ref.name) == target:
        return True
    staged = staged_claim(work, claim)
    if volume is None or staged is None or volume.spec.claim_ref.uid != staged.metadata.uid:
        raise StepFailed(f"the temporary claim {work.volume_name(claim)} was deleted; run the restore again")
    changed = copy.deepcopy(volume)
    reference = changed.spec.claim_ref
    reference.Clear()
    reference.api_version = "v1"
    reference.kind = "PersistentVolumeClaim"
    reference.namespace, reference.name = target
    work.do(Update(changed))
    return False


def hand_over(restore: Restore, work: Workspace, claim: Claim, manifests: Mapping[ClaimKey, Manifest]) -> None:
    """Make the next step towards a claim that is bound to its filled volume. Raises StepFailed."""
    target = target_of(restore, claim, manifests)
    found = work.observed.claims.get(restore.spec.target_of(claim))
    if found is None:
        if not restore.spec.in_place:
            check_reachable(work, claim)
        # The claim comes first: a volume that is reserved only by name could go to another claim of that name.
        work.do(Create((target,)))
    elif not restore.spec.in_place and found.metadata.annotations.get(fields.RESTORED_BY) != restore.metadata.uid:
        raise StepFailed(f"the claim {EXISTS}")
    if not reserve(restore, work, claim) or found is None or found.status.phase != "Bound":
        return
    if found.spec.volume_name != claim.volume_name:
        raise StepFailed(f"another program created the claim with the volume {found.spec.volume_name}; retry")
    # In place, a StatefulSet or an operator may have created the claim first.
    changed = copy.deepcopy(found)
    changed.metadata.labels.update(target.metadata.labels)
    changed.metadata.annotations.update(target.metadata.annotations)
    authors = fields.authors_of(manifests[claim.key]) if claim.key in manifests else []
    if changed == found:
        # With other objects, the claim still needs its owners, and the mover of objects finishes it.
        if not restore.spec.creates_objects:
            fields.return_to_authors(changed.metadata, authors, fields.RESTORE_MANAGER)
        work.set_claims(replace(claim, phase=ItemPhase.COMPLETED))
    if changed != found:
        work.do(Update(changed))
