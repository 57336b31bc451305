"""Stops and starts the pods of claims whose data is replaced.

No workload is scaled, so operators, autoscalers and GitOps tools have nothing to revert. The old claims are deleted
first, and no new pod can mount a claim that is being deleted. The filled volumes are reserved for their names by then,
so a new claim gets the restored data even if a StatefulSet or an operator creates it.
"""

from __future__ import annotations

import copy
from collections.abc import Sequence
from dataclasses import replace

from steersman import quantity
from steersman.core.v1 import PersistentVolumeClaim, Pod, ResourceQuota
from steersman.messages import codec
from steersman.rules import quota
from steersman.rules.conditions import is_ready, is_terminating
from steersman.rules.nodes.failover import is_lost
from steersman.rules.owners import controller_of
from steersman.rules.recreation import fields
from steersman.rules.recreation.claim_users import is_running_job
from steersman.rules.recreation.manifest import Manifest, owners_of
from steersman.rules.volumes.local_volumes import DEFAULT_KEEP_HOURS, DRIVER, KEEP_HOURS, keep_hours
from steersman.rules.volumes.persistent_volumes import UNDO_OF, ClaimKey, nodes_of_volume

from addons.backup.model import Claim, ItemPhase, Restore, RestoreSpec, Step, StepFailed
from addons.backup.plan import handover
from addons.backup.plan.claims import claim_keys, enlarged, outcome
from addons.backup.plan.values import Create, Delete, Observed, Update
from addons.backup.plan.workspace import Workspace
from addons.backup.protocol import Manifests

_PROTECTION = "kubernetes.io/pvc-protection"


def is_committed(restore: Restore) -> bool:
    """Return whether a restore has begun to delete claims and pods, and must go on until they exist again."""
    return restore.spec.in_place and restore.status.step in (Step.STOP, Step.CLAIMS, Step.START)


def claims_to_recover(spec: RestoreSpec, observed: Observed) -> list[Claim]:
    """Return the claims of a restore that takes the data of deleted claims instead of a backup. Raises StepFailed."""
    claims = []
    for number, each in enumerate(spec.claims, 1):
        live = observed.claims.get((spec.namespace, each.name))
        if live is None:
            raise StepFailed(f"there is no claim {spec.namespace}/{each.name}; steer undo brings back a deleted one")
        claim = Claim(spec.namespace, each.name, number, ItemPhase.PENDING, size="0", volume_mode=live.spec.volume_mode)
        claims.append(replace(claim, target=each.name, undo_of=each.undo_of))
    return claims


def like_live_claim(spec: RestoreSpec, claim: Claim, live: PersistentVolumeClaim) -> Claim:
    """Return a claim with the class, modes and size of the one that it replaces. Raises StepFailed."""
    if live.spec.volume_mode != claim.volume_mode:
        raise StepFailed(f"the claim {claim} has the volumeMode {live.spec.volume_mode}, unlike its backup")
    class_name = spec.storage_class_name or live.spec.storage_class_name
    changed = replace(claim, storage_class_name=class_name, access_modes=tuple(live.spec.access_modes))
    return enlarged(changed, quantity.whole(live.spec.resources.requests["storage"].value))


def users_of(keys: Sequence[ClaimKey], observed: Observed) -> list[Pod]:
    """Return the pods that use one of some claims."""
    wanted = set(keys)
    return [pod for pod in observed.pods if wanted.intersection(claim_keys(pod))]


