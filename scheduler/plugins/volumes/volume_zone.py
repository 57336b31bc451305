"""VolumeZone: volumes with zone labels are accessible in these zones only."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray
from steersman.rules.volumes.persistent_volumes import ZONE_KEYS, Volume, ga_label
from typing_extensions import override

from scheduler.columns.cluster import Cluster
from scheduler.columns.rows import Rows
from scheduler.model.pod import Template
from scheduler.model.reasons import Codes, Reason, Reasons
from scheduler.plugins.plugin import CLUSTER, NODE_CHANGED, STORAGE_CHANGED, Plugin, size

Mask = NDArray[np.bool_]


class VolumeZone(Plugin):
    """Refuses nodes outside a volume's zones. Nodes without any zone or region label pass.

    A deprecated label on the volume also matches the current label on the node, but not the reverse.
    """

    name = "VolumeZone"
    reads = CLUSTER
    filters = True
    requeue_on = frozenset({NODE_CHANGED, STORAGE_CHANGED})

    def __init__(self, reasons: Reasons) -> None:
        super().__init__(reasons)
        self._reason = reasons.number(
            Reason(self.name, "VOLUME_ZONE_MISMATCH", "node(s) had no available volume zone", resolvable=False)
        )

    @override
    def filter(self, pod: Template, cluster: Cluster, rows: Rows) -> Codes | None:
        if pod.volumes is None or not pod.volumes.claims:
            return None
        storage = cluster.storage
        zoned: list[Volume] = []
        for use in pod.volumes.claims:
            claim = storage.claims.get((pod.namespace, use.name))
            volume = storage.volumes.get(claim.volume) if claim is not None and claim.volume else None
            if volume is not None and volume.zones:
                zoned.append(volume)
        if not zoned:
            return None
        suits = np.ones(size(rows), np.bool_)
        for volume in zoned:
            for key, values in volume.zones:
                suits &= self._in_zone(cluster, key, values, rows)
        bound = np.logical_or.reduce([cluster.labels.column(key).codes[rows] != 0 for key in sorted(ZONE_KEYS)])
        return np.where(suits | ~bound, 0, self._reason).astype(np.int32)

    def _in_zone(self, cluster: Cluster, key: str, values: frozenset[str], rows: Rows) -> Mask:
        column = cluster.labels.column(key)
        codes = column.codes[rows]
        numbers = [number for value in values if (number := column.number(value)) is not None]
        here: Mask = np.isin(codes, numbers)
        absent = codes == 0
        if ga_label(key) != key and absent.any():
            other = cluster.labels.column(ga_label(key))
            others = [number for value in values if (number := other.number(value)) is not None]
            here |= absent & np.isin(other.codes[rows], others)
        return here
