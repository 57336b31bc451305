"""Claims, persistent volumes and storage classes as values, and the rule which volume a claim can be bound to."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from steersman import quantity
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.core.v1.persistent_volume_source_pb2 import PersistentVolumeSource
from steersman.core.v1.volume_pb2 import VolumeSource
from steersman.quantity import QuantityError
from steersman.rules.pods.node_affinity import NAME_FIELD, NodeTerm, node_term
from steersman.rules.selectors import Requirement, Selector, selector_of
from steersman.storage.v1.storage_class_pb2 import StorageClass as StorageClassMessage

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

ClaimKey = tuple[str, str]
"""Namespace and name of a claim."""

BIND_COMPLETED = "pv.kubernetes.io/bind-completed"
BOUND_BY_CONTROLLER = "pv.kubernetes.io/bound-by-controller"
# On a volume that its node does not have; the value is the node.
DATA_MISSING = "steersman.io/data-missing-on"
# On a new claim: the UID of a deleted claim of its namespace, whose data it gets. It never gets another volume.
UNDO_OF = "steersman.io/undo-of"
SELECTED_NODE = "volume.kubernetes.io/selected-node"
# On a claim: the provisioner that is asked for its volume. On a volume: the provisioner that made it and deletes it.
PROVISIONER, PROVISIONED_BY = "volume.kubernetes.io/storage-provisioner", "pv.kubernetes.io/provisioned-by"
DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"
_CLASS = "volume.beta.kubernetes.io/storage-class"
NO_PROVISIONER = "kubernetes.io/no-provisioner"
FILESYSTEM = "Filesystem"
READ_WRITE_ONCE_POD = "ReadWriteOncePod"

_GA_OF_BETA = {
    "failure-domain.beta.kubernetes.io/zone": "topology.kubernetes.io/zone",
    "failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region",
}
ZONE_KEYS = frozenset((*_GA_OF_BETA, *_GA_OF_BETA.values()))
_SEVERAL = "__"

# In-tree volume plugins that CSI drivers replaced: (field, plugin, driver, field with the volume's id).
MIGRATED = (
    ("aws_elastic_block_store", "kubernetes.io/aws-ebs", "ebs.csi.aws.com", "volume_id"),
    ("gce_persistent_disk", "kubernetes.io/gce-pd", "pd.csi.storage.gke.io", "pd_name"),
    ("azure_disk", "kubernetes.io/azure-disk", "disk.csi.azure.com", "disk_uri"),
    ("cinder", "kubernetes.io/cinder", "cinder.csi.openstack.org", "volume_id"),
    ("vsphere_volume", "kubernetes.io/vsphere-volume", "csi.vsphere.vmware.com", "volume_path"),
)


class Device(NamedTuple):
    """A volume as its CSI driver counts it towards the limit of a node.

    Attributes:
        driver: name of the CSI driver.
        plugin: the in-tree plugin from which the volume was migrated, or empty.
        handle: id of the volume, unique per driver.
    """

    driver: str
    plugin: str
    handle: str


@dataclass(frozen=True)
class VolumeClaim:
    """A PersistentVolumeClaim.

    Attributes:
        key: namespace and name.
        uid: its uid.
        volume: name of its volume, or empty.
        bound: whether the binding is complete.
        class_name: storage class, or empty.
        modes: required access modes.
        size: minimum size, bytes.
        volume_mode: Filesystem or Block.
        selector: selects volumes by label, or None for any.
        attributes_class: VolumeAttributesClass, or empty.
        selected_node: node for which a volume is being provisioned, or empty.
        lost: whether its volume was deleted.
        deleting: whether it is being deleted.
        owner: uid of its controller, or empty.
        undo_of: uid of the deleted claim whose data it gets, or empty.
    """

    key: ClaimKey
    uid: str
    volume: str = ""
    bound: bool = False
    class_name: str = ""
    modes: frozenset[str] = frozenset()
    size: int = 0
    volume_mode: str = FILESYSTEM
    selector: Selector | None = None
    attributes_class: str = ""
    selected_node: str = ""
    lost: bool = False
    deleting: bool = False
    owner: str = ""
    undo_of: str = ""


@dataclass(frozen=True)
class Volume:
    """A PersistentVolume.

    Attributes:
        name: its name.
        claim: the claim in its claimRef, or None.
        claim_uid: uid in its claimRef; if empty, any claim of that name matches.
        size: capacity, bytes.
        modes: supported access modes.
        volume_mode: Filesystem or Block.
        class_name: storage class, or empty.
        attributes_class: VolumeAttributesClass, or empty.
        labels: its labels.
        terms: node affinity, terms of which a node must match one, or None for any node.
        zones: (label, values) that nodes with zone labels must have.
        available: whether its phase is Available.
        deleting: whether it is being deleted.
        device: how a CSI driver counts it, or None.
        missing_on: the node that should have its data and does not; empty: none.
    """

    name: str
    claim: ClaimKey | None = None
    claim_uid: str = ""
    size: int = 0
    modes: frozenset[str] = frozenset()
    volume_mode: str = FILESYSTEM
    class_name: str = ""
    attributes_class: str = ""
    labels: tuple[tuple[str, str], ...] = ()
    terms: tuple[NodeTerm, ...] | None = None
    zones: tuple[tuple[str, frozenset[str]], ...] = ()
    available: bool = True
    deleting: bool = False
    device: Device | None = None
    missing_on: str = ""

    def belongs_to(self, claim: VolumeClaim) -> bool:
        """Return whether the volume's claimRef names a claim."""
        return self.claim == claim.key and self.claim_uid in ("", claim.uid)

    def suffices(self, claim: VolumeClaim) -> bool:
        """Return whether a claim that the volume belongs to can be bound to it."""
        return (
            self.size >= claim.size
            and not self.deleting
            and self.volume_mode == claim.volume_mode
            and self.attributes_class == claim.attributes_class
        )

    def is_offered_to(self, claim: VolumeClaim) -> bool:
        """Return whether the volume belongs to no claim and matches this one."""
        return (
            self.claim is None
            and self.available
            and self.class_name == claim.class_name
            and self.suffices(claim)
            and claim.modes <= self.modes
            and (claim.selector is None or claim.selector.matches(dict(self.labels)))
        )


