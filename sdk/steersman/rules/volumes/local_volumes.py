"""Names and annotations of the driver for volumes on the disk of a node."""

from __future__ import annotations

DRIVER = "local.steersman"
# The label of a node by which its volumes select it.
TOPOLOGY = "topology.local.steersman/node"
# On a storage class or a volume: for how many hours the data is kept after the deletion of the volume.
KEEP_HOURS = "steersman.io/keep-deleted-hours"
# On a node: a request to delete kept data. The value is "*", NAMESPACE or NAMESPACE/CLAIM.
PURGE = "steersman.io/purge-deleted-volumes"
# On a VolumeSnapshot, with the value "true": it reserves no space, and is destroyed if the volumes need its space.
TEMPORARY = "steersman.io/temporary"
