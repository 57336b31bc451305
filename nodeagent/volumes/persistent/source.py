"""Which storage is behind a volume of a pod."""

from __future__ import annotations

from dataclasses import dataclass

from steersman.client import Api
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume, PersistentVolumeSpec
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.volume_pb2 import Volume
from steersman.errors import ApiError, NotFound
from steersman.rules.volumes import nfs_volumes
from steersman.rules.volumes.persistent_volumes import BIND_COMPLETED, nodes_of_volume

from nodeagent.errors import VolumeError
from nodeagent.pod.config.errors import MissingObjectError, PodConfigError
from nodeagent.pod.config.volume_files import source_of

KINDS = frozenset(("persistent_volume_claim", "ephemeral", "nfs", "csi"))
BLOCK = "Block"


@dataclass(frozen=True)
class PersistentSource:
    """The storage behind one volume of a pod.

    Attributes:
        volume: name of the volume in the pod.
        name: name of the PersistentVolume; empty for a volume that the pod itself describes.
        spec: the PersistentVolume's spec, or one made from the pod's volume.
        claim: name of the claim; empty: none.
        read_only: whether the pod may only read it.
    """

    volume: str
    name: str
    spec: PersistentVolumeSpec
    claim: str
    read_only: bool

    @property
    def kind(self) -> str:
        """Name of the field with the location, such as "csi"."""
        for descriptor, _ in self.spec.persistent_volume_source.ListFields():
            return str(descriptor.name)
        return ""

    @property
    def is_block(self) -> bool:
        """Whether containers get a block device instead of files."""
        return self.spec.volume_mode == BLOCK


def claim_name(pod: Pod, volume: Volume) -> str:
    """Return the name of the claim behind a volume; empty if there is none."""
    kind, source = source_of(volume)
    if kind == "persistent_volume_claim":
        return source.persistent_volume_claim.claim_name
    return f"{pod.metadata.name}-{volume.name}" if kind == "ephemeral" else ""


async def resolve(api: Api, pod: Pod, volume: Volume) -> PersistentSource:
    """Find the storage behind a volume whose kind is one of `KINDS`.

    Raises:
        PodConfigError: the claim or its volume is missing, not bound, or belongs to another one.
        VolumeError: the volume is on another node.
        ApiError: the apiserver does not answer.
    """
    kind, source = source_of(volume)
    spec = PersistentVolumeSpec()
    if kind == "nfs":
        spec.persistent_volume_source.nfs.CopyFrom(source.nfs)
        return PersistentSource(volume.name, "", spec, "", source.nfs.read_only)
    if kind == "csi":
        inline = source.csi
        csi = spec.persistent_volume_source.csi
        csi.driver, csi.fs_type, csi.read_only = inline.driver, inline.fs_type, inline.read_only
        csi.volume_attributes.update(inline.volume_attributes)
        if inline.HasField("node_publish_secret_ref"):
            csi.node_publish_secret_ref.name = inline.node_publish_secret_ref.name
            csi.node_publish_secret_ref.namespace = pod.metadata.namespace
        return PersistentSource(volume.name, "", spec, "", inline.read_only)
    name = claim_name(pod, volume)
    claim = await _claim(api, pod, name, is_own=kind == "ephemeral")
    try:
        found = await api.persistentvolumes.get(claim.spec.volume_name)
    except NotFound:
        raise PodConfigError(f'persistentvolume "{claim.spec.volume_name}" of claim "{name}" not found') from None
    if found.spec.claim_ref.uid != claim.metadata.uid:
        raise PodConfigError(f'persistentvolume "{found.metadata.name}" is bound to another claim than "{name}"')
    # A pod may name its node without the scheduler, and the volume's path may exist here with other files.
    node = pod.spec.node_name
    if found.spec.node_affinity.HasField("required") and not nodes_of_volume(found, [await api.nodes.get(node)]):
        raise VolumeError(
            volume.name,
            f'the nodeAffinity of persistentvolume "{found.metadata.name}" excludes node {node}: '
            "create the pod again without nodeName, or correct the labels of the node",
        )
    read_only = kind == "persistent_volume_claim" and source.persistent_volume_claim.read_only
    read_only = read_only or found.spec.persistent_volume_source.csi.read_only
    if found.spec.persistent_volume_source.csi.driver == nfs_volumes.DRIVER:
        _translate_to_nfs(found)
    return PersistentSource(volume.name, found.metadata.name, found.spec, name, read_only)


def _translate_to_nfs(volume: PersistentVolume) -> None:
    """Replace the source of a volume of the built-in NFS driver with its directory, which the agent mounts itself."""
    storage = volume.spec.persistent_volume_source
    attributes = storage.csi.volume_attributes
    try:
        export = nfs_volumes.Export.from_parameters(attributes)
        storage.nfs.path = export.path_of(attributes.get(nfs_volumes.SUB_DIR, ""))
    except ValueError as error:
        name = volume.metadata.name
        raise PodConfigError(f'persistentvolume "{name}" has invalid volumeAttributes: {error}') from None
    storage.nfs.server, storage.nfs.read_only = export.server, storage.csi.read_only
    storage.ClearField("csi")


async def _claim(api: Api, pod: Pod, name: str, *, is_own: bool) -> PersistentVolumeClaim:
    try:
        claim = await api.persistentvolumeclaims.get(name, namespace=pod.metadata.namespace)
    except NotFound:
        raise MissingObjectError("persistentvolumeclaim", pod.metadata.namespace, name) from None
    except ApiError as error:
        raise PodConfigError(f'cannot read persistentvolumeclaim "{name}": {error.message}') from error
    if is_own and all(owner.uid != pod.metadata.uid for owner in claim.metadata.owner_references):
        # Another user of the namespace may have made a claim of this name.
        raise PodConfigError(f'persistentvolumeclaim "{name}" was not created for this pod')
    if claim.metadata.HasField("deletion_timestamp"):
        raise PodConfigError(f'persistentvolumeclaim "{name}" is being deleted')
    # The scheduler binds the pod as soon as the claim has the annotation; its status follows moments later.
    is_bound = claim.status.phase == "Bound" or claim.metadata.annotations.get(BIND_COMPLETED) == "yes"
    if not is_bound or not claim.spec.volume_name:
        raise PodConfigError(f'persistentvolumeclaim "{name}" is not bound to a volume yet')
    return claim
