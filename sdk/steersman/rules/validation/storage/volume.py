"""Rules of PersistentVolumes."""

from __future__ import annotations

import re
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, Any

from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import show, violation
from steersman.rules.validation.pods.scheduling import node_selector
from steersman.rules.validation.storage import claim
from steersman.rules.volumes import volume_moves

if TYPE_CHECKING:
    from steersman.core.v1 import (
        AzureDiskVolumeSource,
        CSIPersistentVolumeSource,
        ISCSIPersistentVolumeSource,
        PersistentVolume,
        PersistentVolumeSource,
        PersistentVolumeSpec,
    )

RECLAIM_POLICIES = ("Retain", "Delete", "Recycle")
DRIVER_CHARACTERS_MAX = 63
LUN_MAX = 255

# Required fields of each volume source.
REQUIRED: dict[str, tuple[str, ...]] = {
    "gce_persistent_disk": ("pd_name",),
    "aws_elastic_block_store": ("volume_id",),
    "host_path": ("path",),
    "glusterfs": ("endpoints", "path"),
    "nfs": ("server", "path"),
    "rbd": ("monitors", "image"),
    "iscsi": ("target_portal", "iqn"),
    "cinder": ("volume_id",),
    "cephfs": ("monitors",),
    "flex_volume": ("driver",),
    "azure_file": ("secret_name", "share_name"),
    "vsphere_volume": ("volume_path",),
    "quobyte": ("registry", "volume"),
    "azure_disk": ("disk_name", "disk_uri"),
    "photon_persistent_disk": ("pd_id",),
    "portworx_volume": ("volume_id",),
    "scale_io": ("gateway", "system", "volume_name"),
    "local": ("path",),
    "csi": ("driver",),
    "git_repo": ("repository",),
    "storageos": ("volume_name",),
    "persistent_volume_claim": ("claim_name",),
    "secret": ("secret_name",),
}
HOST_PATH_TYPES = (
    *("", "DirectoryOrCreate", "Directory", "FileOrCreate", "File"),
    *("Socket", "CharDevice", "BlockDevice"),
)
_ISCSI_NAME = re.compile(
    r"iqn\.\d{4}-\d{2}\.[A-Za-z0-9.-]+:[^,;*&$|\s]+|eui\.[A-Za-z0-9]{16}|naa\.[A-Za-z0-9]{32}", re.ASCII
)


def volume(obj: PersistentVolume) -> list[FieldViolation]:
    """Return the violations in a PersistentVolume."""
    return spec("spec", obj.spec)


def spec(field: str, wanted: PersistentVolumeSpec) -> list[FieldViolation]:
    """Return the violations in the volume spec at `field`."""
    found = claim.access_modes(f"{field}.accessModes", wanted.access_modes)
    if claim.STORAGE not in wanted.capacity:
        found += violation(f"{field}.capacity[{claim.STORAGE}]", "required")
    for name, amount in wanted.capacity.items():
        here = f"{field}.capacity[{name}]"
        if name != claim.STORAGE:
            found += violation(here, f"only {claim.STORAGE} can be set")
        found += claim.capacity(here, amount.value)
    source = wanted.persistent_volume_source
    found += _source(field, source)
    policy, here = wanted.persistent_volume_reclaim_policy, f"{field}.persistentVolumeReclaimPolicy"
    found += one_of(here, policy, RECLAIM_POLICIES)
    whole_node = source.HasField("host_path") and not PurePosixPath(source.host_path.path).parts[1:]
    if policy == "Recycle" and whole_node:
        found += violation(here, "may not be Recycle for the node's whole file system")
    if wanted.HasField("volume_mode"):
        found += one_of(f"{field}.volumeMode", wanted.volume_mode, claim.VOLUME_MODES)
    if wanted.storage_class_name:
        found += names.subdomain(f"{field}.storageClassName", wanted.storage_class_name)
    if wanted.HasField("volume_attributes_class_name"):
        found += names.subdomain(f"{field}.volumeAttributesClassName", wanted.volume_attributes_class_name)
    if wanted.HasField("node_affinity"):
        here = f"{field}.nodeAffinity.required"
        if wanted.node_affinity.HasField("required"):
            found += node_selector(here, wanted.node_affinity.required)
        else:
            found += violation(here, "required")
    elif source.HasField("local"):
        found += violation(f"{field}.nodeAffinity", "required: a local volume is on one node")
    return found


def _source(field: str, source: PersistentVolumeSource) -> list[FieldViolation]:
    given = [each for each, _ in source.ListFields()]
    if len(given) != 1:
        what = f"{', '.join(each.json_name for each in given)} are given" if given else "none is given"
        return violation(field, f"needs exactly one source, {what}")
    name, here = given[0].name, f"{field}.{given[0].json_name}"
    one = getattr(source, name)
    found = storage(here, name, one)
    if name == "csi":
        if not one.volume_handle:
            found += violation(f"{here}.volumeHandle", "required")
        found += _secrets(here, one)
    return found