@dataclass(frozen=True)
class StorageClass:
    """A StorageClass.

    Attributes:
        name: its name.
        provisioner: provisioner of its volumes; empty or NO_PROVISIONER if there is none.
        delayed: WaitForFirstConsumer: claims are bound when a pod that uses them is scheduled.
        topologies: allowed topologies, terms of which a node must match one; empty for any node.
    """

    name: str
    provisioner: str = ""
    delayed: bool = False
    topologies: tuple[tuple[Requirement, ...], ...] = ()

    @property
    def provisions(self) -> bool:
        """True if volumes are provisioned dynamically."""
        return self.provisioner not in ("", NO_PROVISIONER)


def migrated_device(source: VolumeSource | PersistentVolumeSource) -> Device | None:
    """Return how a CSI driver counts a volume of an in-tree plugin that it replaced; None for other volumes."""
    for name, plugin, driver, handle in MIGRATED:
        if source.HasField(name):
            return Device(driver, plugin, str(getattr(getattr(source, name), handle)))
    return None


def _bytes(text: str, default: int) -> int:
    try:
        return quantity.whole(text)
    except QuantityError:
        return default


# Larger than any volume: no volume matches a claim with an invalid size.
_IMPOSSIBLE_SIZE = 1 << 100


def claim_of(message: PersistentVolumeClaim) -> VolumeClaim:
    """Read a PersistentVolumeClaim."""
    metadata, spec = message.metadata, message.spec
    annotations = metadata.annotations
    owner = next((reference.uid for reference in metadata.owner_references if reference.controller), "")
    request = spec.resources.requests
    return VolumeClaim(
        key=(metadata.namespace, metadata.name),
        uid=metadata.uid,
        volume=spec.volume_name,
        bound=bool(spec.volume_name) and BIND_COMPLETED in annotations,
        class_name=annotations.get(_CLASS, spec.storage_class_name),
        modes=frozenset(spec.access_modes),
        size=_bytes(request["storage"].value, _IMPOSSIBLE_SIZE) if "storage" in request else 0,
        volume_mode=spec.volume_mode or FILESYSTEM,
        selector=selector_of(spec.selector, True) if spec.HasField("selector") else None,
        attributes_class=spec.volume_attributes_class_name,
        selected_node=annotations.get(SELECTED_NODE, ""),
        lost=message.status.phase == "Lost",
        deleting=metadata.HasField("deletion_timestamp"),
        owner=owner,
        undo_of=annotations.get(UNDO_OF, ""),
    )


