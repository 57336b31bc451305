"""Used and free space of claims, as Prometheus metrics with Kubernetes' names."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

import csi
from prometheus_client import CollectorRegistry, Gauge

from nodeagent.plugins.channel import PluginError
from nodeagent.volumes.persistent.csi_volumes import CSIVolumes

_LABELS = ("namespace", "persistentvolumeclaim")
_UNITS = {
    csi.VolumeUsage.BYTES: {"total": "capacity_bytes", "available": "available_bytes", "used": "used_bytes"},
    csi.VolumeUsage.INODES: {"total": "inodes", "available": "inodes_free", "used": "inodes_used"},
}
_SUMMARY_NAMES = {
    csi.VolumeUsage.BYTES: {"total": "capacityBytes", "available": "availableBytes", "used": "usedBytes"},
    csi.VolumeUsage.INODES: {"total": "inodes", "available": "inodesFree", "used": "inodesUsed"},
}


class VolumeUsage:
    """Measures the volumes of a node's pods."""

    def __init__(self, volumes: CSIVolumes, registry: CollectorRegistry) -> None:
        self._volumes = volumes
        self._measured: Mapping[tuple[str, str], Iterable[csi.VolumeUsage]] = {}
        self._gauges = {
            name: Gauge(f"kubelet_volume_stats_{name}", f"{name} of a volume.", _LABELS, registry=registry)
            for unit in _UNITS.values()
            for name in unit.values()
        }

    def figures_of(self, namespace: str, claim: str) -> dict[str, int]:
        """Return the last measurement of a claim, under the names of /stats/summary; empty if there is none."""
        return {
            name: getattr(usage, field)
            for usage in self._measured.get((namespace, claim), ())
            for field, name in _SUMMARY_NAMES.get(usage.unit, {}).items()
        }

    async def measure(self) -> None:
        """Ask the drivers, and forget volumes that are no longer here. Drivers that do not answer are left out."""
        found = {}
        for user, record in self._volumes.records().items():
            if record.claim and record.is_complete and (record.namespace, record.claim) not in found:
                try:
                    found[(record.namespace, record.claim)] = await self._volumes.usage(user, record)
                except PluginError:
                    continue
        self._measured = found
        for gauge in self._gauges.values():
            gauge.clear()
        for claim, usages in found.items():
            for usage in usages:
                for field, name in _UNITS.get(usage.unit, {}).items():
                    self._gauges[name].labels(*claim).set(getattr(usage, field))
