"""VolumeAttachments. An attached volume counts towards its driver's limit even if no pod on the node uses it."""

from __future__ import annotations

from collections.abc import Mapping

from steersman.rules.volumes.persistent_volumes import Device, Volume

from scheduler.columns.csi_drivers import CSIDrivers


class Attachments:
    """All VolumeAttachments, counted in the columns of CSI drivers."""

    def __init__(self, drivers: CSIDrivers, rows: Mapping[str, int], volumes: Mapping[str, Volume]) -> None:
        """Create an empty collection.

        Args:
            drivers: the columns that count the volumes.
            rows: rows by node name; the caller keeps it up to date.
            volumes: volumes by name; the caller keeps it up to date.
        """
        self._drivers = drivers
        self._rows = rows
        self._volumes = volumes
        self._attachments: dict[str, tuple[str, str]] = {}
        """Node and volume by name."""
        self._names_of_volume: dict[str, set[str]] = {}
        self._counted: dict[str, tuple[Device, int]] = {}

    def get(self, name: str) -> tuple[str, str] | None:
        """Return the node and volume of an attachment, or None."""
        return self._attachments.get(name)

    def set(self, name: str, node: str, volume: str) -> None:
        """Update an attachment, or remove it (no volume)."""
        before = self._attachments.pop(name, None)
        if before is not None:
            others = self._names_of_volume[before[1]]
            others.discard(name)
            if not others:
                del self._names_of_volume[before[1]]
        if volume:
            self._attachments[name] = node, volume
            self._names_of_volume.setdefault(volume, set()).add(name)
        self._recount(name)

    def node_changed(self, node: str) -> None:
        """Recount the attachments of a node that got or lost its row."""
        for name, (attached_to, _) in [*self._attachments.items()]:
            if attached_to == node:
                self._recount(name)

    def volume_changed(self, volume: str) -> None:
        """Recount the attachments of a volume."""
        for name in self._names_of_volume.get(volume, ()):
            self._recount(name)

    def _recount(self, name: str) -> None:
        counted = self._counted.pop(name, None)
        if counted is not None:
            self._drivers.add_volume(counted[0], counted[1], -1)
        node, volume = self._attachments.get(name, ("", ""))
        row = self._rows.get(node)
        known = self._volumes.get(volume)
        if row is not None and known is not None and known.device is not None:
            self._counted[name] = known.device, row
            self._drivers.add_volume(known.device, row, 1)
