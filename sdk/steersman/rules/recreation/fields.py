"""The values that an object gets when it is created again.

Values that an author wrote always stay; the field managers tell them from the values that a cluster assigned.

    assigned value         export   history           backup
    UID, a Job's selector  new      new               new
    addresses and ports    stay     stay              new
    a pod's node           stays    new               new
    a claim's volume       stays    its deleted data  new, filled by the restore
    a Secret's token       new      new               new
    owners                 stay     set later         set later
"""

from __future__ import annotations

import copy
from collections.abc import Iterator, Sequence
from enum import Enum, auto

from steersman.messages import codec
from steersman.meta.v1 import ManagedFieldsEntry, ObjectMeta
from steersman.rules import token_secrets
from steersman.rules.recreation.manifest import CLAIM, Manifest, annotations_of, group_kind, is_custom, place_of
from steersman.rules.tenants import EARLIER_UIDS, RESTORED_FROM
from steersman.rules.volumes.persistent_volumes import BIND_COMPLETED, DATA_MISSING, UNDO_OF

# On an object that a restore has created: the snapshot of restic that had it.
BACKUP_SNAPSHOT = "backup.steersman.io/snapshot"
# On a claim: the UID of the Restore that created it, and the UID of the claim that it replaced.
RESTORED_BY = "backup.steersman.io/restore-uid"
REPLACED_CLAIM = "backup.steersman.io/replaced-claim"
# These field managers own a new object until it has its earlier managers again.
RESTORE_MANAGER = "restore"
UNDO_MANAGER = "steer-undo"

_JOB_LABELS = ("controller-uid", "batch.kubernetes.io/controller-uid")
_BINDING_ANNOTATIONS = ("pv.kubernetes.io/", "volume.kubernetes.io/", DATA_MISSING, UNDO_OF)
_BINDERS = ("persistentvolume-controller", RESTORE_MANAGER)
_TOKEN_VOLUME = "kube-api-access-"
_PERMANENT_NAMESPACES = ("default", "kube-system", "kube-public", "kube-node-lease")


class Origin(Enum):
    """The source of a saved object."""

    EXPORT = auto()
    HISTORY = auto()
    BACKUP = auto()


def creatable(manifest: Manifest, origin: Origin) -> Manifest:
    """Return the object to create for a saved one."""
    result = copy.deepcopy(manifest)
    _drop(result["metadata"], "uid", "resourceVersion")
    if origin is not Origin.EXPORT:
        _drop_system_fields(result, origin)
    elif not manifest["metadata"].get("uid"):
        # It was written by hand.
        return result
    spec = result.get("spec") or {}
    match group_kind(manifest):
        case "Service" if origin is Origin.BACKUP:
            _release_addresses(spec, manifest)
        case "Namespace" if origin is Origin.BACKUP:
            _drop(annotations_of(result), EARLIER_UIDS)
        case "Pod" if origin is not Origin.EXPORT:
            _unschedule(spec, manifest)
        case "Pod":
            _drop(spec, "ephemeralContainers")
        case "PersistentVolumeClaim" if had_volume(manifest):
            _unbind(result, manifest, origin)
        case "PersistentVolumeClaim" if origin is Origin.BACKUP:
            _drop_binding_annotations(result)
        case "Job.batch" if not spec.get("manualSelector"):
            _drop(spec, "selector")
            for each in (result, spec.get("template") or {}):
                _drop((each.get("metadata") or {}).get("labels") or {}, *_JOB_LABELS)
        case "Secret" if manifest.get("type") == token_secrets.TYPE:
            _drop_token(result, manifest)
        case "Deployment.apps" if origin is not Origin.EXPORT:
            _drop(annotations_of(result), "deployment.kubernetes.io/revision")
    return result


def _drop_system_fields(result: Manifest, origin: Origin) -> None:
    # The status of a custom resource may be an ordinary field. Otherwise the apiserver ignores it.
    if not is_custom(result):
        _drop(result, "status")
    kept = ("name", "namespace", "labels", "annotations", "finalizers")
    metadata = result["metadata"] = {key: value for key, value in result["metadata"].items() if key in kept}
    _drop(annotations_of(result), RESTORED_FROM, BACKUP_SNAPSHOT, RESTORED_BY, REPLACED_CLAIM)
    if origin is Origin.BACKUP and "finalizers" in metadata:
        metadata["finalizers"] = [each for each in metadata["finalizers"] if not _is_system_finalizer(each)]


def _is_system_finalizer(name: str) -> bool:
    """Return whether a cluster adds a finalizer by itself, if it has the controller that removes it."""
    return name in ("foregroundDeletion", "orphan") or name.partition("/")[0].endswith("kubernetes.io")


def is_written(manifest: Manifest, *path: str, except_by: Sequence[str] = ()) -> bool:
    """Return whether a field has a manager. The path has the keys of `fieldsV1`."""
    for entry in manifest["metadata"].get("managedFields", ()):
        fields = entry.get("fieldsV1")
        for key in path:
            fields = fields.get(key) if fields else None
        if fields is not None and entry.get("manager") not in except_by:
            return True
    return False


