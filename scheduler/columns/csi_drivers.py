"""CSI drivers on nodes: volume limits, and the volumes that count towards them."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray
from steersman.rules.volumes.persistent_volumes import Device
from steersman.storage.v1 import CSINode

from scheduler.columns.rows import INITIAL_CAPACITY, grown

Counts = NDArray[np.int32]
DriverKey = tuple[str, str]
"""A driver, and the in-tree plugin whose volumes it took over (empty for its own volumes)."""

MIGRATED_PLUGINS = "storage.alpha.kubernetes.io/migrated-plugins"
NO_LIMIT = -1


@dataclass(frozen=True)
class NodeDrivers:
    """The CSI drivers of a node.

    Attributes:
        limits: (driver, maximum number of volumes), without drivers that have no limit.
        migrated: in-tree plugins whose volumes CSI drivers handle on the node.
    """

    limits: tuple[tuple[str, int], ...] = ()
    migrated: frozenset[str] = frozenset()


def drivers_of(node: CSINode) -> NodeDrivers:
    """Read a CSINode."""
    listed = node.metadata.annotations.get(MIGRATED_PLUGINS, "")
    return NodeDrivers(
        tuple(
            (driver.name, driver.allocatable.count)
            for driver in node.spec.drivers
            if driver.HasField("allocatable") and driver.allocatable.HasField("count")
        ),
        frozenset(name for name in listed.split(",") if name),
    )


@dataclass
class AttachedVolumes:
    """The volumes of a driver.

    Attributes:
        number: number of distinct volumes by row.
        users: by volume and row, the number of users.
    """

    number: Counts
    users: dict[str, dict[int, int]] = field(default_factory=dict)

    def add(self, handle: str, row: int, users: int) -> None:
        """Add users of a volume, or subtract them (negative)."""
        rows = self.users.setdefault(handle, {})
        before = rows.get(row, 0)
        after = before + users
        if after > 0:
            rows[row] = after
        else:
            rows.pop(row, None)
            if not rows:
                del self.users[handle]
        self.number[row] += (after > 0) - (before > 0)


class CSIDrivers:
    """Limits and volumes of all drivers, by row."""

    def __init__(self) -> None:
        self._attached: dict[DriverKey, AttachedVolumes] = {}
        self._limits: dict[str, Counts] = {}
        self._migrated: dict[str, NDArray[np.bool_]] = {}
        self._capacity = INITIAL_CAPACITY

    def grow(self, capacity: int) -> None:
        """Extend all columns to this number of rows."""
        self._capacity = capacity
        for attached in self._attached.values():
            attached.number = grown(attached.number, capacity)
        for driver, limits in self._limits.items():
            wider = np.full(capacity, NO_LIMIT, np.int32)
            wider[: len(limits)] = limits
            self._limits[driver] = wider
        self._migrated = {plugin: grown(there, capacity) for plugin, there in self._migrated.items()}

    def set_row(self, row: int, drivers: NodeDrivers) -> None:
        """Set the drivers of a row's node."""
        for limits in self._limits.values():
            limits[row] = NO_LIMIT
        for there in self._migrated.values():
            there[row] = False
        for driver, limit in drivers.limits:
            column = self._limits.get(driver)
            if column is None:
                column = self._limits[driver] = np.full(self._capacity, NO_LIMIT, np.int32)
            column[row] = limit
        for plugin in drivers.migrated:
            flags = self._migrated.get(plugin)
            if flags is None:
                flags = self._migrated[plugin] = np.zeros(self._capacity, np.bool_)
            flags[row] = True

    def add_volume(self, device: Device, row: int, users: int) -> None:
        """Add users of a volume on a row, or subtract them (negative)."""
        key = device.driver, device.plugin
        attached = self._attached.get(key)
        if attached is None:
            attached = self._attached[key] = AttachedVolumes(np.zeros(self._capacity, np.int32))
        attached.add(device.handle, row, users)

    def limits(self, driver: str) -> Counts | None:
        """Return a driver's limit by row, NO_LIMIT where it has none; None if it has no limit on any row."""
        return self._limits.get(driver)

    def migrated(self, plugin: str) -> NDArray[np.bool_] | None:
        """Return the rows on which a driver took over an in-tree plugin; None if there are none."""
        return self._migrated.get(plugin)

    def attached(self, key: DriverKey) -> AttachedVolumes | None:
        """Return the volumes of a driver, or None."""
        return self._attached.get(key)

    def volumes_of(self, driver: str) -> Iterator[tuple[str, AttachedVolumes]]:
        """Yield a driver's own volumes (plugin "") and those migrated from in-tree plugins."""
        for (name, plugin), attached in self._attached.items():
            if name == driver:
                yield plugin, attached
