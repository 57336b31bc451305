"""Claims, volumes and storage classes, and their users by row.

The volume behind a claim is resolved when the claim, its volume or its class changes, so that a decision reads one
number per row.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from steersman.rules.volumes.persistent_volumes import (
    READ_WRITE_ONCE_POD,
    ClaimKey,
    Device,
    StorageClass,
    Volume,
    VolumeClaim,
)

from scheduler.columns.attachments import Attachments
from scheduler.columns.change_history import ChangeHistory
from scheduler.columns.csi_drivers import CSIDrivers, NodeDrivers
from scheduler.columns.storage_capacities import StorageCapacities
from scheduler.columns.volume_reservations import RESERVED_VOLUME, SELECTED_NODE, VolumeReservations
from scheduler.model.volumes import Disk, PodVolumes, device_of_class

CLAIM, VOLUME, CLASS, DRIVERS, ATTACHMENT = "claim", "volume", "class", "drivers", "attachment"


class DiskUsers:
    """Disks in the pods' own specs, by row."""

    def __init__(self) -> None:
        self._disks: dict[tuple[str, ...], dict[int, list[int]]] = {}
        """By disk and row: number of pods, and of those that write."""

    def add(self, row: int, disk: Disk, sign: int) -> None:
        """Add (`sign` 1) or subtract (-1) a pod that uses a disk."""
        rows = self._disks.setdefault(disk.identity, {})
        numbers = rows.setdefault(row, [0, 0])
        numbers[0] += sign
        numbers[1] += sign * (not disk.read_only)
        if not numbers[0]:
            del rows[row]
        if not rows:
            del self._disks[disk.identity]

    def conflicts(self, disks: Iterable[Disk]) -> set[int]:
        """Return the rows where a pod uses one of the disks in a way that excludes this use."""
        found: set[int] = set()
        for disk in disks:
            for row, (_, writers) in self._disks.get(disk.identity, {}).items():
                if writers or not disk.read_only or not disk.shareable:
                    found.add(row)
        return found


