"""The objects of a snapshot: its class, its content, and the status that follows from the content."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.core.v1.persistent_volume_source_pb2 import SecretReference
from steersman.rules.pods.node_affinity import NodeTerm
from steersman.rules.selectors import Requirement
from steersman.rules.volumes.local_volumes import TEMPORARY
from steersman.snapshot.v1.volume_snapshot_class_pb2 import VolumeSnapshotClass
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent
from steersman.snapshot.v1.volume_snapshot_pb2 import VolumeSnapshot, VolumeSnapshotStatus

from controllers.csi import parameters
from controllers.csi.driver_node import DriverNode

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolume

# The names are those of Kubernetes' snapshot controller.
_PREFIX = "snapshot.storage.kubernetes.io"
SNAPSHOT_FINALIZER = f"{_PREFIX}/volumesnapshot-bound-protection"
CONTENT_FINALIZER = f"{_PREFIX}/volumesnapshotcontent-bound-protection"
DEFAULT_CLASS = f"{_PREFIX}/is-default-class"
# Set before the first request, so that a snapshot whose response was lost is deleted with the object.
BEING_CREATED = f"{_PREFIX}/volumesnapshot-being-created"
SECRET_NAME, SECRET_NAMESPACE = f"{_PREFIX}/deletion-secret-name", f"{_PREFIX}/deletion-secret-namespace"
TOPOLOGY = "steersman.io/topology"


class SnapshotError(Exception):
    """A snapshot cannot be taken as it is requested. The message says why."""


def select_class(classes: Iterable[VolumeSnapshotClass], name: str, driver: str) -> VolumeSnapshotClass:
    """Return the class for a snapshot: the named one, or the default one of the driver.

    Raises:
        SnapshotError: there is none, or several default ones, or it is for another driver.
    """
    if name:
        found = [each for each in classes if each.metadata.name == name]
        if not found:
            raise SnapshotError(f'volumesnapshotclass "{name}" not found')
        if found[0].driver != driver:
            raise SnapshotError(f'volumesnapshotclass "{name}" is for driver {found[0].driver}, not {driver}')
        return found[0]
    defaults = [
        each for each in classes if each.driver == driver and each.metadata.annotations.get(DEFAULT_CLASS) == "true"
    ]
    if len(defaults) != 1:
        raise SnapshotError(
            f"driver {driver} has {len(defaults)} default classes: name one in spec.volumeSnapshotClassName"
        )
    return defaults[0]


def content_name(snapshot: VolumeSnapshot) -> str:
    """Return the name of a snapshot's content."""
    if snapshot.spec.source.HasField("volume_snapshot_content_name"):
        return snapshot.spec.source.volume_snapshot_content_name
    return f"snapcontent-{snapshot.metadata.uid}"


def name_at_driver(content: VolumeSnapshotContent) -> str:
    """Return the name by which the driver knows a snapshot."""
    return f"snapshot-{content.spec.volume_snapshot_ref.uid}"


def is_temporary(found: VolumeSnapshot | VolumeSnapshotContent) -> bool:
    """Return whether a snapshot exists only while a backup reads it."""
    return found.metadata.annotations.get(TEMPORARY) == "true"


def new_content(
    snapshot: VolumeSnapshot, volume: PersistentVolume, chosen: VolumeSnapshotClass
) -> VolumeSnapshotContent:
    """Return the content for a new snapshot of a PersistentVolume.

    Raises:
        ParameterError: the class names a Secret in an invalid way.
    """
    made = VolumeSnapshotContent()
    made.metadata.name = content_name(snapshot)
    made.metadata.finalizers.append(CONTENT_FINALIZER)
    spec, reference = made.spec, made.spec.volume_snapshot_ref
    reference.api_version, reference.kind = "snapshot.storage.k8s.io/v1", "VolumeSnapshot"
    reference.namespace, reference.name = snapshot.metadata.namespace, snapshot.metadata.name
    reference.uid = snapshot.metadata.uid
    spec.driver, spec.deletion_policy = chosen.driver, chosen.deletion_policy
    spec.volume_snapshot_class_name = chosen.metadata.name
    spec.source.volume_handle = volume.spec.persistent_volume_source.csi.volume_handle
    spec.source_volume_mode = volume.spec.volume_mode or "Filesystem"
    if is_temporary(snapshot):
        made.metadata.annotations[TEMPORARY] = "true"
        spec.deletion_policy = "Delete"
    secret = secret_of_class(chosen, made)
    if secret is not None:
        made.metadata.annotations[SECRET_NAME] = secret.name
        made.metadata.annotations[SECRET_NAMESPACE] = secret.namespace
    return made


def secret_of_class(chosen: VolumeSnapshotClass, content: VolumeSnapshotContent) -> SecretReference | None:
    """Return the Secret for the driver's calls; None: the class names none."""
    reference = content.spec.volume_snapshot_ref
    values = {
        "volumesnapshotcontent.name": content.metadata.name,
        "volumesnapshot.name": reference.name,
        "volumesnapshot.namespace": reference.namespace,
    }
    return parameters.secret_reference(chosen.parameters, parameters.SNAPSHOTTER, values)


def deletion_secret(content: VolumeSnapshotContent) -> SecretReference | None:
    """Return the Secret for the deletion of a snapshot; None: it needs none."""
    annotations = content.metadata.annotations
    if SECRET_NAME not in annotations:
        return None
    return SecretReference(name=annotations[SECRET_NAME], namespace=annotations.get(SECRET_NAMESPACE, ""))


def is_bound(snapshot: VolumeSnapshot, content: VolumeSnapshotContent) -> bool:
    """Return whether a snapshot and a content name each other."""
    reference = content.spec.volume_snapshot_ref
    names = (reference.namespace, reference.name, content.metadata.name)
    wanted = (snapshot.metadata.namespace, snapshot.metadata.name, content_name(snapshot))
    return names == wanted and reference.uid in ("", snapshot.metadata.uid)


def status_of(content: VolumeSnapshotContent) -> VolumeSnapshotStatus:
    """Return the status of a snapshot from that of its content."""
    status, seen = VolumeSnapshotStatus(), content.status
    status.bound_volume_snapshot_content_name = content.metadata.name
    status.ready_to_use = seen.ready_to_use
    if seen.creation_time:
        status.creation_time.FromNanoseconds(seen.creation_time)
        status.creation_time.nanos = 0
    if seen.restore_size:
        status.restore_size.value = quantity.show(seen.restore_size, binary=True)
    if seen.HasField("error"):
        status.error.CopyFrom(seen.error)
    return status


def topology_of(node: DriverNode, nodes: Sequence[DriverNode]) -> Mapping[str, str]:
    """Return the topology of a snapshot that a node has taken; empty: all nodes reach it.

    CSI does not say where snapshots are. With a topology of its own for each node, the storage is that of the nodes.
    """
    is_local = len({tuple(sorted(each.topology.items())) for each in nodes}) == len(nodes)
    return node.topology if is_local else {}


def terms_of(content: VolumeSnapshotContent) -> tuple[NodeTerm, ...] | None:
    """Return the node affinity of a snapshot; None: all nodes reach it."""
    text = content.metadata.annotations.get(TOPOLOGY, "")
    try:
        segments = json.loads(text) if text else {}
    except (ValueError, RecursionError):
        return None
    if not isinstance(segments, dict) or not segments:
        return None
    return (NodeTerm(tuple(Requirement(str(key), "In", frozenset((str(value),))) for key, value in segments.items())),)
