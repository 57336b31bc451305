"""Names and annotations of the driver for volumes on the disk of a node."""

from __future__ import annotations

from hashlib import sha256

DRIVER = "local.steersman"
# The label of a node by which its volumes select it.
TOPOLOGY = "topology.local.steersman/node"
# On a storage class or a volume: for how many hours the data is kept after the deletion of the volume.
KEEP_HOURS = "steersman.io/keep-deleted-hours"
# On a node: a request to delete kept data. The value is "*", NAMESPACE or NAMESPACE/CLAIM.
PURGE = "steersman.io/purge-deleted-volumes"
# On a VolumeSnapshot, with the value "true": it reserves no space, and is destroyed if the volumes need its space.
TEMPORARY = "steersman.io/temporary"
_TEMPORARY_PREFIX = "0" * 16


def temporary_id(name: str) -> str:
    """Return the driver's ID for a temporary snapshot or copy. CSI's lists have no other field to tell them by."""
    return _TEMPORARY_PREFIX + sha256(name.encode()).hexdigest()[:16]


def is_temporary_id(identifier: str) -> bool:
    """Return whether an ID of the driver belongs to a temporary snapshot or copy."""
    return identifier.startswith(_TEMPORARY_PREFIX)
