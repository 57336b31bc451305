"""What a deleted object needs in order to be created again, and in which order."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from copy import deepcopy

from steersman.rules.recreation import creatable, creation_rank, group_kind
from steersman.rules.volumes.persistent_volumes import (
    BIND_COMPLETED,
    PROVISIONED_BY,
    UNDO_OF,
)

from steer.undo.reversal import Manifest, content
from steer.undo.selection import CLAIMS, ObjectKey

# On a restored object: the UID that it had. A repeated run recognizes its work by it.
RESTORED_FROM = "steersman.io/restored-from"
_RUN_ONCE = ("backups.backup.steersman.io", "restores.backup.steersman.io")


def rank(deleted: Manifest) -> int:
    """Return the place of an object in the order of creation; last if it is not known."""
    if not deleted:
        return sys.maxsize
    # It follows the claims, because it may be stricter than when they were made, and a refused claim stops the run.
    return creation_rank({**deleted, "kind": "Service"} if group_kind(deleted) == "LimitRange" else deleted)


def annotations_of(manifest: Manifest) -> dict[str, str]:
    """Return the annotations of an object."""
    return manifest["metadata"].get("annotations") or {}


def is_same(manifest: Manifest, uid: str) -> bool:
    """Return whether an object has a UID, or was restored from the object that had it."""
    return uid in (manifest["metadata"].get("uid"), annotations_of(manifest).get(RESTORED_FROM))


def restored(resource: str, deleted: Manifest, *, has_status: bool) -> Manifest:
    """Return the object to create. It has no owners yet: the garbage collector would delete it for a missing one."""
    manifest, old = creatable(deleted), deleted["metadata"]
    metadata = manifest["metadata"]
    annotations = metadata["annotations"] = {**annotations_of(manifest), RESTORED_FROM: old["uid"]}
    # Unlike a backup, an undo is in the same cluster, with the same controllers, addresses and nodes.
    if "finalizers" in old:
        metadata["finalizers"] = old["finalizers"]
    if not has_status and "status" in deleted:
        manifest["status"] = deleted["status"]
    if resource == CLAIMS and BIND_COMPLETED in annotations_of(deleted):
        annotations[UNDO_OF] = old["uid"]
    elif resource in (CLAIMS, "services"):
        manifest["spec"] = deleted["spec"]
        if UNDO_OF in annotations_of(deleted):
            # It still waited for earlier data, and must not get an empty volume.
            annotations[UNDO_OF] = annotations_of(deleted)[UNDO_OF]
    elif resource == "pods" and _is_pinned(deleted):
        manifest["spec"]["nodeName"] = deleted["spec"]["nodeName"]
    return manifest


def _is_pinned(pod: Manifest) -> bool:
    """Return whether the user chose a pod's node. The scheduler owns no fields."""
    managers = pod["metadata"].get("managedFields", ())
    return any("f:nodeName" in each.get("fieldsV1", {}).get("f:spec", {}) for each in managers)


def with_new_addresses(service: Manifest) -> Iterator[Manifest]:
    """Yield a Service without its cluster IPs, without its node ports, and without both. New ones are assigned."""
    for drops_ips, drops_ports in ((True, False), (False, True), (True, True)):
        changed = deepcopy(service)
        spec = changed["spec"]
        if drops_ips and spec.get("clusterIP") != "None":
            spec.pop("clusterIP", None)
            spec.pop("clusterIPs", None)
        if drops_ports:
            spec.pop("healthCheckNodePort", None)
            for port in spec.get("ports", ()):
                port.pop("nodePort", None)
        yield changed


def is_default_account(key: ObjectKey) -> bool:
    """Return whether an object is the ServiceAccount that a controller makes in each namespace."""
    return (key.resource, key.name) == ("serviceaccounts", "default")


def is_blank(account: Manifest) -> bool:
    """Return whether a ServiceAccount is as the controller makes it."""
    own = content(account, has_status=False)
    return set(own) <= {"apiVersion", "kind", "metadata"} and set(own["metadata"]) <= {"name", "namespace"}


def is_made_again(key: ObjectKey, deleted: Manifest) -> bool:
    """Return whether the cluster makes the same object again by itself."""
    if key.resource == CLAIMS:
        return any(each["kind"] in ("Pod", "Backup") for each in deleted["metadata"].get("ownerReferences", ()))
    is_root_ca = (key.resource, key.name) == ("configmaps", "kube-root-ca.crt")
    return is_root_ca or (is_default_account(key) and is_blank(deleted))


def has_finished(resource: str, deleted: Manifest) -> bool:
    """Return whether an object is a Job, a pod, a backup or a restore that has ended, and would run again."""
    if resource in _RUN_ONCE:
        return deleted.get("status", {}).get("phase", "Pending") not in ("Pending", "Running")
    if resource == "jobs.batch":
        conditions = deleted.get("status", {}).get("conditions", ())
        return any(each["type"] in ("Complete", "Failed") and each["status"] == "True" for each in conditions)
    return resource == "pods" and deleted.get("status", {}).get("phase") in ("Succeeded", "Failed")


def why_impossible(resource: str, deleted: Manifest) -> str:
    """Return why an object would not be what it was; empty if it would."""
    if resource in ("volumesnapshots.snapshot.storage.k8s.io", "volumesnapshotcontents.snapshot.storage.k8s.io"):
        return "a snapshot cannot be brought back; it would be taken anew"
    is_provisioned = resource == "persistentvolumes" and PROVISIONED_BY in annotations_of(deleted)
    if is_provisioned and deleted["spec"].get("persistentVolumeReclaimPolicy") == "Delete":
        return "its storage was deleted with it; undo the deletion of its claim"
    return ""
