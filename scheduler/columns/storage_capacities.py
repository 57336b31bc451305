"""Storage that CSI drivers have left, by storage class and topology."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from steersman import quantity
from steersman.quantity import QuantityError
from steersman.rules.selectors import IN, Requirement, Selector, selector_of
from steersman.storage.v1 import CSIStorageCapacity

from scheduler.columns.change_history import ChangeHistory

CAPACITY, TRACKED_DRIVER = "storage capacity", "driver with storage capacity"
ObjectKey = tuple[str, str]


@dataclass(frozen=True)
class StorageCapacity:
    """A CSIStorageCapacity.

    Attributes:
        class_name: the storage class.
        nodes: selects the nodes that reach the storage.
        volume_bytes_max: size of the largest volume that can be made.
    """

    class_name: str
    nodes: Selector
    volume_bytes_max: int


def capacity_of(message: CSIStorageCapacity) -> StorageCapacity:
    """Read a CSIStorageCapacity. An unknown capacity suffices for no volume, as in Kubernetes."""
    known = message.maximum_volume_size if message.HasField("maximum_volume_size") else message.capacity
    try:
        limit = quantity.whole(known.value) if known.value else -1
    except QuantityError:
        limit = -1
    nodes = selector_of(message.node_topology, message.HasField("node_topology"))
    return StorageCapacity(message.storage_class_name, nodes, limit)


class StorageCapacities:
    """The capacities, and the drivers that publish theirs. Volumes of other drivers fit everywhere."""

    def __init__(self, history: ChangeHistory) -> None:
        self._history = history
        self._by_class: dict[str, dict[ObjectKey, StorageCapacity]] = {}
        self._known: dict[ObjectKey, StorageCapacity] = {}
        self._drivers: set[str] = set()

    def set(self, key: ObjectKey, capacity: StorageCapacity | None) -> bool:
        """Update a capacity, or remove it (None). Return whether it changed."""
        before = self._known.pop(key, None)
        if capacity is not None:
            self._known[key] = capacity
        if before == capacity:
            return False
        self._history.record(CAPACITY, key, before, capacity)
        if before is not None:
            del self._by_class[before.class_name][key]
        if capacity is not None:
            self._by_class.setdefault(capacity.class_name, {})[key] = capacity
        return True

    def set_driver(self, name: str, is_tracked: bool | None) -> bool:
        """Set whether a driver publishes its capacities; None removes it. Return whether that changed."""
        was = name in self._drivers
        if was == bool(is_tracked):
            return False
        self._history.record(TRACKED_DRIVER, name, was or None, is_tracked or None)
        (self._drivers.add if is_tracked else self._drivers.discard)(name)
        return True

    def is_tracked(self, driver: str) -> bool:
        """Return whether a driver publishes its capacities."""
        return driver in self._drivers

    def topologies(self, class_name: str, size: int) -> Iterator[tuple[Requirement, ...]]:
        """Yield requirements of which nodes must meet one set to get a volume of this size.

        Most storage belongs to one node each. Such capacities are merged, so that thousands cost one comparison.
        """
        values: dict[str, set[str]] = {}
        for capacity in self._by_class.get(class_name, {}).values():
            if capacity.volume_bytes_max < size:
                continue
            requirements = capacity.nodes.requirements
            if len(requirements) == 1 and requirements[0].operator == IN:
                values.setdefault(requirements[0].key, set()).update(requirements[0].values)
            else:
                yield requirements
        for key, accepted in values.items():
            yield (Requirement(key, IN, frozenset(accepted)),)

    def setters(self) -> dict[str, Callable[[Any, Any], bool]]:
        """Return the functions that restore items of the change history."""
        return {CAPACITY: self.set, TRACKED_DRIVER: self.set_driver}
