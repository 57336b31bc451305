"""Identity: the name, labels and claims of a StatefulSet's pod, which a replacement takes over."""

from __future__ import annotations

from collections.abc import Iterator

from steersman import quantity
from steersman.apps.v1.controller_revision_pb2 import ControllerRevision
from steersman.apps.v1.stateful_set_pb2 import StatefulSet
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.pod_pb2 import Pod
from steersman.meta.v1.object_meta_pb2 import OwnerReference

from controllers.ownership.revisions import REVISION_LABEL, label_of, template_of
from controllers.ownership.template import pod_from

POD_NAME_LABEL, INDEX_LABEL = "statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index"
DELETE = "Delete"


def ordinal_of(stateful_set: StatefulSet, pod: Pod) -> int | None:
    """Return the ordinal of a pod; None if its name is not one of this set's."""
    parent, _, ordinal = pod.metadata.name.rpartition("-")
    is_member = parent == stateful_set.metadata.name and ordinal.isdecimal() and str(int(ordinal)) == ordinal
    return int(ordinal) if is_member else None


def ordinals_of(stateful_set: StatefulSet) -> range:
    """Return the ordinals of the desired pods."""
    first = stateful_set.spec.ordinals.start
    return range(first, first + stateful_set.spec.replicas)


def identity_labels(name: str) -> dict[str, str]:
    """Return the labels that name a pod."""
    return {POD_NAME_LABEL: name, INDEX_LABEL: name.rpartition("-")[2]}


def claim_name(template: PersistentVolumeClaim, pod_name: str) -> str:
    """Return the name of a pod's claim."""
    return f"{template.metadata.name}-{pod_name}"


def pod_for(stateful_set: StatefulSet, ordinal: int, revision: ControllerRevision) -> Pod:
    """Return a new pod of a revision."""
    pod = pod_from(template_of(revision), stateful_set.metadata.name)
    pod.metadata.name = f"{stateful_set.metadata.name}-{ordinal}"
    pod.metadata.labels.update({**identity_labels(pod.metadata.name), REVISION_LABEL: label_of(revision)})
    pod.spec.hostname, pod.spec.subdomain = pod.metadata.name, stateful_set.spec.service_name
    templates = stateful_set.spec.volume_claim_templates
    replaced = {template.metadata.name for template in templates}
    others = [volume for volume in pod.spec.volumes if volume.name not in replaced]
    del pod.spec.volumes[:]
    pod.spec.volumes.extend(others)
    for template in templates:
        volume = pod.spec.volumes.add(name=template.metadata.name)
        volume.volume_source.persistent_volume_claim.claim_name = claim_name(template, pod.metadata.name)
    return pod


def claims_for(stateful_set: StatefulSet, pod_name: str) -> Iterator[PersistentVolumeClaim]:
    """Return the claims of a pod as they are created."""
    for template in stateful_set.spec.volume_claim_templates:
        claim = PersistentVolumeClaim(spec=template.spec)
        claim.metadata.name = claim_name(template, pod_name)
        claim.metadata.namespace = stateful_set.metadata.namespace
        claim.metadata.labels.update({**template.metadata.labels, **stateful_set.spec.selector.match_labels})
        claim.metadata.annotations.update(template.metadata.annotations)
        yield claim


def grown_size(template: PersistentVolumeClaim, claim: PersistentVolumeClaim) -> str:
    """Return the size that a bound claim should request; empty: it requests as much as its template, or more."""
    wanted, present = (each.spec.resources.requests["storage"].value for each in (template, claim))
    is_larger = claim.status.phase == "Bound" and quantity.parse(wanted) > quantity.parse(present)
    return wanted if is_larger else ""


def claim_owners(
    stateful_set: StatefulSet, claim: PersistentVolumeClaim, pod: Pod, *, is_scaled_down: bool
) -> list[OwnerReference]:
    """Return the owner references of a claim by the retention policy; the garbage collector deletes it with its owner.

    Args:
        stateful_set: the object.
        claim: a claim of one of its pods.
        pod: the pod.
        is_scaled_down: the pod is not one of the desired ones.
    """
    policy = stateful_set.spec.persistent_volume_claim_retention_policy
    others = [
        each
        for each in claim.metadata.owner_references
        if each.uid != stateful_set.metadata.uid and (each.kind, each.name) != ("Pod", pod.metadata.name)
    ]
    if is_scaled_down and policy.when_scaled == DELETE:
        owner = OwnerReference(api_version="v1", kind="Pod", name=pod.metadata.name, uid=pod.metadata.uid)
    elif policy.when_deleted == DELETE:
        metadata = stateful_set.metadata
        owner = OwnerReference(api_version="apps/v1", kind="StatefulSet", name=metadata.name, uid=metadata.uid)
    else:
        return others
    # An object has at most one controller.
    if not any(each.controller for each in others):
        owner.controller = owner.block_owner_deletion = True
    return [*others, owner]
