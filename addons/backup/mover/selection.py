"""Which objects a backup saves, and which of them a restore creates."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from steersman.rules.recreation.claim_users import mounted_claims
from steersman.rules.recreation.fields import (
    BACKUP_SNAPSHOT,
    Origin,
    authors_of,
    creatable,
    is_blank_default,
    with_new_addresses,
)
from steersman.rules.recreation.manifest import (
    CLAIM,
    DEFINITION,
    STORAGE_CLASS,
    Manifest,
    group_kind,
    has_finished,
    is_controlled,
    owners_of,
    string_fields,
)
from steersman.rules.volumes.persistent_volumes import PROVISIONED_BY

from addons.backup.model import EXCLUDE_LABEL, GROUP, NAMESPACE, OWNER_LABEL, RestoreSpec
from addons.backup.plan.claims import is_ephemeral

RBAC = "rbac.authorization.k8s.io"
# These describe the machines, disks, identities and history of one cluster.
_LOCAL_KINDS = frozenset(("Node", "Event", "ControllerRevision.apps"))
_LOCAL_GROUPS = frozenset((GROUP, "events.k8s.io", "coordination.k8s.io", "certificates.k8s.io"))
_LOCAL_RESOURCES = frozenset(
    (
        *(f"{kind}.storage.k8s.io" for kind in ("CSINode", "CSIStorageCapacity", "VolumeAttachment")),
        *(f"{kind}.snapshot.storage.k8s.io" for kind in ("VolumeSnapshot", "VolumeSnapshotContent")),
    )
)
# Field managers of the objects that each cluster makes for itself.
_CLUSTER_MANAGERS = frozenset(
    (
        "apiserver",
        "steer-init",
        "steer-addons",
        "local-storage-class",
        "nfs-storage-class",
        "root-ca-cert-publisher",
        "pod-certificate-controller",
        "endpoint-controller",
        "endpointslice-controller",
        "endpointslicemirroring-controller",
    )
)
_JOIN_TOKEN = "bootstrap.kubernetes.io/token"
# The keys in kube-system that identify one cluster.
_CLUSTER_SECRETS = ("control-plane-keys", "ingress-ca", "dashboard-tls")
# Their controllers create them again.
_REPLACEABLE = ("Pod", "ReplicaSet.apps", "Job.batch")
# The fields that name an object of a cluster-scoped kind.
_REFERENCES = {
    "storageClassName": STORAGE_CLASS,
    "priorityClassName": "PriorityClass.scheduling.k8s.io",
    "runtimeClassName": "RuntimeClass.node.k8s.io",
    "ingressClassName": "IngressClass.networking.k8s.io",
    "gatewayClassName": "GatewayClass.gateway.networking.k8s.io",
}


def is_saved_kind(group: str, kind: str) -> bool:
    """Return whether objects of a kind can be of use in another cluster."""
    return group not in _LOCAL_GROUPS and f"{kind}.{group}".rstrip(".") not in _LOCAL_KINDS | _LOCAL_RESOURCES


def is_saved(obj: Manifest) -> bool:
    """Return whether a backup has an object. It leaves out what a cluster makes itself, and work that has ended."""
    kind, metadata = group_kind(obj), obj["metadata"]
    labels, annotations = metadata.get("labels", {}), metadata.get("annotations", {})
    managers = {each.get("manager") for each in authors_of(obj)}
    is_system = metadata.get("namespace") == NAMESPACE
    if labels.get(EXCLUDE_LABEL) == "true" or (OWNER_LABEL in labels and (is_system or "namespace" not in metadata)):
        return False
    if kind == CLAIM:
        return not is_ephemeral(metadata["name"], (each["name"] for each in owners_of(obj) if each["kind"] == "Pod"))
    if "deletionTimestamp" in metadata or has_finished(obj):
        return False
    if managers & _CLUSTER_MANAGERS:
        # Users label the cluster's namespaces, for pod security and for policies.
        return kind == "Namespace" and not managers <= _CLUSTER_MANAGERS and not is_blank_default(obj)
    # The addon ingress publishes the addresses of the control planes. Its Secrets may have certificates worth keeping.
    if is_system and kind != "Secret" and "ingress" in managers:
        return False
    if kind in _REPLACEABLE and is_controlled(obj):
        # Such a pod is not restored. It says where its volumes can go, and which objects need them.
        return kind == "Pod" and bool(mounted_claims(obj))
    if kind == "Secret":
        return not (
            obj.get("type") == _JOIN_TOKEN
            or (is_system and metadata["name"] in _CLUSTER_SECRETS)
            or annotations.get("cert-manager.io/issuer-name") == "cluster"
        )
    if kind == "PersistentVolume":
        return PROVISIONED_BY not in annotations
    return kind != "Pod" or "kubernetes.io/config.mirror" not in annotations


def is_restored(obj: Manifest) -> bool:
    """Return whether a restore creates a saved object. Controllers make their pods, and claims get new volumes."""
    if group_kind(obj) == "PersistentVolume":
        return not obj["spec"].get("claimRef", {}).get("uid")
    return group_kind(obj) != "Pod" or not is_controlled(obj)


def to_restore(saved: Sequence[Manifest], spec: RestoreSpec) -> list[Manifest]:
    """Return the objects of a restore. A namespace brings the objects that it refers to."""
    if namespace := spec.namespace:
        inside = [each for each in saved if each["metadata"].get("namespace") == namespace]
        needed = {("Namespace", namespace), *(each for obj in inside for each in _references(obj))}
        outside = [each for each in saved if "namespace" not in each["metadata"]]
        # A copy under another name gets no permissions in the whole cluster.
        if not spec.is_copy:
            for each in outside:
                if group_kind(each) == f"ClusterRoleBinding.{RBAC}" and _is_only_for(each, namespace):
                    needed |= {_identity(each), *_references(each)}
        elif ("Namespace", namespace) not in map(_identity, outside):
            # The cluster's own namespaces, such as default, are not saved.
            outside.append({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace, "uid": ""}})
        saved = [*inside, *(each for each in outside if _identity(each) in needed)]
    return list(filter(is_restored, saved))


def _is_only_for(binding: Manifest, namespace: str) -> bool:
    return {each.get("namespace") for each in binding.get("subjects", ())} == {namespace}


def _identity(obj: Manifest) -> tuple[str, str]:
    if group_kind(obj) == DEFINITION:
        return DEFINITION, f"{obj['spec']['names']['kind']}.{obj['spec']['group']}"
    return group_kind(obj), obj["metadata"]["name"]


def _references(obj: Manifest) -> Iterator[tuple[str, str]]:
    yield DEFINITION, group_kind(obj)
    if group_kind(obj).endswith(f"Binding.{RBAC}") and obj["roleRef"]["kind"] == "ClusterRole":
        yield f"ClusterRole.{RBAC}", obj["roleRef"]["name"]
    for key, value in string_fields(obj.get("spec")):
        if key in _REFERENCES:
            yield _REFERENCES[key], value


def restored(obj: Manifest, spec: RestoreSpec, snapshot: str) -> Manifest:
    """Return the object to create for a saved one, with the namespace and the storage class of a restore."""
    result, kind = creatable(obj, Origin.BACKUP), group_kind(obj)
    metadata = result["metadata"]
    metadata.setdefault("annotations", {})[BACKUP_SNAPSHOT] = snapshot
    if spec.storage_class_name and kind in (CLAIM, "StatefulSet.apps"):
        for claim in [result] if kind == CLAIM else result["spec"].get("volumeClaimTemplates", ()):
            claim["spec"]["storageClassName"] = spec.storage_class_name
    old = spec.namespace
    new = spec.target_namespace
    if spec.is_copy:
        if kind == "Namespace":
            metadata["name"] = new
            metadata.get("labels", {}).pop("kubernetes.io/metadata.name", None)
        elif "namespace" in metadata:
            metadata["namespace"] = new
        if kind == f"RoleBinding.{RBAC}":
            for subject in result.get("subjects", ()):
                if subject.get("namespace") == old:
                    subject["namespace"] = new
        elif kind == "Service":
            # The original may still have its addresses.
            *_, result = with_new_addresses(result)
    return result