def volume_of(message: PersistentVolume) -> Volume:
    """Read a PersistentVolume."""
    metadata, spec = message.metadata, message.spec
    terms: tuple[NodeTerm, ...] | None = None
    if spec.HasField("node_affinity") and spec.node_affinity.HasField("required"):
        found = map(node_term, spec.node_affinity.required.node_selector_terms)
        terms = tuple(term for term in found if term is not None)
    reference = spec.claim_ref
    source = spec.persistent_volume_source
    device = (
        Device(source.csi.driver, "", source.csi.volume_handle) if source.HasField("csi") else migrated_device(source)
    )
    return Volume(
        name=metadata.name,
        claim=(reference.namespace, reference.name) if spec.HasField("claim_ref") else None,
        claim_uid=reference.uid,
        size=_bytes(spec.capacity["storage"].value, 0) if "storage" in spec.capacity else 0,
        modes=frozenset(spec.access_modes),
        volume_mode=spec.volume_mode or FILESYSTEM,
        class_name=metadata.annotations.get(_CLASS, spec.storage_class_name),
        attributes_class=spec.volume_attributes_class_name,
        labels=tuple(sorted(metadata.labels.items())),
        terms=terms,
        zones=zones_of(metadata.labels),
        available=message.status.phase == "Available",
        deleting=metadata.HasField("deletion_timestamp"),
        device=device,
        missing_on=metadata.annotations.get(DATA_MISSING, ""),
    )


def nodes_of_volume(volume: PersistentVolume, nodes: Iterable[Node]) -> list[Node]:
    """Return the nodes that match a volume's node affinity."""
    terms = volume_of(volume).terms
    return [
        node
        for node in nodes
        if terms is None or any(term.matches(node.metadata.labels, {NAME_FIELD: node.metadata.name}) for term in terms)
    ]


def zones_of(labels: Mapping[str, str]) -> tuple[tuple[str, frozenset[str]], ...]:
    """Return the zone and region labels with the values that each allows; invalid ones are ignored."""
    found = []
    for key in sorted(ZONE_KEYS & labels.keys()):
        values = frozenset(value.strip() for value in labels[key].split(_SEVERAL))
        if "" not in values:
            found.append((key, values))
    return tuple(found)


def ga_label(key: str) -> str:
    """Return the current name of a deprecated zone or region label; other keys are unchanged."""
    return _GA_OF_BETA.get(key, key)


def class_of(message: StorageClassMessage) -> StorageClass:
    """Read a StorageClass."""
    return StorageClass(
        name=message.metadata.name,
        provisioner=message.provisioner,
        delayed=message.volume_binding_mode == "WaitForFirstConsumer",
        topologies=tuple(
            tuple(Requirement(one.key, "In", frozenset(one.values)) for one in term.match_label_expressions)
            for term in message.allowed_topologies
        ),
    )


def default_class(classes: Iterable[StorageClassMessage]) -> str:
    """Return the name of the class for claims that name none: the newest default one, as in Kubernetes; empty: none."""
    defaults = [each for each in classes if each.metadata.annotations.get(DEFAULT_CLASS) == "true"]
    if not defaults:
        return ""
    return max(defaults, key=lambda each: (each.metadata.creation_timestamp.seconds, each.metadata.name)).metadata.name


def may_get_default_class(claim: PersistentVolumeClaim) -> bool:
    """Return whether a claim leaves the choice of its class to the cluster; an empty name requests none."""
    is_open = not claim.spec.HasField("storage_class_name") and _CLASS not in claim.metadata.annotations
    return is_open and not claim.spec.volume_name


def claims_in(pod: Pod) -> list[str]:
    """Return the names of the claims behind a pod's volumes, ephemeral ones included."""
    found = []
    for volume in pod.spec.volumes:
        if volume.volume_source.HasField("persistent_volume_claim"):
            found.append(volume.volume_source.persistent_volume_claim.claim_name)
        elif volume.volume_source.HasField("ephemeral"):
            found.append(f"{pod.metadata.name}-{volume.name}")
    return found