def prepare(restore: Restore, work: Workspace) -> None:
    """Record the claims and the pods without a controller, and try all writes as dry runs."""
    observed = work.observed
    keys = [claim.key for claim in restore.status.claims]
    # A claim that still waits for any volume simply takes the reserved one.
    old = {
        key: live
        for key in keys
        if (live := observed.claims.get(key)) is not None
        if live.spec.volume_name or UNDO_OF in live.metadata.annotations or is_terminating(live)
    }
    pods = users_of(keys, observed)
    for pod in pods:
        if is_running_job(pod, observed.nodes.get(pod.spec.node_name)):
            raise work.waiting_for(f"the end of the pod {pod.metadata.name}; suspend its Job to go on")
    bare = [each for each in pods if controller_of(each) is None and not is_terminating(each)]
    replaced = Manifests(tuple(map(codec.encode_object, old.values())), tuple(map(codec.encode_object, bare)))
    served = {key for pod in pods if _comes_back(pod) for key in claim_keys(pod)}
    claims = [
        replace(each, replaced_uid=old[each.key].metadata.uid if each.key in old else "", had_pods=each.key in served)
        for each in restore.status.claims
    ]
    manifests = handover.claim_manifests(handover.kept_manifests(work, handover.SAVED), replaced)
    for claim in claims:
        handover.check_reachable(work, claim)
        nodes = nodes_of_volume(observed.volumes[claim.volume_name], observed.nodes.values())
        if not restore.spec.node_selector and all(each.spec.unschedulable for each in nodes):
            node = nodes[0].metadata.name
            raise StepFailed(f"the data for {claim} is on node {node}, where no pod can start; steer uncordon {node}")
        work.do(
            Create(
                (handover.target_of(restore, claim, manifests),), dry_run=True, replaces=claim.key in observed.claims
            )
        )
    targets = [handover.target_of(restore, claim, manifests) for claim in claims if claim.replaced_uid]
    for each in observed.quotas:
        _check_quota(each, list(old.values()), targets, pods)
    work.do(Create(tuple(map(_successor, replaced.pods)), dry_run=True, replaces=True))
    for live in old.values():
        work.do(Delete(live, dry_run=True))
    for pod in pods:
        work.do(Delete(pod, dry_run=True))
    if handover.keep_manifests(work, handover.REPLACED, replaced):
        work.set_claims(*claims)
        work.start_step(Step.STOP)


def _check_quota(
    limit: ResourceQuota,
    old: Sequence[PersistentVolumeClaim],
    new: Sequence[PersistentVolumeClaim],
    pods: Sequence[Pod],
) -> None:
    """Check that a quota will admit the new claims and pods, which no dry run shows while the old ones exist."""
    stopped = [("pods", each) for each in pods]
    freed, needed = (
        quota.counted(limit, [*stopped, *(("persistentvolumeclaims", it) for it in claims)]) for claims in (old, new)
    )
    for name, hard in limit.spec.hard.items():
        used = quantity.parse(limit.status.used[name].value) if name in limit.status.used else 0
        if needed.get(name) and used - freed.get(name, 0) + needed[name] > quantity.parse(hard.value):
            raise StepFailed(f"the quota {limit.metadata.name} would refuse the new claims or pods; raise its {name}")


def _comes_back(pod: Pod) -> bool:
    """Return whether a pod will run again and become ready. One that was deleted on a lost node waits for that node."""
    owner = controller_of(pod)
    return pod.spec.restart_policy == "Always" and (
        not is_terminating(pod) or (owner is not None and owner.kind == "StatefulSet" and not is_ready(pod))
    )


def _successor(pod: Manifest) -> Pod:
    wanted = fields.creatable(pod, fields.Origin.HISTORY)
    wanted["metadata"]["ownerReferences"] = owners_of(pod)
    return codec.decode(Pod, wanted)


