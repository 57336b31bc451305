"""Which deleted objects an undo creates again."""

from __future__ import annotations

from steersman.rules.recreation import manifest
from steersman.rules.recreation.fields import Origin, creatable, is_blank_default
from steersman.rules.recreation.manifest import Manifest, annotations_of, is_controlled, owners_of
from steersman.rules.tenants import RESTORED_FROM
from steersman.rules.volumes.persistent_volumes import PROVISIONED_BY

from steer.undo.selection import CLAIMS, SECRETS, ObjectKey

_RUN_ONCE = ("backups.backup.steersman.io", "restores.backup.steersman.io")


def restored(deleted: Manifest) -> Manifest:
    """Return the object to create, with the annotation by which a repeated run recognizes it."""
    result = creatable(deleted, Origin.HISTORY)
    result["metadata"].setdefault("annotations", {})[RESTORED_FROM] = deleted["metadata"]["uid"]
    return result


def is_made_again(key: ObjectKey, deleted: Manifest) -> bool:
    """Return whether a controller makes the same object again by itself."""
    if key.resource == CLAIMS:
        return any(each["kind"] in ("Pod", "Backup") for each in owners_of(deleted))
    is_root_ca = (key.resource, key.name) == ("configmaps", "kube-root-ca.crt")
    return is_root_ca or is_blank_default(deleted) or (key.resource != SECRETS and is_controlled(deleted))


def has_finished(resource: str, deleted: Manifest) -> bool:
    """Return whether an object is a Job, a pod, a backup or a restore that has ended, and would run again."""
    if resource in _RUN_ONCE:
        return deleted.get("status", {}).get("phase", "Pending") not in ("Pending", "Running")
    return manifest.has_finished(deleted)


def why_impossible(resource: str, deleted: Manifest) -> str:
    """Return why an object would not be what it was; empty if it would."""
    if resource in ("volumesnapshots.snapshot.storage.k8s.io", "volumesnapshotcontents.snapshot.storage.k8s.io"):
        return "a snapshot cannot be brought back; it would be taken anew"
    is_provisioned = resource == "persistentvolumes" and PROVISIONED_BY in annotations_of(deleted)
    if is_provisioned and deleted["spec"].get("persistentVolumeReclaimPolicy") == "Delete":
        return "its storage was deleted with it; undo the deletion of its claim"
    return ""