def storage(field: str, name: str, source: Any) -> list[FieldViolation]:
    """Return the violations in a source that volumes and pods have in common; `name` is the name of its field."""
    found: list[FieldViolation] = []
    for part in REQUIRED.get(name, ()):
        if not getattr(source, part):
            found += violation(f"{field}.{source.DESCRIPTOR.fields_by_name[part].json_name}", "required")
    for part, most in (("partition", LUN_MAX), ("lun", LUN_MAX)):
        if part in source.DESCRIPTOR.fields_by_name and not 0 <= getattr(source, part) <= most:
            found += violation(f"{field}.{part}", f"{getattr(source, part)} is not from 0 to {most}")
    if name in ("host_path", "local") and ".." in PurePosixPath(source.path).parts:
        found += violation(f"{field}.path", f"{show(source.path)} contains '..'")
    if name == "host_path" and source.HasField("type"):
        found += one_of(f"{field}.type", source.type, HOST_PATH_TYPES)
    if name == "nfs" and source.path and not source.path.startswith("/"):
        found += violation(f"{field}.path", f"{show(source.path)} does not begin with '/'")
    if name == "iscsi":
        found += _iscsi(field, source)
    if name == "fc" and bool(source.target_ww_ns) == bool(source.wwids):
        found += violation(field, "needs either targetWWNs or wwids")
    if name == "fc" and source.target_ww_ns and not source.HasField("lun"):
        found += violation(f"{field}.lun", "required with targetWWNs")
    if name == "flocker" and bool(source.dataset_name) == bool(source.dataset_uuid):
        found += violation(field, "needs either datasetName or datasetUUID")
    if name == "azure_disk":
        found += _azure_disk(field, source)
    if name == "csi" and source.driver:
        found += driver(f"{field}.driver", source.driver)
    if name == "flex_volume":
        for key in source.options:
            if f".{key.partition('/')[0].lower()}".endswith((".kubernetes.io", ".k8s.io")):
                found += violation(f"{field}.options[{key}]", "the domains kubernetes.io and k8s.io are reserved")
    return found


def _iscsi(field: str, source: ISCSIPersistentVolumeSource) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    for shown, value, given in (
        ("iqn", source.iqn, bool(source.iqn)),
        ("initiatorName", source.initiator_name, source.HasField("initiator_name")),
    ):
        if given and not _ISCSI_NAME.fullmatch(value):
            found += violation(f"{field}.{shown}", f"{show(value)} is not an iqn, eui or naa name")
    if (source.chap_auth_discovery or source.chap_auth_session) and not source.HasField("secret_ref"):
        found += violation(f"{field}.secretRef", "required for authentication by CHAP")
    return found


def _azure_disk(field: str, source: AzureDiskVolumeSource) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    if source.HasField("caching_mode"):
        found += one_of(f"{field}.cachingMode", source.caching_mode, ("None", "ReadOnly", "ReadWrite"))
    if source.HasField("kind"):
        found += one_of(f"{field}.kind", source.kind, ("Shared", "Dedicated", "Managed"))
        beginning = "/subscriptions/" if source.kind == "Managed" else "https://"
        if source.disk_uri and not source.disk_uri.startswith(beginning):
            found += violation(f"{field}.diskURI", f"{show(source.disk_uri)} does not begin with {beginning}")
    return found


def driver(field: str, name: str) -> list[FieldViolation]:
    """Require the name of a CSI driver."""
    if not name:
        return violation(field, "required")
    if len(name) > DRIVER_CHARACTERS_MAX:
        return violation(field, f"{show(name)} has {len(name)} characters, at most {DRIVER_CHARACTERS_MAX}")
    return names.subdomain(field, name.lower())


def _secrets(field: str, source: CSIPersistentVolumeSource) -> list[FieldViolation]:
    """Require a namespace in references to a CSI driver's Secrets."""
    found: list[FieldViolation] = []
    for each, value in source.ListFields():
        if not each.name.endswith("_secret_ref"):
            continue
        for part in ("name", "namespace"):
            if not getattr(value, part):
                found += violation(f"{field}.{each.json_name}.{part}", "required")
    return found


# Mutable fields of a CSI volume source; the others identify the volume.
_EXPANSION = ("controller_expand_secret_ref", "node_expand_secret_ref")


def volume_update(new: PersistentVolume, old: PersistentVolume) -> list[FieldViolation]:
    """Return the changes to a PersistentVolume that are not allowed."""
    found: list[FieldViolation] = []
    if _place(new) != _place(old):
        found += violation("spec", "the volume source is immutable")
    if new.spec.volume_mode != old.spec.volume_mode:
        found += violation("spec.volumeMode", "field is immutable")
    if (
        old.spec.HasField("node_affinity")
        and new.spec.node_affinity != old.spec.node_affinity
        and not _is_moved(new, old)
    ):
        found += violation("spec.nodeAffinity", "may not change once it is set")
    return found


def _is_moved(new: PersistentVolume, old: PersistentVolume) -> bool:
    """Return whether a local volume gets the node that its data was copied to."""
    status = volume_moves.status_of(old)
    if status is None or status.phase != volume_moves.SWITCHING:
        return False
    return volume_moves.node_of(new) == status.move.target


def _place(obj: PersistentVolume) -> PersistentVolumeSource:
    source = type(obj.spec.persistent_volume_source)()
    source.CopyFrom(obj.spec.persistent_volume_source)
    if source.HasField("csi"):
        for name in _EXPANSION:
            source.csi.ClearField(name)
    return source