def stop(restore: Restore, work: Workspace) -> None:
    """Reserve the new volumes, then delete the old claims, and then their pods. Raises Waiting and StepFailed."""
    observed = work.observed
    reserved = [handover.reserve(restore, work, claim) for claim in restore.status.claims]
    old = {
        claim.key: live
        for claim in restore.status.claims
        if (live := observed.claims.get(claim.key)) is not None and live.metadata.uid == claim.replaced_uid
    }
    for live in old.values():
        _keep_data(work, live)
    if not all(reserved):
        raise work.waiting_for("the reservation of the new volumes")
    if not old:
        work.start_step(Step.CLAIMS)
        return
    if remaining := [live for live in old.values() if not is_terminating(live)]:
        if len(remaining) == sum(bool(claim.replaced_uid) for claim in restore.status.claims):
            for claim in restore.status.claims:
                handover.check_reachable(work, claim)
        for live in remaining:
            work.do(Delete(live))
        raise work.waiting_for("the deletion of the old claims")
    pods = [it for it in observed.pods if any(_may_have_mounted(it, old[key]) for key in claim_keys(it) if key in old)]
    for pod in pods:
        is_forced = is_lost(observed.nodes.get(pod.spec.node_name))
        if is_forced or not is_terminating(pod):
            work.do(Delete(pod, is_forced=is_forced))
    if pods:
        raise work.waiting_for(f"the end of the pod {pods[0].metadata.name}")
    for key, live in old.items():
        # A replacement that names its node bypasses the scheduler, and would protect the claim that it cannot mount.
        if _PROTECTION in live.metadata.finalizers and any(pod.spec.node_name for pod in users_of([key], observed)):
            changed = copy.deepcopy(live)
            changed.metadata.finalizers.remove(_PROTECTION)
            work.do(Update(changed))
    finalizers = sorted({name for live in old.values() for name in live.metadata.finalizers})
    raise work.waiting_for(f"the finalizers of the old claims: {', '.join(finalizers)}")


def _may_have_mounted(pod: Pod, claim: PersistentVolumeClaim) -> bool:
    is_later = pod.metadata.creation_timestamp.seconds > claim.metadata.deletion_timestamp.seconds
    return bool(pod.spec.node_name) and not (is_later and pod.status.phase == "Pending")


def _keep_data(work: Workspace, claim: PersistentVolumeClaim) -> None:
    """Make sure that the data of a claim outlives it, for an undo. Nodes keep deleted local volumes by default."""
    volume = work.observed.volumes.get(claim.spec.volume_name)
    if volume is None or volume.spec.claim_ref.uid != claim.metadata.uid:
        return
    changed = copy.deepcopy(volume)
    storage_class = work.observed.storage_classes.get(volume.spec.storage_class_name)
    if volume.spec.persistent_volume_source.csi.driver != DRIVER:
        changed.spec.persistent_volume_reclaim_policy = "Retain"
    elif keep_hours(volume, storage_class)[0] < DEFAULT_KEEP_HOURS:
        changed.metadata.annotations[KEEP_HOURS] = f"{DEFAULT_KEEP_HOURS:g}"
    if changed != volume:
        work.do(Update(changed))


def start(restore: Restore, work: Workspace) -> None:
    """Create the pods without a controller, and wait until the workloads are ready. Raises Waiting and StepFailed."""
    for claim in restore.status.claims:
        live = work.observed.claims.get(claim.key)
        if claim.phase is ItemPhase.COMPLETED and (
            not live or is_terminating(live) or live.spec.volume_name != claim.volume_name
        ):
            raise StepFailed(f"the claim {claim} was deleted or replaced again before a pod was ready")
    pods = {pod.metadata.name: pod for pod in work.observed.pods}
    for saved in handover.kept_manifests(work, handover.REPLACED).pods:
        found = pods.get(saved["metadata"]["name"])
        if found is None:
            work.do(Create((_successor(saved),)))
        if found is None or is_terminating(found):
            raise work.waiting_for(f"the pod {saved['metadata']['name']}")
        changed = copy.deepcopy(found)
        if any(each.manager == fields.RESTORE_MANAGER for each in found.metadata.managed_fields):
            fields.return_to_authors(changed.metadata, fields.authors_of(saved), fields.RESTORE_MANAGER)
        if changed != found:
            work.do(Update(changed))
    for claim in () if is_terminating(restore) else restore.status.claims:
        users = users_of([claim.key], work.observed)
        if claim.had_pods and claim.phase is ItemPhase.COMPLETED and not any(map(is_ready, users)):
            subject = f"pod/{users[0].metadata.name}" if users else f"pvc/{claim.name}"
            raise work.waiting_for(f"a ready pod on the restored data: see steer why {subject} -n {claim.namespace}")
    work.finish(*outcome(work.status))
