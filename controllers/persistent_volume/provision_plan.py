"""The request for a new volume, the PersistentVolume that follows from the response, and the node that is asked."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from zlib import crc32

import csi
from steersman import quantity
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.core.v1.persistent_volume_source_pb2 import SecretReference
from steersman.rules.pods.node_affinity import NodeTerm
from steersman.rules.volumes.csi_volumes import volume_capability
from steersman.rules.volumes.local_volumes import CLAIM, CLASS, DRIVER, KEEP_HOURS, TEMPORARY, is_temporary_id
from steersman.rules.volumes.persistent_volumes import PROVISIONED_BY
from steersman.rules.volumes.persistent_volumes import StorageClass as ClassValue
from steersman.storage.v1.storage_class_pb2 import StorageClass

from controllers.csi import parameters
from controllers.csi.driver_node import DriverNode
from controllers.persistent_volume import retention

# Keeps a volume's object until its driver has deleted the storage. The names are those of Kubernetes' provisioner.
FINALIZER = "external-provisioner.volume.kubernetes.io/finalizer"
SECRET_NAME = "volume.kubernetes.io/provisioner-deletion-secret-name"
SECRET_NAMESPACE = "volume.kubernetes.io/provisioner-deletion-secret-namespace"


class ProvisioningError(Exception):
    """No volume can be made for a claim as it is. The message says why."""


@dataclass(frozen=True)
class Source:
    """The data that a new volume begins with.

    Attributes:
        content: the volume or snapshot at the driver.
        bytes: its size; the new volume is at least as large.
        terms: node affinity of the data; None: all nodes reach it.
    """

    content: csi.VolumeContentSource
    bytes: int
    terms: tuple[NodeTerm, ...] | None


def volume_name(claim: PersistentVolumeClaim) -> str:
    """Return the name of a claim's volume. It is the same for each attempt, so that no second volume is made."""
    return f"pvc-{claim.metadata.uid}"


def variables(claim: PersistentVolumeClaim) -> dict[str, str]:
    """Return the variables in the names of Secrets."""
    metadata = claim.metadata
    return {
        "pv.name": volume_name(claim),
        "pvc.name": metadata.name,
        "pvc.namespace": metadata.namespace,
        **{f"pvc.annotations['{key}']": value for key, value in metadata.annotations.items()},
    }


def candidates(
    nodes: Iterable[DriverNode], storage_class: ClassValue, source: Source | None, claim: PersistentVolumeClaim
) -> list[DriverNode]:
    """Return the ready nodes that a volume may be made on, in an order that spreads the volumes of many claims."""
    found = [
        node
        for node in nodes
        if node.is_ready
        and node.matches(source.terms if source is not None else None)
        and (
            not storage_class.topologies
            or any(all(each.matches(node.labels) for each in term) for term in storage_class.topologies)
        )
    ]
    return sorted(found, key=lambda node: crc32(f"{claim.metadata.uid} {node.name}".encode()))


def after(nodes: Sequence[DriverNode], node: DriverNode) -> DriverNode:
    """Return the candidate after one that failed; the first follows the last."""
    position = next((index for index, each in enumerate(nodes) if each.name == node.name), -1)
    return nodes[(position + 1) % len(nodes)] if nodes else node


def is_local_reader(claim: PersistentVolumeClaim, driver: str) -> bool:
    """Return whether a claim only reads a snapshot of a local volume. Its many readers are all on that node."""
    is_reader = list(claim.spec.access_modes) == ["ReadOnlyMany"]
    return driver == DRIVER and is_reader and claim.spec.data_source_ref.kind == "VolumeSnapshot"


def create_request(
    claim: PersistentVolumeClaim,
    storage_class: StorageClass,
    node: DriverNode,
    source: Source | None,
    driver_capabilities: Collection[int],
    secrets: Mapping[str, str],
) -> csi.CreateVolumeRequest:
    """Return the request for a claim's volume.

    Raises:
        ProvisioningError: the class has invalid parameters, or the claim is smaller than its source.
    """
    needed = quantity.whole(claim.spec.resources.requests["storage"].value)
    if source is not None and needed < source.bytes:
        raise ProvisioningError(
            f"the claim requests {needed} bytes, but its data source has {source.bytes}: request at least as much"
        )
    request = csi.CreateVolumeRequest(name=volume_name(claim), secrets=secrets)
    request.capacity_range.required_bytes = needed
    limit = claim.spec.resources.limits
    if "storage" in limit:
        request.capacity_range.limit_bytes = quantity.whole(limit["storage"].value)
    for mode in claim.spec.access_modes:
        capability = volume_capability(
            mode,
            is_precise=csi.ControllerServiceCapability.RPC.SINGLE_NODE_MULTI_WRITER in driver_capabilities,
            is_block=claim.spec.volume_mode == "Block",
            fs_type=storage_class.parameters.get(parameters.FS_TYPE, ""),
            mount_options=storage_class.mount_options,
        )
        if is_local_reader(claim, node.driver):
            capability.access_mode.mode = csi.VolumeCapability.AccessMode.SINGLE_NODE_READER_ONLY
        request.volume_capabilities.append(capability)
    if node.driver == DRIVER:
        request.parameters[CLAIM] = f"{claim.metadata.namespace}/{claim.metadata.name}"
        request.parameters[CLASS] = storage_class.metadata.name
    if node.driver == DRIVER and claim.metadata.annotations.get(TEMPORARY) == "true":
        request.parameters[TEMPORARY] = "true"
    try:
        request.parameters.update(parameters.for_driver(storage_class.parameters))
    except parameters.ParameterError as error:
        raise ProvisioningError(str(error)) from error
    if source is not None:
        request.volume_content_source.CopyFrom(source.content)
    if node.topology:
        request.accessibility_requirements.requisite.add(segments=node.topology)
        request.accessibility_requirements.preferred.add(segments=node.topology)
    return request