def had_volume(claim: Manifest) -> bool:
    """Return whether a claim was ever bound."""
    return BIND_COMPLETED in annotations_of(claim) or (claim.get("status") or {}).get("phase") in ("Bound", "Lost")


def has_data(manifest: Manifest) -> bool:
    """Return whether an object is a claim that must not get an empty volume."""
    return group_kind(manifest) == CLAIM and (had_volume(manifest) or UNDO_OF in annotations_of(manifest))


def names_its_volume(claim: Manifest) -> bool:
    """Return whether the author of a claim chose its volume."""
    return is_written(claim, "f:spec", "f:volumeName", except_by=_BINDERS)


def _release_addresses(spec: Manifest, saved: Manifest) -> None:
    for name in ("clusterIP", "clusterIPs", "ipFamilies", "healthCheckNodePort"):
        if spec.get(name) != "None" and not is_written(saved, "f:spec", f"f:{name}"):
            _drop(spec, name)
    for port in spec.get("ports", ()):
        key = f'k:{{"port":{port["port"]},"protocol":"{port.get("protocol", "TCP")}"}}'
        if not is_written(saved, "f:spec", "f:ports", key, "f:nodePort"):
            _drop(port, "nodePort")


def with_new_addresses(service: Manifest) -> Iterator[Manifest]:
    """Yield a Service without its cluster IPs, without its node ports, and without both. New ones are assigned."""
    for drops_ips, drops_ports in ((True, False), (False, True), (True, True)):
        changed = copy.deepcopy(service)
        spec = changed["spec"]
        if drops_ips and spec.get("clusterIP") != "None":
            _drop(spec, "clusterIP", "clusterIPs")
        if drops_ports:
            _drop(spec, "healthCheckNodePort")
            for port in spec.get("ports", ()):
                _drop(port, "nodePort")
        yield changed


def _drop_token(secret: Manifest, saved: Manifest) -> None:
    """Make the controller fill a token Secret again: its token was bound to the earlier UIDs."""
    _drop(annotations_of(secret), token_secrets.ACCOUNT_UID)
    data = secret.get("data") or {}
    _drop(data, "ca.crt")
    for key in ("token", "namespace"):
        paths = (("f:data", f"f:{key}"), ("f:stringData", f"f:{key}"))
        if not any(is_written(saved, *path, except_by=[token_secrets.MANAGER]) for path in paths):
            _drop(data, key)


def _unschedule(spec: Manifest, saved: Manifest) -> None:
    _drop(spec, "ephemeralContainers", "priority", "preemptionPolicy", "overhead")
    if not is_written(saved, "f:spec", "f:nodeName"):
        _drop(spec, "nodeName")
    containers = (*spec.get("initContainers", ()), *spec["containers"])
    for holder, key in ((spec, "volumes"), *((each, "volumeMounts") for each in containers)):
        if key in holder:
            holder[key] = [each for each in holder[key] if not each["name"].startswith(_TOKEN_VOLUME)]


def _unbind(claim: Manifest, saved: Manifest, origin: Origin) -> None:
    _drop_binding_annotations(claim)
    if origin is not Origin.EXPORT:
        _drop(claim["spec"], "volumeName")
    if origin is Origin.HISTORY:
        claim["metadata"].setdefault("annotations", {})[UNDO_OF] = saved["metadata"]["uid"]


def _drop_binding_annotations(claim: Manifest) -> None:
    annotations = annotations_of(claim)
    _drop(annotations, *(key for key in annotations if key.startswith(_BINDING_ANNOTATIONS)))


def is_blank_default(manifest: Manifest) -> bool:
    """Return whether an object is one that every cluster or namespace gets, and no user has changed it."""
    kind = group_kind(manifest)
    name = place_of(manifest)[1]
    if annotations_of(manifest) or set(manifest["metadata"].get("labels", ())) - {"kubernetes.io/metadata.name"}:
        return False
    if kind == "ServiceAccount":
        return name == "default" and set(manifest) <= {"apiVersion", "kind", "metadata"}
    return kind == "Namespace" and name in _PERMANENT_NAMESPACES


def is_same(manifest: Manifest, uid: str) -> bool:
    """Return whether an object has a UID, or an undo created it from the object that had it."""
    return uid in (manifest["metadata"].get("uid"), annotations_of(manifest).get(RESTORED_FROM))


def authors_of(manifest: Manifest) -> list[Manifest]:
    """Return the entries of `managedFields` that are not about the status."""
    entries = manifest["metadata"].get("managedFields", ())
    return [each for each in entries if each.get("subresource") != "status"]


def return_to_authors(metadata: ObjectMeta, authors: Sequence[Manifest], interim: str) -> None:
    """Replace an interim field manager with the earlier ones, whose next apply then finds the object unchanged."""
    earlier = [codec.decode(ManagedFieldsEntry, each, is_part=True) for each in authors]
    if earlier:
        replaced = {(interim, ""), *((each.manager, each.subresource) for each in earlier)}
        others = [each for each in metadata.managed_fields if (each.manager, each.subresource) not in replaced]
        metadata.ClearField("managed_fields")
        metadata.managed_fields.extend([*earlier, *others])


def _drop(mapping: Manifest, *keys: str) -> None:
    for key in keys:
        mapping.pop(key, None)
