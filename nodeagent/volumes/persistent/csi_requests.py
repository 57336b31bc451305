"""Values in requests to CSI drivers, as Kubernetes makes them: drivers depend on them."""

from __future__ import annotations

from collections.abc import Mapping
from hashlib import sha256

import csi
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules.volumes.csi_volumes import volume_capability
from steersman.rules.volumes.persistent_volumes import READ_WRITE_ONCE_POD
from steersman.storage.v1.csi_driver_pb2 import CSIDriver

from nodeagent.volumes.persistent.source import PersistentSource

_INFO = "csi.storage.k8s.io"


def capability(source: PersistentSource, driver_capabilities: frozenset[int]) -> csi.VolumeCapability:
    """Return how a volume is used."""
    is_precise = csi.NodeServiceCapability.RPC.SINGLE_NODE_MULTI_WRITER in driver_capabilities
    return volume_capability(
        source.spec.access_modes[0] if source.spec.access_modes else "ReadWriteOnce",
        is_precise=is_precise,
        is_block=source.is_block,
        fs_type=source.spec.persistent_volume_source.csi.fs_type,
        mount_options=source.spec.mount_options,
    )


def handle(source: PersistentSource, pod: Pod) -> str:
    """Return the ID of a volume at its driver; the pod's own volumes have one of the pod and their name."""
    known = source.spec.persistent_volume_source.csi.volume_handle
    return known or f"csi-{sha256(f'{pod.metadata.uid}/{source.volume}'.encode()).hexdigest()}"


def context(source: PersistentSource, pod: Pod, driver: CSIDriver) -> Mapping[str, str]:
    """Return the attributes of a volume, and facts about the pod if the driver asks for them."""
    found = dict(source.spec.persistent_volume_source.csi.volume_attributes)
    if driver.spec.pod_info_on_mount:
        found |= {
            f"{_INFO}/pod.name": pod.metadata.name,
            f"{_INFO}/pod.namespace": pod.metadata.namespace,
            f"{_INFO}/pod.uid": pod.metadata.uid,
            f"{_INFO}/serviceAccount.name": pod.spec.service_account_name,
            f"{_INFO}/ephemeral": "false" if source.name else "true",
        }
    return found


def is_group_applied(source: PersistentSource, driver: CSIDriver) -> bool:
    """Return whether the files of a volume get the pod's fsGroup."""
    policy = driver.spec.fs_group_policy or "ReadWriteOnceWithFSType"
    if policy != "ReadWriteOnceWithFSType":
        return policy == "File"
    is_single = bool({"ReadWriteOnce", READ_WRITE_ONCE_POD} & set(source.spec.access_modes)) or not source.name
    return is_single and bool(source.spec.persistent_volume_source.csi.fs_type)