def check_response(request: csi.CreateVolumeRequest, made: csi.Volume) -> None:
    """Check what a driver says about a new volume.

    Raises:
        ProvisioningError: the volume is not the one that was requested.
    """
    needed = request.capacity_range.required_bytes
    if not made.volume_id:
        raise ProvisioningError("the driver made a volume without an ID")
    if made.capacity_bytes and made.capacity_bytes < needed:
        raise ProvisioningError(f"the driver made a volume of {made.capacity_bytes} bytes instead of {needed}")
    if request.HasField("volume_content_source") and made.content_source != request.volume_content_source:
        raise ProvisioningError("the driver made an empty volume instead of a copy")


def persistent_volume(
    claim: PersistentVolumeClaim, storage_class: StorageClass, driver: str, made: csi.Volume
) -> PersistentVolume:
    """Return the object for a volume that a driver has made, reserved for the claim.

    Raises:
        ParameterError: the class names a Secret in an invalid way.
    """
    volume = PersistentVolume()
    volume.metadata.name = volume_name(claim)
    volume.metadata.annotations[PROVISIONED_BY] = driver
    is_copy = driver == DRIVER and is_temporary_id(made.volume_id)
    if is_copy or (driver == DRIVER and retention.is_temporary(claim)):
        volume.metadata.annotations[KEEP_HOURS] = "0"
    volume.metadata.finalizers.append(FINALIZER)
    spec, source = volume.spec, volume.spec.persistent_volume_source.csi
    size = made.capacity_bytes or quantity.whole(claim.spec.resources.requests["storage"].value)
    spec.capacity["storage"] = quantity.show(size, binary=True)
    if is_local_reader(claim, driver):
        # Node agents pass the first mode to the driver, which has only modes for one node.
        spec.access_modes.append("ReadWriteOnce")
        source.read_only = True
    spec.access_modes.extend(claim.spec.access_modes)
    spec.volume_mode = claim.spec.volume_mode or "Filesystem"
    spec.storage_class_name = storage_class.metadata.name
    spec.persistent_volume_reclaim_policy = "Delete" if is_copy else storage_class.reclaim_policy
    spec.mount_options.extend(storage_class.mount_options)
    if claim.spec.volume_attributes_class_name:
        spec.volume_attributes_class_name = claim.spec.volume_attributes_class_name
    reference = spec.claim_ref
    reference.api_version, reference.kind = "v1", "PersistentVolumeClaim"
    reference.namespace, reference.name = claim.metadata.namespace, claim.metadata.name
    reference.uid = claim.metadata.uid
    source.driver, source.volume_handle = driver, made.volume_id
    source.volume_attributes.update(made.volume_context)
    if spec.volume_mode != "Block":
        source.fs_type = storage_class.parameters.get(parameters.FS_TYPE, "")
    _add_secrets(volume, storage_class.parameters, variables(claim))
    _add_affinity(volume, made.accessible_topology)
    return volume


def _add_secrets(volume: PersistentVolume, given: Mapping[str, str], values: Mapping[str, str]) -> None:
    source = volume.spec.persistent_volume_source.csi
    for use, field in (
        (parameters.PUBLISH, "controller_publish_secret_ref"),
        (parameters.STAGE, "node_stage_secret_ref"),
        (parameters.NODE_PUBLISH, "node_publish_secret_ref"),
        (parameters.EXPAND, "controller_expand_secret_ref"),
        (parameters.NODE_EXPAND, "node_expand_secret_ref"),
    ):
        found = parameters.secret_reference(given, use, values)
        if found is not None:
            getattr(source, field).CopyFrom(found)
    deletion = parameters.secret_reference(given, parameters.PROVISIONER, values)
    if deletion is not None:
        volume.metadata.annotations[SECRET_NAME] = deletion.name
        volume.metadata.annotations[SECRET_NAMESPACE] = deletion.namespace


def _add_affinity(volume: PersistentVolume, topologies: Sequence[csi.Topology]) -> None:
    for topology in topologies:
        if topology.segments:
            term = volume.spec.node_affinity.required.node_selector_terms.add()
            for key, value in sorted(topology.segments.items()):
                term.match_expressions.add(key=key, operator="In", values=[value])


def deletion_secret(volume: PersistentVolume) -> SecretReference | None:
    """Return the Secret for the deletion of a volume's storage; None: it needs none."""
    annotations = volume.metadata.annotations
    if SECRET_NAME not in annotations:
        return None
    return SecretReference(name=annotations[SECRET_NAME], namespace=annotations.get(SECRET_NAMESPACE, ""))


def is_storage_to_delete(volume: PersistentVolume) -> bool:
    """Return whether a volume's storage is not needed any more, and the policy is to delete it."""
    if volume.spec.persistent_volume_reclaim_policy != "Delete":
        return False
    # A deleted object that was never bound has no claim whose deletion would release it.
    is_deleted = volume.metadata.HasField("deletion_timestamp") and FINALIZER in volume.metadata.finalizers
    return volume.status.phase == "Released" or (is_deleted and volume.status.phase != "Bound")