class StorageColumns:
    """Storage objects and their users.

    Attributes:
        claims: by namespace and name.
        volumes: by name.
        classes: by name.
        drivers: limits and volumes of CSI drivers, by row.
        disks: disks in the pods' own specs, by row.
        reservations: volumes and nodes reserved for the claims of assumed pods.
        capacities: storage that is left for new volumes.
    """

    def __init__(self, history: ChangeHistory | None = None) -> None:
        self.claims: dict[ClaimKey, VolumeClaim] = {}
        self.volumes: dict[str, Volume] = {}
        self.classes: dict[str, StorageClass] = {}
        self._history = history or ChangeHistory()
        self.drivers = CSIDrivers()
        self.disks = DiskUsers()
        self.reservations = VolumeReservations(self._history)
        self.capacities = StorageCapacities(self._history)
        self._volumes_of_class: dict[str, dict[str, Volume]] = {}
        self._claims_of_volume: dict[str, set[ClaimKey]] = {}
        self._users: dict[ClaimKey, dict[int, int]] = {}
        """Number of pods by claim and row."""
        self._counted_as: dict[ClaimKey, Device] = {}
        """The volume under which a claim's users are counted at present."""
        self._node_drivers: dict[str, NodeDrivers] = {}
        self._rows: dict[str, int] = {}
        self._attachments = Attachments(self.drivers, self._rows, self.volumes)

    # Nodes and their drivers.

    def grow(self, capacity: int) -> None:
        """Extend all columns to this number of rows."""
        self.drivers.grow(capacity)

    def set_row(self, row: int, name: str) -> None:
        """Add a node."""
        self._rows[name] = row
        self.drivers.set_row(row, self._node_drivers.get(name, NodeDrivers()))
        self._attachments.node_changed(name)

    def clear_row(self, row: int, name: str) -> None:
        """Remove a node; its pods must have been removed before."""
        self._rows.pop(name, None)
        self.drivers.set_row(row, NodeDrivers())
        self._attachments.node_changed(name)

    def set_node(self, name: str, drivers: NodeDrivers | None) -> bool:
        """Set a node's CSI drivers, or remove them (None). Return whether they changed."""
        before = self._node_drivers.get(name)
        if before == drivers:
            return False
        self._history.record(DRIVERS, name, before, drivers)
        if drivers is None:
            del self._node_drivers[name]
        else:
            self._node_drivers[name] = drivers
        row = self._rows.get(name)
        if row is not None:
            self.drivers.set_row(row, drivers or NodeDrivers())
        return True

    # Storage objects.

    def set_claim(self, key: ClaimKey, claim: VolumeClaim | None) -> bool:
        """Update a claim, or remove it (None). Return whether it changed."""
        before = self.claims.get(key)
        if before == claim:
            return False
        self._history.record(CLAIM, key, before, claim)
        if before is not None and before.volume:
            others = self._claims_of_volume[before.volume]
            others.discard(key)
            if not others:
                del self._claims_of_volume[before.volume]
        if claim is None:
            del self.claims[key]
            self.reservations.set_node(key, "")
        else:
            self.claims[key] = claim
            if claim.volume:
                self._claims_of_volume.setdefault(claim.volume, set()).add(key)
            if claim.selected_node or claim.bound:
                self.reservations.set_node(key, "")
        self._recount_claim(key)
        return True

    def set_volume(self, name: str, volume: Volume | None) -> bool:
        """Update a volume, or remove it (None). Return whether it changed."""
        before = self.volumes.get(name)
        if before == volume:
            return False
        self._history.record(VOLUME, name, before, volume)
        if before is not None:
            self._volumes_of_class[before.class_name].pop(name)
        if volume is None:
            del self.volumes[name]
            self.reservations.set_volume(name, None)
        else:
            self.volumes[name] = volume
            self._volumes_of_class.setdefault(volume.class_name, {})[name] = volume
            if volume.claim is not None:
                self.reservations.set_volume(name, None)
        for key in self._claims_of_volume.get(name, ()):
            self._recount_claim(key)
        self._attachments.volume_changed(name)
        return True

    def set_class(self, name: str, storage_class: StorageClass | None) -> bool:
        """Update a storage class, or remove it (None). Return whether it changed."""
        before = self.classes.get(name)
        if before == storage_class:
            return False
        self._history.record(CLASS, name, before, storage_class)
        if storage_class is None:
            del self.classes[name]
        else:
            self.classes[name] = storage_class
        for key in [*self._users]:
            claim = self.claims.get(key)
            if claim is not None and claim.class_name == name:
                self._recount_claim(key)
        return True

    def set_attachment(self, name: str, node: str, volume: str) -> None:
        """Update a VolumeAttachment, or remove it (no volume)."""
        after = (node, volume) if volume else None
        self._history.record(ATTACHMENT, name, self._attachments.get(name), after)
        self._attachments.set(name, node, volume)

    # Pods that use volumes.

    def add(self, row: int, namespace: str, volumes: PodVolumes) -> None:
        """Add a pod's volumes to a row."""
        self._count_pod(row, namespace, volumes, 1)

    def remove(self, row: int, namespace: str, volumes: PodVolumes) -> None:
        """Remove a pod's volumes from a row."""
        self._count_pod(row, namespace, volumes, -1)

    def _count_pod(self, row: int, namespace: str, volumes: PodVolumes, sign: int) -> None:
        for use in volumes.claims:
            key = namespace, use.name
            rows = self._users.get(key)
            if rows is None:
                rows = self._users[key] = {}
                self._recount_claim(key)
            device = self._counted_as.get(key)
            if device is not None:
                self.drivers.add_volume(device, row, sign)
            rows[row] = rows.get(row, 0) + sign
            if not rows[row]:
                del rows[row]
            if not rows:
                del self._users[key]
                self._counted_as.pop(key, None)
        for device in volumes.devices:
            self.drivers.add_volume(device, row, sign)
        for disk in volumes.disks:
            self.disks.add(row, disk, sign)

    def device(self, key: ClaimKey) -> Device | None:
        """Return how a CSI driver counts the volume of a claim, bound or not; None if no driver does."""
        claim = self.claims.get(key)
        if claim is None:
            return None
        volume = self.volumes.get(claim.volume) if claim.volume else None
        if volume is not None:
            return volume.device
        storage_class = self.classes.get(claim.class_name)
        return device_of_class(storage_class, key) if storage_class is not None else None

    def _recount_claim(self, key: ClaimKey) -> None:
        """Count the users of a claim under its present volume."""
        rows = self._users.get(key)
        if rows is None:
            return
        before, after = self._counted_as.pop(key, None), self.device(key)
        if after is not None:
            self._counted_as[key] = after
        if before == after:
            return
        for row, number in rows.items():
            if before is not None:
                self.drivers.add_volume(before, row, -number)
            if after is not None:
                self.drivers.add_volume(after, row, number)

    def users(self, key: ClaimKey) -> int:
        """Return the number of assigned pods that use a claim."""
        return sum(self._users.get(key, {}).values())

    def is_in_use(self, namespace: str, volumes: PodVolumes) -> bool:
        """Return whether another pod uses one of the claims with access mode ReadWriteOncePod."""
        for use in volumes.claims:
            claim = self.claims.get((namespace, use.name))
            if claim is not None and READ_WRITE_ONCE_POD in claim.modes and self._users.get(claim.key):
                return True
        return False

    def restore(self, kind: str, key: Any, value: Any) -> None:
        """Set an item of the change history to an earlier or later value; None removes it."""
        if kind == RESERVED_VOLUME:
            self.reservations.set_volume(key, value)
        elif kind == SELECTED_NODE:
            self.reservations.set_node(key, value)
        elif kind == ATTACHMENT:
            self.set_attachment(key, *(value or ("", "")))
        else:
            setters: dict[str, Callable[[Any, Any], bool]] = {
                CLAIM: self.set_claim,
                VOLUME: self.set_volume,
                CLASS: self.set_class,
                DRIVERS: self.set_node,
                **self.capacities.setters(),
            }
            setters[kind](key, value)

    def candidates(self, claim: VolumeClaim) -> list[Volume]:
        """Return the volumes that a claim can be bound to, smallest first.

        If volumes are reserved for the claim, only these are candidates.
        """
        reservations = self.reservations.volumes
        reserved: list[Volume] = []
        free: list[Volume] = []
        for volume in self._volumes_of_class.get(claim.class_name, {}).values():
            reserved_for = reservations.get(volume.name)
            if reserved_for is not None or volume.claim is not None:
                if volume.suffices(claim) and (reserved_for == claim.key or volume.belongs_to(claim)):
                    reserved.append(volume)
            elif volume.is_offered_to(claim):
                free.append(volume)
        candidates = reserved or free
        candidates.sort(key=lambda volume: (volume.size, volume.name))
        return candidates
