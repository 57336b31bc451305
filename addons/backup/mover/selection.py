"""Which objects a backup saves, and which of them a restore creates."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence

from steersman.rules.recreation import Manifest, creatable, creation_rank, group_kind

from addons.backup.model import EXCLUDE_LABEL, GROUP, NAMESPACE, OWNER_LABEL, SNAPSHOT_ANNOTATION, RestoreSpec

RBAC = "rbac.authorization.k8s.io"
CLAIM, DEFINITION = "PersistentVolumeClaim", "CustomResourceDefinition.apiextensions.k8s.io"
STORAGE_CLASS = "StorageClass.storage.k8s.io"
# These describe the machines, disks, identities and history of one cluster.
_LOCAL_KINDS = frozenset(("Node", "Event", "PersistentVolume", "ControllerRevision.apps"))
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
_TOKEN_TYPES = ("kubernetes.io/service-account-token", "bootstrap.kubernetes.io/token")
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
    kind, metadata, status = group_kind(obj), obj["metadata"], obj.get("status", {})
    labels, annotations = metadata.get("labels", {}), metadata.get("annotations", {})
    owners = metadata.get("ownerReferences", ())
    is_system = metadata.get("namespace") == NAMESPACE
    if "deletionTimestamp" in metadata or labels.get(EXCLUDE_LABEL) == "true" or (is_system and OWNER_LABEL in labels):
        return False
    if any(each.get("manager") in _CLUSTER_MANAGERS for each in _authors(obj)):
        return False
    # The addon ingress publishes the addresses of the control planes. Its Secrets may have certificates worth keeping.
    if is_system and kind != "Secret" and any(each.get("manager") == "ingress" for each in _authors(obj)):
        return False
    if kind in _REPLACEABLE and any(each.get("controller") for each in owners):
        return False
    if kind == "Pod":
        return status.get("phase") not in ("Succeeded", "Failed") and "kubernetes.io/config.mirror" not in annotations
    if kind == "Job.batch":
        ends = (each for each in status.get("conditions", ()) if each["type"] in ("Complete", "Failed"))
        return all(each["status"] != "True" for each in ends)
    if kind == "Secret":
        return not (
            obj.get("type") in _TOKEN_TYPES
            or (is_system and metadata["name"] in _CLUSTER_SECRETS)
            or annotations.get("cert-manager.io/issuer-name") == "cluster"
        )
    return kind != CLAIM or all(each["kind"] != "Pod" for each in owners)


def _authors(obj: Manifest) -> list[Manifest]:
    return [each for each in obj["metadata"].get("managedFields", ()) if each.get("subresource") != "status"]


def to_restore(saved: Sequence[Manifest], spec: RestoreSpec) -> list[Manifest]:
    """Return the objects of a restore in the order of creation. A namespace brings the objects that it refers to."""
    if namespace := spec.get("namespace"):
        inside = [each for each in saved if each["metadata"].get("namespace") == namespace]
        needed = {("Namespace", namespace), *(each for obj in inside for each in _references(obj))}
        outside = [each for each in saved if "namespace" not in each["metadata"]]
        # A copy under another name gets no permissions in the whole cluster.
        if spec.get("targetNamespace", namespace) == namespace:
            for each in outside:
                if group_kind(each) == f"ClusterRoleBinding.{RBAC}" and _is_only_for(each, namespace):
                    needed |= {_identity(each), *_references(each)}
        elif ("Namespace", namespace) not in map(_identity, outside):
            # The cluster's own namespaces, such as default, are not saved.
            outside.append({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace, "uid": ""}})
        saved = [*inside, *(each for each in outside if _identity(each) in needed)]
    return sorted(saved, key=creation_rank)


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
    for key, value in _texts(obj.get("spec")):
        if key in _REFERENCES:
            yield _REFERENCES[key], value


def _texts(data: object) -> Iterator[tuple[str, str]]:
    """Yield the fields with a string, at any depth."""
    if isinstance(data, list):
        for each in data:
            yield from _texts(each)
    elif isinstance(data, dict):
        for key, value in data.items():
            yield from [(key, value)] if isinstance(value, str) else _texts(value)


def restored(obj: Manifest, spec: RestoreSpec, snapshot: str) -> Manifest:
    """Return the object to create for a saved one, with the namespace and the storage class of a restore."""
    result, kind = creatable(obj), group_kind(obj)
    metadata = result["metadata"]
    metadata.setdefault("annotations", {})[SNAPSHOT_ANNOTATION] = snapshot
    if "storageClassName" in spec and kind in (CLAIM, "StatefulSet.apps"):
        for claim in [result] if kind == CLAIM else result["spec"].get("volumeClaimTemplates", ()):
            claim["spec"]["storageClassName"] = spec["storageClassName"]
    old = spec.get("namespace")
    new = spec.get("targetNamespace", old)
    if new != old:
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
            # The original may still have them.
            for port in result["spec"].get("ports", ()):
                port.pop("nodePort", None)
    return result


def managed_fields(obj: Manifest) -> list[Manifest]:
    """Return the field managers for a restored object, so that its authors can apply it without conflicts."""
    return [each for each in _authors(obj) if not each.get("manager", "").startswith("system:node:")]


def claims_used(obj: Manifest, names: Iterable[str]) -> list[str]:
    """Return those of some claims that the pods of an object mount, or that its controller would create."""
    mounted = {value for key, value in _texts(obj.get("spec")) if key == "claimName"}
    templates = obj["spec"].get("volumeClaimTemplates", ()) if group_kind(obj) == "StatefulSet.apps" else ()
    patterns = [re.escape(f"{each['metadata']['name']}-{obj['metadata']['name']}-") + r"\d+" for each in templates]
    return [name for name in names if name in mounted or any(re.fullmatch(each, name) for each in patterns)]
